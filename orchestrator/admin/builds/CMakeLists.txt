# enfilade build.
target_sources(enfilade PRIVATE build.c build_file.c build_list.c build_nodes.c build_revoke.c build_sign.c build_values.c)
