add_library(enf_crypto STATIC curve.c ec.c ed25519.c hash.c hybrid.c kdf.c key_file.c key_type.c keywrap.c merkle.c mlkem.c note.c payload.c shamir.c
                              sign_scheme.c signature.c)
target_link_libraries(enf_crypto PUBLIC enf_base PkgConfig::SODIUM)
