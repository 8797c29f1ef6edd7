/* listing: `enfilade secret list`, `history` and `show`, which show the verified envelopes that the nodes hold. */
#include "common/admission/holders.h"
#include "common/admission/post_quantum.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/recovery.h"
#include "common/documents/secret_kind.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/secret/listing_inside.h"
#include "orchestrator/admin/commands/secret/show.h"
#include "orchestrator/admin/versions/versions_incomplete.h"
#include "orchestrator/admin/versions/versions_lists.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/seal/payload_file.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define OUTPUT_MAX ((size_t)1024 * 1024 * 1024)
#define REMARK_ROWS_MAX 20u
#define SET_ASIDE_LISTED 256u /* by `list`; `history` has no limit */

/* ---- collecting */

static bool is_listed(const struct listing *l, const struct envelope *e, const char *name)
{
    if (name[0] == '\0' || !str_starts_with(name, l->prefix))
        return false;
    if (l->name != NULL || l->is_of_all_owners)
        return true;

    const uint8_t *key = l->remote->key->signer.public;
    const uint8_t *team = team_of_key(shelf_root(l->remote->shelf), name, key);
    return memcmp(e->owner, key, sizeof(e->owner)) == 0 || memcmp(e->owner, team, sizeof(e->owner)) == 0;
}

static int add_row(void *arg, const struct stored_version *v, struct err *)
{
    struct listing *l = arg;
    const struct document *d = v->envelope;
    const struct envelope *e = &d->envelope;
    const char *name = l->name != NULL ? l->name : e->secret_name;
    if (l->rows == NULL)
        l->rows = alloc_zeroed(v->total_count, sizeof(*l->rows));
    if (!is_listed(l, e, name) || l->count == v->total_count)
        return 0;

    struct row *row = &l->rows[l->count++];
    *row = (struct row){.version = d->version,
                        .origin = e->origin,
                        .size = payload_plain_len(e->payload_len),
                        .issued_ms = d->issued_ms,
                        .expires_ms = d->expires_ms,
                        .access = v->listed->access,
                        .delete_ms = v->listed->delete_ms,
                        .is_current = v->state == VERSION_CURRENT,
                        .is_token_key = e->key.use != KEY_USE_NONE};

    if (secret_kind_of(e) == SECRET_KIND_ENCRYPTING)
        WORDS_COPY(row->bridge_key, e->bridge_key);
    const struct root_owner *owner = named_root_owner(l->remote, name);
    row->is_foreign = owner != NULL && !root_owner_has_key(owner, e->owner);
    row->is_unverified = holders_have_unverified(e);
    row->is_lost = versions_incomplete_is_lost(l->remote->shelf, d);
    WORDS_COPY(row->name, name);
    WORDS_COPY(row->policy, e->policy_name);
    WORDS_COPY(row->signer, e->repairs.signer);
    WORDS_COPY(row->first_signer, e->repairs.signer);
    row->sealing = post_quantum_sealing(e);
    const struct document *policy = shelf_policy_in_force(l->remote->shelf, bytes_str(e->policy_name));
    row->recovery = recovery_state_on(e, policy);
    WORDS_COPY(row->operation, e->operation);
    if (policy == NULL || policy->policy.templates[0].name[0] != '\0')
        WORDS_COPY(row->weakest, e->sharings[0].template);
    memcpy(row->owner, e->owner, sizeof(row->owner));
    memcpy(row->id, e->id, sizeof(row->id));
    return 0;
}

static int compare_secrets(const struct row *a, const struct row *b)
{
    int order = strcmp(a->name, b->name);
    return order != 0 ? order : memcmp(a->owner, b->owner, sizeof(a->owner));
}

static int compare_rows(const void *left, const void *right)
{
    const struct row *a = left, *b = right;
    if ((a->access == SECRET_READABLE) != (b->access == SECRET_READABLE))
        return a->access == SECRET_READABLE ? -1 : 1;
    if (compare_secrets(a, b) != 0)
        return compare_secrets(a, b);
    if (a->version != b->version)
        return a->version > b->version ? -1 : 1;
    return (a->issued_ms < b->issued_ms) - (a->issued_ms > b->issued_ms);
}

