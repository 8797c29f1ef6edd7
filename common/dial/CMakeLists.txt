# enf_dial: a connection to a node that the roster names, and a question for documents over it.
add_library(enf_dial STATIC connect_reply.c dial.c dial_ask.c dial_connect.c dial_pool.c dial_silence.c dial_state.c
    fetch.c http_proxy.c keepalive.c payload_fetch.c root_pages.c tunnel.c want_hints.c)
target_link_libraries(enf_dial PUBLIC enf_documents enf_net)
