/* dialects: finds the lines of a dotenv file that Docker Compose, python-dotenv or npm's dotenv read differently from
 * orchestrator/fields. It does no I/O.
 *
 * The rules come from running those programs, and tests/integration/names/dotenv_test.py compares with them. A rule may
 * report a line on which they happen to agree. A line that one of them misreads can also hide the lines after it, and
 * then only that line is reported. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_DIALECTS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_DIALECTS_H

#include "common/base/bytes.h"

/* `difference` is a constant that continues the sentence "line N ...". */
typedef void (*dialects_report)(size_t line, const char *difference);

/* Reports each difference, and returns their number. The text must be a dotenv file that fields_init accepts. */
size_t dialects_compare(struct bytes text, dialects_report report);

#endif
