/* listing_write: writes the rows of `secret list`, `history` and `show` as a table or as JSON. */
#include "common/admission/post_quantum.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/documents/recovery.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/commands/secret/listing_inside.h"
#include "orchestrator/admin/commands/secret/show.h"
#include "orchestrator/admin/versions/versions_incomplete.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/json.h"
#include <inttypes.h>
#include <string.h>

#define REMARK_ROWS_MAX 20u

static const char *state_of(const struct row *row)
{
    static const char *const closed[] = {
        [SECRET_REMOVED] = "removed", [SECRET_WITHDRAWN] = "withdrawn", [SECRET_BLOCKED] = "blocked"};
    if (row->access != SECRET_READABLE)
        return closed[row->access];
    if (row->is_foreign)
        return "foreign";
    if (row->expires_ms <= now_ms())
        return "expired";
    return row->is_current ? "current" : "older";
}

static void write_row(const struct row *row, struct json *j)
{
    json_open(j, NULL, '{');
    json_text(j, "name", row->name);
    json_number(j, "version", row->version);
    json_number(j, "value_of", row->origin);
    json_text(j, "state", state_of(row));
    json_number(j, "size", row->size);
    json_text(j, "policy", row->policy);
    json_text(j, "operation", row->operation);
    json_text(j, "weakest", row->weakest);
    json_text(j, "sealing", row->sealing);
    json_text(j, "recovery", recovery_state_name(row->recovery));
    json_text(j, "issued", time_text(row->issued_ms).text);
    json_text(j, "expires", time_text(row->expires_ms).text);
    json_text(j, "signer", row->signer);
    json_text(j, "first_signer", row->first_signer);
    json_flag(j, "unverified", row->is_unverified);
    json_flag(j, "lost", row->is_lost);
    json_hex(j, "owner", BYTES_OF(row->owner));
    json_hex(j, "envelope", BYTES_OF(row->id));
    if (row->bridge_key[0] != '\0')
        json_text(j, "bridge_key", row->bridge_key);
    if (row->delete_ms != 0)
        json_text(j, "restorable_until", time_text(row->delete_ms).text);
    json_close(j, '}');
}

static const char *signer_of(const struct listing *l, const struct document *d)
{
    const struct team_signature signature = team_signature_of(d);
    const struct team_line *removal = shelf_team_find_removal(shelf_root(l->remote->shelf), &signature);
    return removal != NULL ? removal->key.name : d->signed_by.key.name;
}

static void write_set_aside_json(const struct listing *l, struct json *j)
{
    json_open(j, "set_aside", '[');
    for (size_t i = 0; i < l->set_aside_count; i++) {
        const struct document *d = l->set_aside[i];

        json_open(j, NULL, '{');
        json_text(j, "name", team_signature_of(d).name);
        json_text(j, "type", document_type_name(d->type));
        json_number(j, "version", d->version);
        json_text(j, "signer", signer_of(l, d));
        if (d->type == DOCUMENT_ENVELOPE) {
            json_text(j, "policy", d->envelope.policy_name);
            json_flag(j, "lost", versions_incomplete_is_lost(l->remote->shelf, d));
        }
        json_text(j, "issued", time_text(d->issued_ms).text);
        json_close(j, '}');
    }
    json_close(j, ']');
}

static void write_set_aside(const struct listing *l, const struct document *d, struct buf *out)
{
    const char *name = d->type == DOCUMENT_RECORD ? l->name : d->envelope.secret_name;
    const struct value_text issued = time_text(d->issued_ms);
    buf_printf(out, "%s has left the team, so ", signer_of(l, d));

    if (d->type == DOCUMENT_RECORD)
        buf_printf(out,
                   "their removal, restore or rollback of %s is set aside. If the secret does not open, a holder runs "
                   "`enfilade secret rollback %s VERSION`.\n",
                   issued.text, name);
    else if (versions_incomplete_is_lost(l->remote->shelf, d))
        buf_printf(out,
                   "their version %" PRIu64
                   " of %s, dated %s, is set aside. It cannot be opened, because " VERSIONS_LOST
                   ". A holder can put a new value.\n",
                   d->version, name, issued.text);
    else
        buf_printf(out,
                   "their version %" PRIu64
                   " of %s, dated %s, is set aside. It has policy %s. A holder can put a new value, or run "
                   "`enfilade secret restore %s --adopt %" PRIu64 "`.\n",
                   d->version, name, issued.text, d->envelope.policy_name, name, d->version);
}

