/* value: reads the value for `secret put` from a file, a directory or stdin, or from a prompt if stdin is a terminal.
 * It can also generate a random one. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_VALUE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_VALUE_H

#include "common/base/secret.h"
#include "common/crypto/payload.h"
#include "orchestrator/seal/seal.h"
#include <stdio.h>

#define VALUE_INLINE_MAX (SEAL_INLINE_MAX - SEAL_INLINE_MAX / PAYLOAD_CHUNK * PAYLOAD_TAG) /* before encryption */
#define VALUE_STREAM_MAX (1ull << 30) /* a pipe or a device may never end, and would fill the temporary directory */

struct value {
    struct secret *head; /* all of the value, or the beginning of a large one */
    size_t len, used;    /* of the head */
    uint64_t later_len;  /* read after the head */
    int fd;
    bool is_stream;
    struct archive *archive; /* owns fd if the value is a directory */
    FILE *payload;           /* receives the encrypted value if it does not fit into an envelope; otherwise NULL */
};

/* Reads the head. path is NULL for stdin. ERR_USAGE if the value is empty, or if there is no path and value_check_stdin
 * refuses it. ERR_IO, ERR_NOMEM. Call value_close also after an error. */
MUST_CHECK int value_open(const char *name, const char *path, struct value *ret, struct err *err);
/* Makes a value of `len` random bytes, or letters and digits, in place of value_open. ERR_NOMEM, ERR_INTERNAL. */
MUST_CHECK int value_generate(size_t len, bool is_printable, struct value *ret, struct err *err);
/* For seal_order.read; arg is the value. It continues after the head. ERR_USAGE beyond VALUE_STREAM_MAX. */
MUST_CHECK int value_read(void *arg, struct secret *room, size_t *ret_len, struct err *err);
/* For seal_order.write, if the value has a payload file. */
MUST_CHECK int value_write(void *arg, struct bytes chunk, struct err *err);
/* Call it after sealing. It fails if a directory was not read completely, or the payload not written. */
MUST_CHECK int value_finish(struct value *v, struct err *err);
/* Prepares the value to be sealed again. Returns false for a large value or a directory, which are not kept. */
bool value_rewind(struct value *v);
/* Prints the warnings of value_check.h. */
void value_warn(const struct value *v);
void value_close(struct value *v);

#endif
