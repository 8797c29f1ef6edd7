/* put_version: stores the next version of one secret, for `secret put` and `secret import`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_PUT_VERSION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_PUT_VERSION_H

#include "orchestrator/admin/analysis/secret_tolerance.h"
#include "orchestrator/admin/commands/secret/closed.h"
#include "orchestrator/admin/commands/secret/earlier.h"
#include "orchestrator/admin/commands/secret/fence.h"
#include "orchestrator/admin/commands/secret/inherited.h"
#include "orchestrator/admin/remote/bridge_keys.h"

enum put_condition { PUT_ALWAYS, PUT_IF_VERSION, PUT_IF_ABSENT };
enum put_stored { PUT_STORED_NO, PUT_STORED_YES, PUT_STORED_UNKNOWN };

struct put {
    /* The caller zeroes the struct and sets these. */
    struct remote *remote; /* borrowed */
    const char *name;
    struct put_choices choices;
    uint64_t lifetime_ms;
    enum put_condition condition;
    uint64_t expected; /* the version that must be current, or 0 */
    bool is_quiet;
    bool is_key_copy_coming; /* see bridge_keys_check_put */
    struct inherited_notice notice;
    struct value value; /* it may be opened after put_version_plan */

    /* The results. */
    struct put_plan plan;
    uint64_t version;
    enum put_stored stored;
    uint64_t found;        /* the current version, if the condition has failed because of it */
    struct err difference; /* with PUT_IF_ABSENT: why that version is not as wanted; or code 0 */
    uint64_t unconfirmed;  /* the last version of an earlier attempt that some nodes may have stored */
    struct secret_tolerance tolerance;
    bool is_weakened; /* nodes or links that are unavailable now may have lowered that tolerance */
    struct closed closed;
    struct buf note;
    struct document *envelope; /* of that note */

    /* Private. */
    struct fence fence;
    uint64_t set_aside;     /* from put_version_check_set_aside */
    bool are_rules_checked; /* for this plan */
    struct bridge_keys_put bridge_key;
    size_t copy_count; /* of a payload outside the envelope; otherwise 0 */
};

/* Syncs the remote and makes the plan, usually in one round trip. Errors: those of remote_sync and put_plan_make. */
MUST_CHECK int put_version_plan(struct put *p, struct err *err);
/* ERR_STALE if the plan shows that the condition does not hold. */
MUST_CHECK int put_version_check_condition(struct put *p, struct err *err);
/* ERR_STALE if the secret has no current version, but one that is set aside and that `expected` does not name. */
MUST_CHECK int put_version_check_set_aside(struct put *p, const struct remote_secret *held, struct err *err);
/* Makes the checks that need no value: own_removal_check, inherited_check, earlier_check and
 * earlier_check_readers. ERR_USAGE if the plan is unclear. */
MUST_CHECK int put_version_check_rules(struct put *p, struct err *err);
/* Calls put_version_check_rules. Also ERR_USAGE if storing the value would lose a key of the bridge. */
MUST_CHECK int put_version_check_value(struct put *p, struct err *err);
/* Makes those checks, reserves a number, seals, publishes, and withdraws the earlier versions if the choices say so.
 * It tries again while other commands are in the way. */
MUST_CHECK int put_version_store(struct put *p, struct err *err);
void put_version_done(struct put *p);

/* ---- for a caller that reserves `version` itself, and stores several secrets with one plan */

/* Seals the value as a version of `name`, and replaces `note` by the envelope. */
MUST_CHECK int put_version_seal(struct put *p, struct err *err);
/* Publishes such notes, and sets the results. ERR_BUSY: another command was in the way. */
MUST_CHECK int put_version_publish(struct put *p, const struct bytes *notes, size_t count, struct err *err);

#endif
