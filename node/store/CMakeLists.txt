# enf_store: the node's database.
add_library(enf_store STATIC salts.c store.c store_erase.c store_fence.c store_dir.c store_crash.c
    store_migrate.c store_rewrite.c store_rows.c store_space.c)
target_link_libraries(enf_store PUBLIC enf_documents enf_walk enf_base PRIVATE PkgConfig::LMDB)
