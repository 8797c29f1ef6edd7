/* export_format: the two texts of an export, which three commands must agree on.
 *
 * `secret list --export` writes the list, and `run --export` reads it. The last line shows that it is complete.
 *
 *     NAME VERSION BYTES
 *     end
 *
 * `run --export` writes the values as a Kubernetes Secret of a type of our own, and `secret import` reads them. Its
 * keys are the names without the prefix. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_EXPORT_FORMAT_H
#define ENFILADE_ORCHESTRATOR_CLI_EXPORT_FORMAT_H

#define EXPORT_LIST_END "end"
#define EXPORT_QUOTED_TYPE "\"enfilade/export\""

/* The limits of `secret import`. A text must be shorter than the first. */
#define EXPORT_TEXT_MAX (16u * 1024u * 1024u)
#define EXPORT_COUNT_MAX 100000u

#endif