static int write_access(const struct listing *l, struct json *j, struct buf *out, struct err *err)
{
    if (!l->shows_access || l->secret.current == NULL)
        return 0;
    return show_write(l->remote, &l->secret, l->is_full, j, out, err);
}

int listing_write_json(const struct listing *l, struct buf *out, struct err *err)
{
    struct json j = json_begin(out);
    if (l->name != NULL) {
        json_text(&j, "name", l->name);
        json_number(&j, "withdrawn_up_to", named_withdrawn_up_to(&l->secret.state));
    }

    json_open(&j, l->name != NULL ? "versions" : "secrets", '[');
    for (size_t i = 0; i < l->count; i++)
        write_row(&l->rows[i], &j);
    json_close(&j, ']');
    if (l->name != NULL || l->is_of_removed) {
        json_open(&j, "removed", '[');
        for (size_t i = l->count; i < l->count + l->closed_count; i++)
            write_row(&l->rows[i], &j);
        json_close(&j, ']');
    }

    if (l->set_aside_count > 0)
        write_set_aside_json(l, &j);
    if (l->blocked_count > 0)
        json_number(&j, "withdrawn_count", l->blocked_count);

    const int rc = write_access(l, &j, out, err);
    json_end(&j);
    return rc;
}

/* The bound of a removal is not printed, because it is the number of a record and not of a version. */
static void write_bounds(const struct listing *l, struct buf *out)
{
    const struct secret_state *state = &l->secret.state;
    const uint64_t first = max_u64(state->bounds.withdrawn_below, state->blocked_below);
    if (l->count == 0 && named_withdrawn_up_to(state) > 0)
        buf_str(out, "The secret was removed.\n");
    else if (first > 1)
        buf_printf(out, "The versions before %" PRIu64 " are withdrawn.\n", first);
}

/* Ends a row of a history with the columns POLICY and SIGNER. */
static void write_policy_and_signer(const struct row *row, int policy_width, struct buf *out)
{
    buf_printf(out, "%-*s  %s", policy_width, row->policy, row->signer);
    if (!str_equal(row->first_signer, row->signer))
        buf_printf(out, " (a renewal of what %s had signed)", row->first_signer);
    buf_str(out, "\n");
}

struct widths {
    int name, version, policy;
};

static struct widths measure(const struct row *rows, size_t count)
{
    uint64_t name = strlen("NAME"), version = strlen("VERSION"), policy = strlen("POLICY");
    for (const struct row *row = rows; row < rows + count; row++) {
        name = max_u64(name, strlen(row->name));
        version = max_u64(version, (uint64_t)snprintf(NULL, 0, "%" PRIu64, row->version));
        policy = max_u64(policy, strlen(row->policy));
    }
    return (struct widths){(int)name, (int)version, (int)policy};
}

static void write_readable(const struct listing *l, struct buf *out)
{
    if (l->count == 0)
        return;

    const struct widths w = measure(l->rows, l->count);
    buf_printf(out, "%-*s  %*s  %-7s  %9s  %-20s  %-14s  ", w.name, "NAME", w.version, "VERSION", "STATE", "BYTES",
               "ISSUED", "SEALING");
    if (l->name != NULL)
        buf_printf(out, "%-*s  SIGNER\n", w.policy, "POLICY");
    else
        buf_str(out, "POLICY\n");

    for (const struct row *row = l->rows; row < l->rows + l->count; row++) {
        buf_printf(out, "%-*s  %*" PRIu64 "  %-7s  %9" PRIu64 "  %-20s  %-14s  ", w.name, row->name, w.version,
                   row->version, state_of(row), row->size, time_text(row->issued_ms).text, row->sealing);
        if (l->name != NULL)
            write_policy_and_signer(row, w.policy, out);
        else
            buf_printf(out, "%s\n", row->policy);
    }
}

