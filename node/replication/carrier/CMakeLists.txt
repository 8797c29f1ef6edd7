# enf_carrier: gossip's way out and in, over TLS on nng's streams.
find_library(NNG_LIBRARY nng REQUIRED)
find_path(NNG_INCLUDE nng/nng.h REQUIRED)
add_library(enf_carrier STATIC guests.c hello.c link.c nng.c peers.c timer.c errors.c)
target_include_directories(enf_carrier SYSTEM PRIVATE ${NNG_INCLUDE})
target_link_libraries(enf_carrier PUBLIC enf_documents enf_net enf_proto PRIVATE ${NNG_LIBRARY} PkgConfig::UV PkgConfig::OPENSSL
                                  Threads::Threads)
