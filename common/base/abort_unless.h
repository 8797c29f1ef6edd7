/* abort_unless: a check that ends the process when it fails, in every build.
 *
 * It is for calls that have no way to report an error and no safe result without it, such as a hash that OpenSSL cannot
 * compute. Unlike assert, it does not depend on NDEBUG. */
#ifndef ENFILADE_BASE_ABORT_UNLESS_H
#define ENFILADE_BASE_ABORT_UNLESS_H

#define ABORT_UNLESS(condition) ((condition) ? (void)0 : abort_unless_failed(#condition, __FILE__, __LINE__))

/* Writes one line to stderr and aborts. */
_Noreturn void abort_unless_failed(const char *condition, const char *file, int line);

#endif
