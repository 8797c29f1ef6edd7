/* succession: compares two versions of a document, list by list.
 *
 * Status: it names a policy by version and hash. Only versions are compared with the previous
 * status, so with a hash alone the online key could bring an older policy back. Likewise, a
 * lower least_generation would bring a withdrawn secret back.
 *
 * Roster: the rule guards honest signers against mistakes, so only consecutive versions are
 * compared; a node that missed several has to take the newest.
 *
 * Inventory: a revocation names an id, and only the inventory maps that to a certificate.
 * Dropping or re-keying a revoked device would undo the revocation, so it takes the root
 * threshold, also from new holders of the role. Rejected: refusing every unlisted certificate,
 * which breaks stages that ask for no device; remembering every key that was ever listed.
 *
 * Parts: those that both versions name have not changed, and are not looked into. One that is not
 * at hand is passed over: a node has all, and its word decides. */
#include "common/documents/succession.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/documents/devices.h"
#include "common/documents/repair_record.h"
#include "common/documents/revoked.h"
#include <assert.h>
#include <string.h>

/* ---- status */

static bool has_revocation(const struct status *s, const struct revocation *v)
{
    for (size_t i = 0; i < s->revocation_count; i++) {
        const struct revocation *o = &s->revocations[i];
        if (o->kind == v->kind && strcmp(o->id, v->id) == 0 && memcmp(o->hash, v->hash, HASH_LEN) == 0)
            return true;
    }
    return false;
}

/* The halt of a removed policy is in a part, which only nodes are sure to have. */
static bool may_have_row(const struct document *status, const char *policy)
{
    return revoked_check_policy(status, bytes_str(policy)) != 0;
}

static bool has_halt(const struct status *s, const struct halt *h)
{
    for (size_t i = 0; i < s->halt_count; i++) {
        const struct halt *o = &s->halts[i];
        if (o->network == h->network && strcmp(o->node, h->node) == 0 && strcmp(o->policy, h->policy) == 0)
            return true;
    }
    return false;
}

bool succession_binds(const struct root *then, const struct root *now, enum document_type type)
{
    const enum role role = document_type_info(type)->role;
    assert(role != ROLE_COUNT);

    const struct role_keys *a = &then->role[role], *b = &now->role[role];
    size_t stayed = 0;
    for (size_t i = 0; i < a->count; i++)
        stayed += role_keys_include(b, a->keys[i].public);
    return type == DOCUMENT_ROOT || stayed >= b->threshold;
}

static int check_entry(const struct document *next, const struct status_entry *e, struct err *err)
{
    const struct status_entry *n = status_find_entry(&next->status, e->type, bytes_str(e->name));
    bool policy = e->type == DOCUMENT_POLICY;
    if (n == NULL && !may_have_row(next, e->name) && !status_halts(next, BYTES_NONE, bytes_str(e->name)))
        return err_set(err, ERR_THRESHOLD, "does not name policy %s any more and does not halt it", e->name);
    if (n != NULL && n->version < e->version)
        return err_set(err, ERR_THRESHOLD, "names version %llu of %s %s after version %llu",
                       (unsigned long long)n->version, policy ? "policy" : "the",
                       policy ? e->name : document_type_name(e->type), (unsigned long long)e->version);
    return 0;
}

struct keeping {
    const struct document *next;
    struct err *err;
};

static int keeps_device(void *arg, const char *id)
{
    const struct keeping *k = arg;
    if (revoked_check_device(k->next, bytes_str(id), NULL) != 0)
        return 0;
    return err_set(k->err, ERR_THRESHOLD, "drops the revocation of workload %s", id);
}

static int keeps_withdrawal(void *arg, const struct withdrawal *w)
{
    const struct keeping *k = arg;
    uint64_t least = 0;
    if (revoked_least_generation(k->next, w->owner, w->envelope, &least, NULL) != 0 || least >= w->least_generation)
        return 0;
    return err_set(k->err, ERR_THRESHOLD, "drops the withdrawal of envelope %s", hex_text(BYTES_OF(w->envelope)).text);
}

static int check_parts(const struct document *last, struct keeping *k)
{
    const struct revoked_visits visits = {keeps_device, keeps_withdrawal, k};
    int rc = revoked_each_in_parts(last, k->next, &visits, NULL);
    if (rc == ERR_DOCUMENTS && k->next->parts == NULL)
        return err_set(k->err, ERR_THRESHOLD, "drops the parts with revocations and withdrawals");
    return rc == ERR_DOCUMENTS ? 0 : rc;
}

