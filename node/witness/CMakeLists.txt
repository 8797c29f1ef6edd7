# The witness client and the witness server.
target_sources(enf_node PRIVATE cosigner.c witness_server.c witness_client.c ../base/witness_config.c)