static bool is_being_deleted(const struct row *row)
{
    return row->delete_ms != 0 && row->delete_ms <= now_ms();
}

static bool has_halted_policy(const struct listing *l, const struct row *row)
{
    return prefix_policies_is_halted(shelf_last_status(l->remote->shelf), row->policy);
}

/* These versions have a table of their own, because scripts take each row that begins with the name for readable. */
static void write_closed_table(const struct listing *l, struct buf *out)
{
    const struct row *const closed = l->rows + l->count;
    if (l->closed_count == 0)
        return;

    const struct widths w = measure(closed, l->closed_count);
    buf_printf(out, "%*s  %-9s  %-20s  %-20s  %-*s  SIGNER\n", w.version, "VERSION", "STATE", "ISSUED", "KEPT UNTIL",
               w.policy, "POLICY");
    for (const struct row *row = closed; row < closed + l->closed_count; row++) {
        buf_printf(out, "%*" PRIu64 "  %-9s  %-20s  %-20s  ", w.version, row->version, state_of(row),
                   time_text(row->issued_ms).text, row->delete_ms != 0 ? time_text(row->delete_ms).text : "-");
        write_policy_and_signer(row, w.policy, out);
    }
}

/* For `list --removed`, whose rows are these lines. */
static void write_closed_lines(const struct listing *l, struct buf *out)
{
    for (size_t i = l->count; i < l->count + l->closed_count; i++) {
        const struct row *row = &l->rows[i];
        buf_printf(out, "Version %" PRIu64 " of %s is %s", row->version, row->name, state_of(row));
        if (row->access == SECRET_BLOCKED)
            buf_str(out, " by a withdrawal in the status, which only the administrators can lift.\n");
        else if (is_being_deleted(row))
            buf_str(out, ", and the nodes are deleting it.\n");
        else if (row->is_lost)
            buf_str(out, ". It would not open after a restore, because " VERSIONS_LOST ".\n");
        else if (has_halted_policy(l, row))
            buf_printf(out, ". Its policy %s is halted or removed, so it would not open after a restore.\n",
                       row->policy);
        else
            buf_printf(out, ". It can be restored until %s.\n",
                       row->delete_ms != 0 ? time_text(row->delete_ms).text : "it is destroyed");
    }
}

/* ---- the remarks below the table: one line for each cause, with the rows that it affects */

enum cause {
    CAUSE_LOST,
    CAUSE_CLASSICAL,
    CAUSE_NO_RECOVERY,
    CAUSE_OTHER_RECOVERY,
    CAUSE_REBUILT,
    CAUSE_BLOCKED,
    CAUSE_DELETING,
    CAUSE_HALTED,
    CAUSE_COUNT
};

static const char *const remarks[CAUSE_COUNT] = {
    [CAUSE_LOST] = ("These cannot be opened, because too few of the nodes that have their shares are left (manual: A "
                    "stage has too few members)"),
    [CAUSE_CLASSICAL] = "These were sealed classically, so change their values to protect them from quantum computers",
    [CAUSE_NO_RECOVERY] = "These are sealed to none of their policy's recovery keys, so put or reseal them",
    [CAUSE_OTHER_RECOVERY] = "These are sealed to others than their policy's recovery keys, so put or reseal them",
    [CAUSE_REBUILT] = "These have a rebuilt share, so open each once to verify it",
    [CAUSE_BLOCKED] = "These are blocked by a withdrawal in the status, which only the administrators can lift",
    [CAUSE_DELETING] = "The nodes are deleting these",
    [CAUSE_HALTED] = "These would not open after a restore, because their policy is halted or removed",
};

/* Only where post-quantum sealing is in use. */
static bool needs_new_value(const struct listing *l, const struct row *row)
{
    const struct document *policy = shelf_policy_in_force(l->remote->shelf, bytes_str(row->policy));
    const bool is_wanted = policy != NULL && policy->policy.post_quantum != POST_QUANTUM_UNSET;
    return str_equal(row->sealing, "once-classical") || (is_wanted && str_equal(row->sealing, "classical"));
}