static int check_lists(const struct document *last, const struct document *next, struct err *err)
{
    const struct status *a = &last->status, *b = &next->status;
    struct keeping k = {next, err};
    for (size_t i = 0; i < a->revocation_count; i++) {
        const struct revocation *v = &a->revocations[i];
        if (v->kind == REVOKED_DEVICE)
            TRY(keeps_device(&k, v->id));
        if (v->kind == REVOKED_DEVICE || has_revocation(b, v))
            continue;
        return err_set(err, ERR_THRESHOLD, "drops the revocation of %s %s", revoked_kind_name(v->kind),
                       v->kind >= REVOKED_CHAIN ? hex_text(BYTES_OF(v->hash)).text : v->id);
    }
    for (size_t i = 0; i < a->halt_count; i++)
        if (!has_halt(b, &a->halts[i]) && !may_have_row(next, a->halts[i].policy) && !mutant("STICKY_HALTS")) {
            const struct halt *h = &a->halts[i];
            return err_set(err, ERR_THRESHOLD, "drops the halt of %s %s",
                           h->network           ? "the"
                           : h->node[0] != '\0' ? "node"
                                                : "policy",
                           h->network           ? "network"
                           : h->node[0] != '\0' ? h->node
                                                : h->policy);
        }
    for (size_t i = 0; i < a->withdrawal_count; i++)
        TRY(keeps_withdrawal(&k, &a->withdrawals[i]));
    return check_parts(last, &k);
}

int succession_status(const struct document *last, const struct document *next, const struct root *then,
                      const struct root *now, struct err *err)
{
    /* A lower level would make new data pass for old, and release 0.11 refuses it too. Stored histories may lower one
     * below 5. */
    const unsigned level = last->status.written_level;
    if (level >= 5 && next->status.written_level < level)
        return err_set(err, ERR_THRESHOLD, "lowers the level");

    for (size_t i = 0; i < last->status.document_count; i++)
        if (succession_binds(then, now, last->status.documents[i].type))
            TRY(check_entry(next, &last->status.documents[i], err));
    return check_lists(last, next, err);
}

bool succession_keeps_lists(const struct document *last, const struct document *next)
{
    return check_lists(last, next, NULL) == 0;
}

int succession_clock(const struct document *last, const struct document *next, struct err *err)
{
    if (next->status.clock_resets == last->status.clock_resets || mutant("RESET_NEEDS_ROOT"))
        return 0;
    return err_set(err, ERR_THRESHOLD, "resets the clock: " SUCCESSION_ONLY_ROOT);
}

/* ---- roster */

static int check_mirrors(const struct document *last, const struct document *next, const char *author,
                         enum audit_level level, struct err *err)
{
    struct note_key a[ROSTER_MIRRORS_MAX], b[ROSTER_MIRRORS_MAX];
    size_t was = roster_mirrors(last, bytes_str(author), a), is = roster_mirrors(next, bytes_str(author), b);
    size_t all = was + is;
    for (size_t i = 0; i < was; i++)
        for (size_t k = 0; k < is; k++)
            all -= strcmp(a[i].name, b[k].name) == 0;
    if (was == 0 || is == 0 || committee_quorum_for(level, was) + committee_quorum_for(level, is) > all)
        return 0;
    return err_set(err, ERR_THRESHOLD,
                   "replaces so many mirrors of node %s that it could have two histories confirmed: change fewer nodes "
                   "at once, or have the root role sign it too",
                   author);
}

/* Mirrors of `a`, and how many of them are none in `b`, or another operator's, whose seats are counted apart. */
static size_t count_mirrors(const struct document *a, const struct document *b, size_t *ret_gone)
{
    size_t count = 0;
    *ret_gone = 0;
    for (size_t i = 0; i < a->roster.count; i++) {
        if ((a->roster.nodes[i].roles & NODE_MIRROR) == 0)
            continue;
        const struct roster_node *n = roster_find(b, bytes_str(a->roster.nodes[i].name));
        count++;
        *ret_gone +=
            n == NULL || (n->roles & NODE_MIRROR) == 0 || strcmp(n->operator_, a->roster.nodes[i].operator_) != 0;
    }
    return count;
}

/* Who comes or goes takes one seat of a full committee at most. Ranks would tell it exactly, a second long for a
 * thousand nodes. */
static bool changes_little(const struct document *last, const struct document *next, enum audit_level level)
{
    size_t gone, come, was = count_mirrors(last, next, &gone), is = count_mirrors(next, last, &come);
    return was > COMMITTEE_MAX && is > COMMITTEE_MAX &&
           COMMITTEE_MAX + gone + come < 2 * committee_quorum_for(level, COMMITTEE_MAX);
}

static int check_roster(const struct document *last, const struct document *next, enum audit_level level,
                        struct err *err)
{
    if (changes_little(last, next, level))
        return 0;
    for (size_t i = 0; i < next->roster.count; i++) {
        const struct roster_node *n = &next->roster.nodes[i], *o = roster_find(last, bytes_str(n->name));
        if (o != NULL && (o->roles & n->roles & NODE_HSM) != 0)
            TRY(check_mirrors(last, next, n->name, level, err));
    }
    return 0;
}

int succession_roster(const struct document *last, const struct document *next, struct err *err)
{
    return check_roster(last, next, AUDIT_CONFIRMED, err);
}

