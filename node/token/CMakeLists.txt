# enf_token: the node's client for enfilade-tokend.
add_library(enf_token STATIC ask.c handover.c ids.c repair.c speed.c)
target_link_libraries(enf_token PUBLIC enf_proto enf_crypto enf_base PkgConfig::UV)
