# Witnesses outside the network, and the node as one.
target_sources(enf_node PRIVATE cosigner.c desk.c post.c submit.c witnessing.c ../base/witnesses.c)