/* Nodes may hold different renewals of a version. */
static void sort_and_drop_repeats(struct listing *l)
{
    size_t kept = 0;
    if (l->count > 0)
        qsort(l->rows, l->count, sizeof(*l->rows), compare_rows);
    for (size_t i = 0; i < l->count; i++) {
        const struct row *row = &l->rows[i], *before = kept > 0 ? &l->rows[kept - 1] : NULL;
        if (before != NULL && compare_secrets(before, row) == 0 && before->version == row->version) {
            memcpy(l->rows[kept - 1].first_signer, row->signer, sizeof(row->signer));
            continue;
        }

        l->closed_count += row->access != SECRET_READABLE;
        l->rows[kept++] = *row;
    }
    l->count = kept - l->closed_count;
}

static void keep_closed(void *, struct remote_envelopes *held)
{
    size_t kept = 0;
    for (size_t i = 0; i < held->count; i++)
        if (held->at[i].access != SECRET_READABLE)
            held->at[kept++] = held->at[i];
    held->count = kept;
}

/* `history` has every version of which no other copy counts. Otherwise only what still needs a holder is shown. */
static bool is_shown(const struct listing *l, const struct document *d)
{
    if (d->type == DOCUMENT_RECORD)
        return l->name != NULL && d->version > l->secret.highest;

    const struct envelope *e = &d->envelope;
    for (size_t i = 0; i < l->count; i++) {
        const struct row *row = &l->rows[i];
        const bool is_copy = row->version == d->version && row->expires_ms > now_ms();
        const bool replaces_it = l->name != NULL ? is_copy : row->version >= d->version;
        if (replaces_it && memcmp(row->id, e->id, sizeof(e->id)) == 0)
            return false;
    }
    return l->name != NULL || (l->set_aside_count < SET_ASIDE_LISTED && is_listed(l, e, e->secret_name));
}

static int add_set_aside(void *arg, struct document *d, struct err *)
{
    struct listing *l = arg;
    if (!is_shown(l, d))
        return 0;

    l->set_aside = alloc_resize(l->set_aside, l->set_aside_count + 1, sizeof(struct document *));
    l->set_aside[l->set_aside_count++] = document_ref(d);
    return 0;
}

static int count_if_listed(void *arg, struct document *d, struct err *)
{
    struct listing *l = arg;
    l->blocked_count += is_listed(l, &d->envelope, d->envelope.secret_name);
    return 0;
}

static int count_blocked(struct listing *l, const struct versions_query *q, struct err *err)
{
    CLEANUP(remote_envelopes_done) struct remote_envelopes list = {0};
    size_t older_count = 0;
    TRY(versions_lists_withdrawn(q, &list, &older_count, err));
    return versions_lists_fetch(q, list.at, list.count, count_if_listed, l, err);
}

static int collect_secrets(struct listing *l, const uint8_t *owner, struct err *err)
{
    struct versions_query q = {l->remote, .owner = owner, .prefix = l->prefix[0] != '\0' ? l->prefix : NULL, .arg = l};
    if (l->is_of_removed) {
        q.scope = VERSIONS_NOT_SET_ASIDE;
        q.shorten = keep_closed;
        return versions_each(&q, add_row, err);
    }

    q.scope = l->is_export ? VERSIONS_NOT_SET_ASIDE : VERSIONS_CURRENT;
    q.is_repeated = true;
    TRY(versions_each(&q, add_row, err));
    TRY(count_blocked(l, &q, err));
    return versions_lists_each_set_aside(&q, add_set_aside, err);
}

