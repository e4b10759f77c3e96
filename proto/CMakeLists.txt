# Wire contracts. Each becomes protobuf-c messages and service descriptors.
file(GLOB GFS_PROTO_GOOSEFS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS goosefs_*.proto)
gfs_proto(proto_goosefs FILES ${GFS_PROTO_GOOSEFS})

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/csi.proto)
    gfs_proto(proto_csi FILES csi.proto pluginregistration.proto)
endif()
gfs_proto(proto_test FILES test.proto)
# GooseFS's own: messages, and a file for each package of services.
gfs_proto(proto_sdk FILES sdk.proto sdk_block.proto sdk_file.proto sdk_metric.proto sdk_sasl.proto sdk_version.proto)
