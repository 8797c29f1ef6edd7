/* boot_log: uses a machine's event log to tell people which components made up a register, or changed it. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_BOOT_LOG_H
#define ENFILADE_ORCHESTRATOR_CLIENT_BOOT_LOG_H

#include "common/evidence/event_log.h"
#include "common/evidence/evidence.h"

#define BOOT_LOG_FILE "eventlog.bin" /* its name in a directory of evidence */
#define BOOT_LOG_NAME_MAX 16

struct boot_log { /* zero it first */
    struct buf file;
    struct event_log log; /* its digest_len is 0 unless it was read */
};

/* `path` is the log, or a directory of evidence that has one. Errors: ERR_USAGE if it is malformed, and those of
 * file_read. */
MUST_CHECK int boot_log_open(struct boot_log *b, const char *path, size_t digest_len, bool is_tdx, struct err *err);
/* The same for the registers that these claims have. Also returns ERR_USAGE if the format has none. */
MUST_CHECK int boot_log_open_for(struct boot_log *b, const char *path, const struct evidence_format *f,
                                 const struct claims *c, struct err *err);
void boot_log_close(struct boot_log *b);

void boot_log_register_name(const struct boot_log *b, unsigned index, char ret[BOOT_LOG_NAME_MAX]); /* "PCR 4" */
/* Returns the value that the claims have for this register of the log, or NULL. */
const char *boot_log_claim(const struct boot_log *b, const struct claims *c, unsigned index);
bool boot_log_yields(const struct boot_log *b, unsigned index, const char *hex);

/* Appends one line for each component of the register that was changed, added or removed since `before`, and nothing if
 * the events are the same. Each line begins with `prefix`. */
void boot_log_compare(const struct boot_log *before, const struct boot_log *after, unsigned index, const char *prefix,
                      struct buf *out);

/* Explains a node's texts for a register that did not match, such as "PCR 4 = 3d…", with the logs at `paths`. It
 * appends lines that begin with `prefix`, for all registers in which the logs differ and for the phase, and nothing if
 * the texts are about something else. Errors: those of file_read. */
MUST_CHECK int boot_log_explain(const char *const *paths, size_t count, struct bytes expected, struct bytes actual,
                                const char *prefix, struct buf *out, struct err *err);

#endif
