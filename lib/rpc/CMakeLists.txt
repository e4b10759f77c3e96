# gRPC core behind one small wrapper. No other component names a gRPC library or header.
#
# gfs_rpc itself links no gRPC library. A program takes one of these, which have it as a dependency:
#   gfs_rpc_tls     with identities (identity.h); the masters and all that call them
#   gfs_rpc_plain   without: 3.4 MB less memory, for the CSI plugin
gfs_component(rpc
    SOURCES accept.c address.c args.c call.c channel.c client_call.c connection.c exchange.c flood.c frame.c gate.c guest_bytes.c guests.c identity.c level.c loop.c message.c
            mux_client.c mux_server.c mux_wire.c peers.c retry.c rights.c rpc.c self_call.c server.c
            server_methods.c side.c sleep.c stream.c stream_client.c stream_server.c text.c unary_call.c waits.c
    DEPS gfs_base gfs_dep_protobuf_c)
target_compile_options(gfs_rpc PRIVATE $<TARGET_PROPERTY:gfs_dep_grpc,INTERFACE_COMPILE_OPTIONS>)
target_link_options(gfs_rpc INTERFACE LINKER:--export-dynamic-symbol=syscall) # sleep.c says why

add_library(gfs_rpc_plain INTERFACE)
target_link_libraries(gfs_rpc_plain INTERFACE gfs_rpc gfs_dep_grpc_unsecure)

add_library(gfs_rpc_tls STATIC tls.c)
target_link_libraries(gfs_rpc_tls PUBLIC gfs_rpc gfs_dep_grpc PRIVATE gfs_flags gfs_dep_crypto)

gfs_test(rpc_test
    SOURCES accept_test.cc client_call_test.cc connection_test.cc echo.cc exchange_test.cc flood_test.cc level_test.cc mux_test.cc peers_test.cc pollers_test.cc retry_test.cc rpc_test.cc
            self_call_test.cc server_test.cc sleep_test.cc stream_test.cc text_test.cc tls_test.cc unary_call_test.cc
            waits_test.cc
    DEPS gfs_rpc_tls gfs_pki gfs_proto_test)

gfs_fuzzer(rpc_flood_fuzz DEPS gfs_rpc_plain)
gfs_fuzzer(rpc_frame_fuzz DEPS gfs_rpc_plain)
gfs_fuzzer(rpc_mux_fuzz DEPS gfs_rpc_plain)
gfs_fuzzer(rpc_text_fuzz DEPS gfs_rpc_plain gfs_proto_goosefs gfs_proto_test)
