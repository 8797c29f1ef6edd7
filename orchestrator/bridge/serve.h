/* serve: runs `enfilade-bridge vault` or `kms`. */
#ifndef ENFILADE_BRIDGE_SERVE_H
#define ENFILADE_BRIDGE_SERVE_H

#include "common/base/err.h"

/* argv holds the arguments after the command's name. Returns 0 after SIGTERM or SIGINT. */
MUST_CHECK int serve(bool is_kms, int argc, char **argv, struct err *err);

#endif
