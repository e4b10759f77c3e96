gfs_component(yaml
    SOURCES compose.c encoding.c scalar.c yaml.c
    DEPS gfs_base gfs_dep_json
    PRIVATE_DEPS gfs_dep_yaml)

gfs_test(yaml_test
    SOURCES yaml_test.cc
    DEPS gfs_yaml)