int succession_roster_for(const struct document *last, const struct document *next, bool has_majority, struct err *err)
{
    return check_roster(last, next, has_majority ? AUDIT_MAJORITY : AUDIT_CONFIRMED, err);
}

/* ---- inventory */

static bool has_hardware(const struct device *d)
{
    return !bytes_is_zero(BYTES_OF(d->ak_hash)) || !bytes_is_zero(BYTES_OF(d->ek_hash)) || d->chip_id_len > 0;
}

static bool keeps(struct bytes was, struct bytes is)
{
    return bytes_is_zero(was) || bytes_equal(was, is);
}

/* A device is its hardware; one without any is its key. */
static bool same_device(const struct device *was, const struct device *is)
{
    return keeps(BYTES_OF(was->ak_hash), BYTES_OF(is->ak_hash)) &&
           keeps(BYTES_OF(was->ek_hash), BYTES_OF(is->ek_hash)) &&
           keeps(BYTES(was->chip_id, was->chip_id_len), BYTES(is->chip_id, is->chip_id_len)) &&
           (has_hardware(was) || memcmp(was->key_hash, is->key_hash, HASH_LEN) == 0);
}

struct following { /* the devices of one inventory into the next */
    const struct document *last, *next, *status;
    struct row_set ids; /* of next's parts that changed */
    bool has_all;       /* of them */
    int step_rc;
    struct err *err;
};

/* A revocation names an id: without its key in the inventory, nobody would know the device by its certificate. */
static int keeps_revoked(void *arg, const struct device *was)
{
    const struct following *f = arg;
    struct device is;
    int rc = devices_by_key(f->next, was->key_hash, &is, NULL);
    if (rc == ERR_DOCUMENTS || (rc == 0 && strcmp(was->id, is.id) == 0) ||
        revoked_check_device(f->status, bytes_str(was->id), NULL) != ERR_REVOKED)
        return 0;
    return err_set(
        f->err, ERR_THRESHOLD,
        "workload %s is revoked and must stay in the inventory with its key: it can be removed " SUCCESSION_ONLY_ROOT,
        was->id);
}

int succession_revoked(const struct document *last, const struct document *next, const struct document *status,
                       struct err *err)
{
    struct following f = {.next = next, .status = status, .err = err};
    int rc = devices_each_changed(last, next, keeps_revoked, &f, NULL);
    return rc == ERR_DOCUMENTS ? 0 : rc;
}

/* What would let the version after the next one take an id over. */
static int check_steps(const struct device *was, const struct device *is, struct err *err)
{
    if (is == NULL)
        return err_set(err, ERR_THRESHOLD,
                       "workload %s is missing; to retire it, revoke it: an id can be removed from the "
                       "inventory " SUCCESSION_ONLY_ROOT,
                       was->id);
    if (!has_hardware(was) && has_hardware(is))
        return err_set(err, ERR_THRESHOLD,
                       "workload %s had no hardware before; enrol it under a new id: hardware can be added to this "
                       "id " SUCCESSION_ONLY_ROOT,
                       was->id);
    return 0;
}

static int follow(void *arg, const struct device *was)
{
    struct following *f = arg;
    struct device is;
    bool is_there = devices_in_index(f->next, &f->ids, was->id, &is);
    if (is_there && !same_device(was, &is) && !mutant("SAME_DEVICE"))
        return err_set(f->err, ERR_EQUIVOCATION,
                       "workload %s differs from the one with this id in version %llu; an id cannot be reused, so "
                       "enrol it under a new one",
                       was->id, (unsigned long long)f->last->version);
    if (f->step_rc == 0 && (is_there || f->has_all))
        f->step_rc = check_steps(was, is_there ? &is : NULL, f->err);
    return 0;
}

/* An id of a part that changed stands in none that stayed: it would have stood twice in `last`. */
int succession_inventory(const struct document *last, const struct document *next, struct err *err)
{
    struct following f = {.last = last, .next = next, .ids = {.column = DEVICE_ID}, .err = err};
    int rc = devices_index(next, last, &f.ids, NULL);
    f.has_all = rc == 0;
    rc = rc == ERR_NOMEM ? err_set(err, rc, "out of memory") : devices_each_changed(last, next, follow, &f, NULL);
    row_set_done(&f.ids);
    return rc != 0 && rc != ERR_DOCUMENTS ? rc : f.step_rc;
}

/* ---- envelope */

/* The next line that a renewal must keep; none at the end. */
static struct bytes next_line(struct cursor *c)
{
    struct bytes line = BYTES_NONE;
    while (cursor_line(c, &line) == 0)
        if (!repair_record_may_renew_line(line))
            return line;
    return BYTES_NONE;
}

bool succession_renews(const struct document *a, const struct document *b)
{
    struct cursor x = {a->text}, y = {b->text};
    if (a->issued_ms == b->issued_ms)
        return false;
    while (x.left.len > 0 || y.left.len > 0)
        if (!bytes_equal(next_line(&x), next_line(&y)))
            return false;
    return true;
}
