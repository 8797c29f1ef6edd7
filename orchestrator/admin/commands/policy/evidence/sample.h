/* sample: opens the evidence of one machine, recognises its platform, and chooses the pieces that a policy needs. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_EVIDENCE_SAMPLE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_EVIDENCE_SAMPLE_H

#include "orchestrator/client/boot_log.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/platform.h"
#include "orchestrator/evidence/evidence_file.h"

#define SAMPLE_PIECES_MAX 2

struct sample_piece {
    struct path path;
    struct evidence_file file;
    struct claims claims;
    struct err unverified; /* its code is 0 if the piece verifies */
    struct boot_log log;
};

struct sample { /* zero it first, and do not move it afterwards */
    const char *path;
    enum platform platform;
    struct sample_piece pieces[SAMPLE_PIECES_MAX]; /* the main evidence, and the virtual TPM that must accompany it */
    size_t count;
};

struct sample_options {
    const struct evidence_format *format; /* NULL, or the format of the main evidence */
    enum platform platform;               /* what the user says */
    uint64_t now_ms;
    bool trust_given;
};

/* `path` is one piece of evidence, or the directory that `device evidence` wrote. Errors: ERR_FORMAT if it is a file
 * that is not evidence, ERR_USAGE, and those of evidence_file_open. */
MUST_CHECK int sample_open(struct sample *s, const char *path, const struct sample_options *o, struct err *err);
void sample_close(struct sample *s); /* also after a failure */

/* Returns ERR_USAGE with the reason if the platform's launch measurement does not cover the customer's software. */
MUST_CHECK int sample_check_alone(const struct evidence_format *f, enum platform platform, struct err *err);

#endif
