# Sessions between nodes.
target_sources(enf_node PRIVATE incoming.c mesh_call.c confirm.c copies.c former_logs.c logs.c names_fetch.c names_serve.c prune_departed.c frontier.c mesh_job.c members.c
    mesh.c peer_state.c peers.c probe.c prune.c rate_limit.c read.c recover.c reply.c scrub.c search.c seen_checkpoints.c send.c serve.c mesh_report.c)