static bool is_affected(const struct listing *l, const struct row *row, enum cause cause)
{
    const bool is_readable = row->access == SECRET_READABLE, is_history = l->name != NULL;
    if (row->is_lost && (is_readable || is_history)) /* no other advice helps then */
        return cause == CAUSE_LOST;
    if (is_readable && is_history)
        return cause == CAUSE_REBUILT && row->is_unverified;
    if (is_readable)
        return (cause == CAUSE_REBUILT && row->is_unverified) ||
               (cause == CAUSE_CLASSICAL && needs_new_value(l, row)) ||
               (cause == CAUSE_NO_RECOVERY && row->recovery == RECOVERY_MISSING) ||
               (cause == CAUSE_OTHER_RECOVERY && row->recovery == RECOVERY_OUTDATED);

    if (!is_history) /* write_closed_lines says it */
        return false;
    if (row->access == SECRET_BLOCKED)
        return cause == CAUSE_BLOCKED;
    if (is_being_deleted(row))
        return cause == CAUSE_DELETING;
    return cause == CAUSE_HALTED && has_halted_policy(l, row);
}

static void write_remark(const struct listing *l, enum cause cause, struct buf *out)
{
    size_t count = 0;
    for (const struct row *row = l->rows; row < l->rows + l->count + l->closed_count; row++) {
        if (!is_affected(l, row, cause) || count++ >= REMARK_ROWS_MAX)
            continue;

        if (count == 1)
            buf_printf(out, "%s:", remarks[cause]);
        if (l->name != NULL)
            buf_printf(out, "%s version %" PRIu64, count > 1 ? "," : "", row->version);
        else
            buf_printf(out, "%s %s", count > 1 ? "," : "", row->name);
    }

    if (count > REMARK_ROWS_MAX)
        buf_printf(out, ", and %zu more, which --json shows", count - REMARK_ROWS_MAX);
    if (count > 0)
        buf_str(out, ".\n");
}

static void write_origins(const struct listing *l, struct buf *out)
{
    for (const struct row *row = l->rows; row < l->rows + l->count; row++)
        if (row->origin != row->version)
            buf_printf(out, "Version %" PRIu64 " of %s has the value of version %" PRIu64 ".\n", row->version,
                       row->name, row->origin);
}

static void write_ends(const struct listing *l, struct buf *out)
{
    for (const struct row *row = l->rows; row < l->rows + l->count; row++)
        if (named_expiry(row->expires_ms).text[0] != '\0')
            buf_printf(out, "Version %" PRIu64 " %s.\n", row->version, named_expiry(row->expires_ms).text);
}

static void write_recovery(const struct listing *l, struct buf *out)
{
    size_t count = 0;
    for (const struct row *row = l->rows; row < l->rows + l->count; row++)
        count += row->recovery == RECOVERY_CURRENT || row->recovery == RECOVERY_OUTDATED;

    if (count > 0)
        buf_printf(out, "Recovery keys can open %zu of these secrets, without the stages and without a log entry.\n",
                   count);
}

int listing_write_table(const struct listing *l, struct buf *out, struct err *err)
{
    TRY(write_access(l, NULL, out, err));
    write_readable(l, out);
    if (l->name != NULL) {
        write_origins(l, out);
        write_ends(l, out);
        write_bounds(l, out);
        write_closed_table(l, out);
    } else {
        write_closed_lines(l, out);
        write_recovery(l, out);
    }

    for (enum cause cause = 0; cause < CAUSE_COUNT; cause++)
        write_remark(l, cause, out);
    for (size_t i = 0; i < l->set_aside_count; i++)
        write_set_aside(l, l->set_aside[i], out);
    if (l->blocked_count > 0)
        buf_printf(out, "This list leaves out %zu secret%s that a status has withdrawn. Add --removed to see which.\n",
                   l->blocked_count, description_plural(l->blocked_count));

    if (l->name == NULL && l->count + l->closed_count + l->blocked_count == 0)
        (void)fprintf(stderr, "enfilade: no %s were found\n", l->is_of_removed ? "removed versions" : "secrets");
    return 0;
}
