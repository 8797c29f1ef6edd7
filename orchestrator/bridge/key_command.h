/* key_command: `enfilade-bridge key`, with which an owner makes or rotates a key. */
#ifndef ENFILADE_BRIDGE_KEY_COMMAND_H
#define ENFILADE_BRIDGE_KEY_COMMAND_H

#include "common/base/err.h"

/* argv holds the arguments after the command's name. Returns 0, an error, or the positive exit code of `enfilade`,
 * which has then printed its own error. */
MUST_CHECK int key_command(int argc, char **argv, struct err *err);

#endif
