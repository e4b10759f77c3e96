gfs_component(http
    SOURCES caller.c http.c pages.c request.c serve.c
    DEPS gfs_base)

gfs_test(http_test
    SOURCES http_test.cc
    DEPS gfs_http gfs_dep_curl)

gfs_fuzzer(http_request_fuzz DEPS gfs_http)
