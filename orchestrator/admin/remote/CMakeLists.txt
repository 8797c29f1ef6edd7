# The library with which commands read from a network's nodes and publish to them.
target_sources(enfilade PRIVATE bridge_keys.c invitation.c node_probe.c remote_ask.c remote_cache.c remote_collateral.c remote_config.c remote_connection.c remote_consents.c remote_envelopes.c
                                remote_fetch.c remote_items.c remote_batches.c remote_secret.c remote_open.c remote_pages.c remote_payload.c remote_publish.c remote_reserve.c remote_rosters.c remote_roots.c remote_state.c remote_sync.c)
