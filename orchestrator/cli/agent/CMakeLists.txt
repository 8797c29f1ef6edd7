target_sources(enfilade PRIVATE access.c agent_protocol.c program_socket.c systemd_sockets.c files.c get.c serve.c agent_io.c)
