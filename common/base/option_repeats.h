/* option_repeats: words a warning for each option that has lost a value because it was repeated.
 *
 * A warning names the option and says which occurrence counts. It contains no value, which may be secret. */
#ifndef ENFILADE_COMMON_BASE_OPTION_REPEATS_H
#define ENFILADE_COMMON_BASE_OPTION_REPEATS_H

#include "common/base/options.h"

/* Call these after the parser has read the arguments. The text is one line without a newline. */
void option_repeats_report(const struct options *parser, void (*warn)(const void *arg, const char *text),
                           const void *arg);
void option_repeats_print(const struct options *parser, const char *program); /* on stderr */

#endif
