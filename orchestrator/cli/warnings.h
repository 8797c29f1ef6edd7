/* warnings: prints warnings about a command's options and configuration on stderr.
 *
 * Scripts read the stderr of a command with --json as one object. The warnings are then held back, and become the list
 * `warnings` of the next object that is printed there. Call these functions only on the main thread. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_WARNINGS_H
#define ENFILADE_ORCHESTRATOR_CLI_WARNINGS_H

#include "orchestrator/cli/json.h"
#include "orchestrator/enfilade.h"

#define WARNINGS_HELD_MAX 16u /* one more makes them print at once */
#define WARNINGS_JSON_MAX ((size_t)WARNINGS_HELD_MAX * 8 * ERR_TEXT_MAX)

void warnings_hold(void); /* for --json */
void warnings_add(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* An observer for a command that prints no other notices. It makes a warning of each notice about the needs. */
void warnings_on_notice(void *arg, const struct enf_notice *notice);
void warnings_take(struct json *j); /* moves the held warnings, if there are any, into the open object */
/* Prints the held warnings, if there are any, as an object of their own. The dispatcher calls this at the end. A
 * command that runs until it is stopped, or that executes another program, calls it before. */
void warnings_flush(void);

#endif