static int collect_history(struct listing *l, struct err *err)
{
    struct named n;
    TRY(named_find(l->remote, l->name, &n, err));
    TRY(remote_secret_get(l->remote, n.owner, n.id, &l->secret, NULL, err));
    if (l->secret.highest == 0 && named_former(l->remote, l->name, &n)) {
        remote_secret_done(&l->secret);
        TRY(remote_secret_get(l->remote, n.owner, n.id, &l->secret, NULL, err));
    }

    /* The renewals are rows too, because the earliest shows who has put the version. */
    for (size_t i = 0; i < l->secret.count; i++) {
        struct document *d = l->secret.envelopes[i];
        const struct stored_version v = {d, d == l->secret.current ? VERSION_CURRENT : VERSION_OLDER,
                                         remote_secret_entry(&l->secret.list, d), .total_count = l->secret.count};
        TRY(add_row(l, &v, err));
    }

    const struct versions_query q = {l->remote, .owner = n.owner, .set_aside_id = n.id, .arg = l};
    TRY(versions_lists_each_set_aside(&q, add_set_aside, err));
    if (l->secret.highest == 0 && l->set_aside_count == 0)
        return named_absent(l->name, &l->secret, err);
    return 0;
}

static bool is_owner(const struct remote *r)
{
    if (r->key == NULL)
        return false;

    for (size_t i = 0; i < r->count; i++)
        if ((r->nodes[i]->rights & LOGIN_OWNER) != 0)
            return true;
    return false;
}

static bool has_teams(const struct listing *l)
{
    return shelf_root(l->remote->shelf)->root.team_line_count > 0;
}

/* Returns NULL if the key may have secrets of several owners. add_row then selects them. */
static const uint8_t *only_owner(const struct listing *l)
{
    return l->is_of_all_owners || has_teams(l) ? NULL : l->remote->key->signer.public;
}

static int find(struct listing *l, struct err *err)
{
    TRY(named_connect(&l->options, &l->remote, err));
    l->is_of_all_owners = l->is_of_all_owners || !is_owner(l->remote);
    if (l->name == NULL)
        TRY(collect_secrets(l, only_owner(l), err));
    else
        TRY(collect_history(l, err));

    sort_and_drop_repeats(l);
    return 0;
}

/* ---- printing */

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
    return show_write(l->remote, l->secret.current, l->is_full, j, out, err);
}

static int write_json(const struct listing *l, struct buf *out, struct err *err)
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
    [CAUSE_LOST] = "These cannot be opened, because too few of the nodes that have their shares are left (manual: A "
                   "stage has too few members)",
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

static int write_table(const struct listing *l, struct buf *out, struct err *err)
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

static int find_and_print(struct listing *l, struct err *err)
{
    TRY(find(l, err));

    CLEANUP(buf_done) struct buf out;
    buf_init(&out, OUTPUT_MAX);
    if (l->is_export)
        TRY(listing_write_export(l, &out, err));
    else if (l->options.json)
        TRY(write_json(l, &out, err));
    else
        TRY(write_table(l, &out, err));
    return cli_print(&out);
}

static int print_listing(struct listing *l, struct err *err)
{
    int result = find_and_print(l, err);

    for (size_t i = 0; i < l->set_aside_count; i++)
        document_unref(l->set_aside[i]);
    free(l->set_aside);
    free(l->rows);
    remote_secret_done(&l->secret);
    remote_close(l->remote);
    return result;
}

/* ---- the commands */

static int run_list(void *arguments, struct operands operands, struct err *err)
{
    struct listing *l = arguments;
    l->prefix = operands.count > 0 ? operands.at[0] : "";
    TRY(listing_check_export(l, err));
    if (!secret_name_is_valid(l->prefix) && !secret_name_is_prefix(l->prefix) && !l->options.json)
        (void)fprintf(stderr, "enfilade: warning: no name can begin with that: %s\n",
                      secret_name_fault(l->prefix).text);
    return print_listing(l, err);
}

static const struct command_option list_options[] = {
    OPTION_FLAG(struct listing, is_of_all_owners, "all", "List the secrets of all owners."),
    OPTION_FLAG(struct listing, is_of_removed, "removed",
                "List the removed and withdrawn versions instead, and until when they can be restored."),
    OPTION_FLAG(struct listing, is_export, "export",
                "Print the list for `enfilade run --export`. This fails if the export would leave something out, and "
                "names it."),
    OPTION_TEXT(struct listing, left_kinds, "leave", "KIND,...",
                "Let the export leave out `keys` that stay in an HSM, `large` values, `older` versions, or `closed` "
                "secrets, which are expired, blocked, foreign or set aside."),
    NAMED_ROWS(struct listing, options),
};

