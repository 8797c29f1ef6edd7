# enfilade node.
target_sources(enfilade PRIVATE admit.c amend.c backup.c binder.c host.c host_config.c host_keys.c
    host_units.c join.c listing.c node.c order.c path.c reach.c restore.c rotate.c start.c user.c)
