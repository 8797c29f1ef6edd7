# enf_net: TLS as bytes in and bytes out, certificates, connections on libuv.
add_library(enf_net STATIC address.c alpn.c trust_store.c certificate.c conn.c conn_start.c identity.c limits.c proxy.c resolve.c socket_path.c tls.c)
target_link_libraries(enf_net PUBLIC enf_base enf_proto enf_crypto PkgConfig::OPENSSL PkgConfig::UV)
