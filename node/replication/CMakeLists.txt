# Sessions between nodes.
target_sources(enf_node PRIVATE answer.c call.c confirm.c copies.c forget.c frontier.c job.c members.c
    mesh.c peers.c prune.c rate.c read.c recover.c reply.c scrub.c search.c seen.c send.c serve.c view.c)
