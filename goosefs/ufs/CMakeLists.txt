# Where the data comes from: web servers, buckets and local directories behind one interface.
gfs_component(ufs
    SOURCES abilities.c content_type.c copy.c environment.c grant.c listing.c posix.c prop_table.c props.c
            secret.c trial.c ufs.c write.c xml.c
            blob/copy.c blob/directory.c blob/list.c blob/metadata.c blob/object.c blob/write.c
            hdfs/ask.c hdfs/data.c hdfs/hdfs.c hdfs/names.c hdfs/nodes.c hdfs/read.c hdfs/redirect.c hdfs/status.c hdfs/write.c
            http/address.c http/answer.c http/body.c http/client.c http/date.c http/digest.c http/error.c http/host.c http/pace.c
            http/oauth.c http/range.c http/repeat.c http/transfer.c http/url.c
            local/clean.c local/directory.c local/link.c local/local.c local/names.c local/volume.c local/write.c
            s3/credentials.c s3/encryption.c s3/error.c s3/identity.c s3/list.c s3/machine.c s3/order.c
            s3/page.c s3/parts.c s3/place.c s3/request.c s3/s3.c s3/sign.c s3/upload.c s3/web_identity.c s3/write.c
            s3/attributes.c s3/condition.c s3/copy.c s3/directory.c s3/object.c s3/proof.c
            s3/directory_probe.c s3/empty_prefix.c
            s3/posix_list.c s3/posix_write.c s3/delete.c s3/delete_xml.c s3/tags.c s3/trial.c s3/xml_tree.c
            web/index.c web/json.c web/link.c web/list.c web/row.c web/version.c web/web.c
    DEPS gfs_base
    PRIVATE_DEPS gfs_dep_crypto gfs_dep_curl gfs_dep_json gfs_dep_xml)

gfs_test(ufs_test
    SOURCES props_test.cc secret_test.cc
            hdfs/hdfs_test.cc hdfs/nodes_test.cc hdfs/redirect_test.cc hdfs/write_test.cc
            http/address_test.cc http/client_test.cc http/date_test.cc http/host_test.cc http/pace_test.cc
            http/repeat_test.cc http/url_test.cc
            local/local_test.cc local/volume_faults_test.cc
            s3/identity_test.cc s3/order_test.cc s3/page_test.cc s3/parts_test.cc s3/place_test.cc s3/s3_test.cc
            s3/sign_test.cc s3/write_test.cc
            web/index_test.cc web/json_test.cc web/link_test.cc web/nginx_test.cc web/row_test.cc web/web_test.cc
    DEPS gfs_ufs)

gfs_test(ufs_blob_test
    SOURCES blob/blob_test.cc http/oauth_test.cc
    DEPS gfs_ufs gfs_dep_json)

# Against the strict S3 mock, test/stores/mock, and a model of WebHDFS: the quirks of stores, and every
# bad answer to every request of a write.
gfs_test(ufs_faults_test
    SOURCES trial_test.cc hdfs/faults_test.cc s3/attributes_test.cc s3/posix_test.cc s3/delete_test.cc s3/faults_test.cc s3/quirks_test.cc
            s3/empty_prefix_test.cc s3/many_copies_test.cc
    DEPS gfs_ufs gfs_dep_json)

# Servers as they are installed, and behind a proxy that breaks their answers.
gfs_test(ufs_servers_test
    SOURCES ${CMAKE_SOURCE_DIR}/test/integration/web_servers_test.cc
    DEPS gfs_ufs
    LABELS integration)

# Writes to a directory, and to a bucket and HDFS where e2e/cases/writes.sh has started them.
gfs_test(ufs_writes_test
    SOURCES ${CMAKE_SOURCE_DIR}/test/integration/ufs_writes_test.cc
    DEPS gfs_ufs
    LABELS integration)

# A directory on NFS and on FAT. Only the guests of test/kernels have those, so ctest does not know this program.
add_executable(ufs_volumes_test ${CMAKE_SOURCE_DIR}/test/kernels/volumes_test.cc)
target_include_directories(ufs_volumes_test PRIVATE ${CMAKE_SOURCE_DIR}/test)
target_link_libraries(ufs_volumes_test PRIVATE gfs_flags gfs_ufs GTest::gtest GTest::gtest_main)
set_target_properties(ufs_volumes_test PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)

gfs_fuzzer(s3_delete_fuzz DEPS gfs_ufs)
gfs_fuzzer(s3_page_fuzz DEPS gfs_ufs)
gfs_fuzzer(s3_parts_fuzz DEPS gfs_ufs)
gfs_fuzzer(s3_tags_fuzz DEPS gfs_ufs)
gfs_fuzzer(web_index_fuzz DEPS gfs_ufs)
gfs_fuzzer(web_json_fuzz DEPS gfs_ufs)

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/aws/CMakeLists.txt)
    add_subdirectory(aws)
endif()
add_subdirectory(gcs)
add_subdirectory(azure)
add_subdirectory(hub)
