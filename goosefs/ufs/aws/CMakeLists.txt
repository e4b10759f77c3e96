# Credentials and settings as AWS's SDKs find them. Part of gfs_ufs.
target_sources(gfs_ufs PRIVATE
    container.c endpoint.c ini.c profile.c profile_keys.c providers.c shell.c sts.c)

set(tests ${CMAKE_SOURCE_DIR}/test/unit/goosefs/ufs/aws)
target_sources(ufs_test PRIVATE
    ${tests}/credentials_test.cc ${tests}/endpoint_test.cc ${tests}/ini_test.cc ${tests}/shell_test.cc)

gfs_fuzzer(aws_ini_fuzz DEPS gfs_ufs)
target_include_directories(aws_ini_fuzz_replay PRIVATE ..)
if(GFS_FUZZ)
    target_include_directories(aws_ini_fuzz PRIVATE ..)
endif()
