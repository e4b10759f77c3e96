# Third-party libraries, each as one imported target gfs_dep_<name>. docs/decisions says why each.
# script/setup installs them.
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

# Not pkg_check_modules(): it asks some twenty questions, and each takes 0.3 s for gRPC.
function(gfs_dependency name module)
    string(REPLACE ">=" " >= " module ${module})
    foreach(kind cflags libs)
        execute_process(COMMAND ${PKG_CONFIG_EXECUTABLE} --${kind} ${module}
            OUTPUT_VARIABLE ${kind} ERROR_VARIABLE why RESULT_VARIABLE status)
        if(NOT status EQUAL 0)
            message(FATAL_ERROR "library '${module}' not found: run script/setup\n${why}")
        endif()
        separate_arguments(${kind} UNIX_COMMAND "${${kind}}")
    endforeach()
    list(TRANSFORM cflags REPLACE "^-I" "-isystem")
    add_library(gfs_dep_${name} INTERFACE)
    target_compile_options(gfs_dep_${name} INTERFACE ${cflags})
    list(JOIN libs " " libs)
    target_link_libraries(gfs_dep_${name} INTERFACE ${libs})
endfunction()

gfs_dependency(grpc grpc)
gfs_dependency(grpc_unsecure grpc_unsecure)
gfs_dependency(protobuf_c libprotobuf-c)
gfs_dependency(fuse fuse3>=3.14)
gfs_dependency(mount mount)
gfs_dependency(json jansson)
gfs_dependency(yaml libfyaml)
gfs_dependency(curl libcurl)
gfs_dependency(xml libxml-2.0)
gfs_dependency(crypto libcrypto)
gfs_dependency(ssl libssl)
gfs_dependency(zlib zlib)

# LMDB ships a pkg-config file in some releases only.
find_library(LMDB_LIBRARY lmdb REQUIRED)
add_library(gfs_dep_lmdb INTERFACE)
target_link_libraries(gfs_dep_lmdb INTERFACE ${LMDB_LIBRARY})

find_package(GTest REQUIRED)
find_program(PROTOC_C protoc-c REQUIRED)
