# The one loader of documents for all commands.
target_sources(enfilade PRIVATE active_versions.c backup_directory.c envelope_index.c host_node.c loader.c)