static const char list_description[] =
    "Only secrets that have a name are listed. An owner or a member of a team sees their own secrets, and anybody else "
    "sees those of all "
    "owners.\n"
    "\n"
    "A STATE is `current`, `older`, `expired` (workloads do not fall back to an older version), or `foreign` if the "
    "root gives the name to another owner. The owner can restore a version that is `removed` or `withdrawn`. Only the "
    "administrators can restore one that is `blocked` by the status. In JSON, those three are in the array `removed`, "
    "with `restorable_until` if the nodes will delete them. Without --removed, `withdrawn_count` counts the secrets "
    "whose current version is blocked, if there are any. `value_of` is the version in which the value was put, which "
    "is lower after a reseal. `lost` is true if " VERSIONS_LOST
    ". `recovery` says whether the version is encrypted to its policy's recovery keys: "
    "`current`, `missing`, `outdated` if other keys still open it, or `none` if it needs none.\n"
    "\n"
    "A future quantum computer could open a value whose SEALING is `classical` or `once-classical`. To prevent that, "
    "change the value under a policy with `post_quantum`.";

const struct command command_secret_list = {
    .operands = "[PREFIX]",
    .operands_max = 1,
    COMMAND_OPTIONS(struct listing, list_options),
    .description = list_description,
    .example = "enfilade secret list shop/",
    .exit_codes = "0 done, 1 internal, 2 usage, 3 the nodes do not know your key, 4 too few nodes answer.",
    .locks_memory = true,
    .run = run_list,
};

static int run_history(void *arguments, struct operands operands, struct err *err)
{
    struct listing *l = arguments;
    l->prefix = "";
    l->name = operands.at[0];
    TRY(named_check_name(l->name, err));
    return print_listing(l, err);
}

static const struct command_option history_options[] = {NAMED_ROWS(struct listing, options)};

static const char history_description[] =
    "SIGNER says who has signed each version. Removed and withdrawn versions follow in a second table. They can be "
    "restored until the time under KEPT UNTIL, or with a `-` there until they are destroyed. Numbers may have gaps. In "
    "JSON, each version has its `signer`, and `set_aside` lists the versions and records whose signer has left "
    "the team.";
static const char history_exit_codes[] =
    "0 done, 1 internal, 2 usage or no such secret, 3 the nodes do not know your key, 4 too few nodes answer.";

const struct command command_secret_history = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct listing, history_options),
    .description = history_description,
    .example = "enfilade secret history shop/db",
    .exit_codes = history_exit_codes,
    .locks_memory = true,
    .run = run_history,
};

static const char show_description[] =
    "Prints the workloads and builds that can open the current version, how many people could read it without a "
    "workload, the nodes that hold its shares, and the failures that it tolerates. Then it lists the versions. The "
    "failures are counted as by `enfilade network status`, from the nodes that "
    "serve now. The rest comes from the signed documents. Workloads are compared by their names and by whether they "
    "have a TPM, but not by their measurements.\n"
    "\n"
    "The JSON has the keys of `secret history`, and version, policy, stages, tolerated_failures, critical_regions, "
    "critical_operators, workloads (the first 4,096), workload_count, workloads_complete, admits_unenrolled, builds "
    "and groups. `groups` has the arrays read, read_later, destroy and halt, each with up to 32 groups of `people` and "
    "their `way`. If no workload can open the secret now, `closed` has the reason.";

static const struct command_option show_options[] = {
    OPTION_FLAG(struct listing, is_full, "full",
                "Also list the smallest groups of people who could read, destroy or halt it, and say whether the TPM "
                "check protects it."),
    NAMED_ROWS(struct listing, options),
};

const struct command command_secret_show = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct listing, show_options),
    .description = show_description,
    .example = "enfilade secret show shop/db",
    .exit_codes = history_exit_codes,
    .locks_memory = true,
    .defaults = &(const struct listing){.shows_access = true},
    .run = run_history,
};
