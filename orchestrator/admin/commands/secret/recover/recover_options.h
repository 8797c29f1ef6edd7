/* recover_options: the options that name a holder's recovery key, as rows for a struct recovery_key_source. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_RECOVER_RECOVER_OPTIONS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_RECOVER_RECOVER_OPTIONS_H

#include "orchestrator/cli/command.h"

/* clang-format off */
/* NOLINTBEGIN(bugprone-macro-parentheses): `source` is a member's name */
#define RECOVER_KEY_ROWS(type, source) \
    OPTION_TEXT(type, source.key, "key", "KEY", "A PEM file, or a key in a token, as in " \
                "pkcs11:token=LABEL;object=LABEL?module-path=LIBRARY."), \
    OPTION_TEXT(type, source.mlkem_key, "mlkem-key", "FILE", "The file with the post-quantum half of a key that is " \
                "in a token.")
/* NOLINTEND(bugprone-macro-parentheses) */
/* clang-format on */

#endif
