/* edit_publish: carries out an edit of a secret at the nodes. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_EDIT_PUBLISH_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_EDIT_PUBLISH_H

#include "orchestrator/admin/change/change_record.h"
#include "orchestrator/admin/commands/secret/edit.h"

/* clang-format off */
#define EDIT_ROWS \
    OPTION_TEXT(struct edit_job, timeout, "timeout", "SPAN", "How long to wait for other commands (default: 60s)."), \
    NAMED_ROWS(struct edit_job, options)
/* clang-format on */

struct edit_job { /* the arguments of these commands; they also set `edit` */
    struct edit edit;
    struct named_options options;
    const char *timeout, *version, *adopted, *earlier;
    bool is_confirmed, allows_outage;

    uint64_t timeout_ms;
    struct remote *remote;
    struct named secret;
    struct remote_secret held;         /* all versions, as they were before the edit */
    struct secret_state state;         /* after the edit; edit_publish_prepare predicts it */
    bool may_have_effect;              /* some nodes may have a record of this job */
    char change_id[CHANGE_ID_LEN + 1]; /* if the record waits for the policy role; otherwise "" */
};

/* Checks the name, connects, and sets `secret`. ERR_POLICY for a writer's key. */
MUST_CHECK int edit_publish_connect(struct edit_job *j, struct err *err);
/* Does that, reads the secret, and checks that the edit is possible. It changes nothing. Errors: those
 * of named.h and edit.h; ERR_POLICY if the name belongs to another owner. */
MUST_CHECK int edit_publish_prepare(struct edit_job *j, struct err *err);
/* Writes the record. ERR_APPROVALS: the record waits for the signatures
 * of the policy role. ERR_UNAVAILABLE: the message says whether it may still take effect. */
MUST_CHECK int edit_publish(struct edit_job *j, struct err *err);
/* Withdraws the versions before this one, for a command that is connected already. The errors are edit_publish's. */
MUST_CHECK int edit_publish_withdraw(struct remote *r, const char *name, uint64_t version, struct err *err);
/* Prints `out` if rc is 0. Frees the job and `out`, and returns the result for the dispatcher. */
int edit_publish_finish(struct edit_job *j, int rc, const struct err *err, struct buf *out);

#endif
