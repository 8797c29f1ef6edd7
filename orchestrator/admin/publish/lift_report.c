/* lift_report: looks up each entry of the last status, in its text and its parts, in the next one. */
#include "orchestrator/admin/publish/lift_report.h"
#include "common/base/value_text.h"
#include "common/documents/approval_check.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/publish/members.h"
#include <stdio.h>

struct report {
    const struct shelf *shelf;
    const struct document *next;
    struct err err;
};

static void print(const char *what, const char *kind, const char *name)
{
    (void)fprintf(stderr, "enfilade: this status lifts the %s of %s %s\n", what, kind, name);
}

static int report_device(void *arg, const char *id)
{
    struct report *r = arg;
    const int rc = revoked_check_device(r->next, bytes_str(id), &r->err);
    if (rc != 0)
        return rc == ERR_REVOKED ? 0 : rc;

    if (revoked_is_member_id(id))
        print("revocation", "member", members_name_of(r->shelf != NULL ? shelf_root(r->shelf) : NULL, id));
    else if (revoked_is_policy_id(id))
        print("halt", "the removed policy with the id", id);
    else
        print("revocation", revoked_is_hash_id(id) ? "the key, build or approval with the id" : "workload", id);
    return 0;
}

static int report_withdrawal(void *arg, const struct withdrawal *w)
{
    struct report *r = arg;
    uint64_t least = 0;
    TRY(revoked_least_generation(r->next, w->owner, w->envelope, &least, &r->err));

    if (least < w->least_generation)
        print("withdrawal", "envelope", hex_text(BYTES_OF(w->envelope)).text);
    return 0;
}

struct approver_search {
    const uint8_t *key;
    const char *name;
};

static void find_approver(void *arg, struct document *d)
{
    struct approver_search *s = arg;
    const struct approver *found = d->type == DOCUMENT_POLICY ? approval_find_approver(d, s->key) : NULL;
    if (found != NULL)
        s->name = found->key.name;
}

static void report_hash(const struct report *r, const struct revocation *v)
{
    const struct value_text hex = hex_text(BYTES_OF(v->hash));

    struct approver_search search = {v->hash, hex.text};
    if (v->kind == REVOKED_APPROVER && r->shelf != NULL)
        shelf_each(r->shelf, find_approver, &search);
    print("revocation", v->kind == REVOKED_APPROVER ? "approver or signer" : revoked_kind_name(v->kind), search.name);
}

static void report_halt(const struct document *next, const struct halt *h)
{
    for (size_t i = 0; i < next->status.halt_count; i++) {
        const struct halt *kept = &next->status.halts[i];
        if (str_equal(kept->node, h->node) && str_equal(kept->policy, h->policy))
            return;
    }

    if (h->network)
        print("halt", "the", "network");
    else if (h->node[0] != '\0')
        print("halt", "node", h->node);
    else if (revoked_check_policy(next, bytes_str(h->policy)) != ERR_REVOKED)
        print("halt", "policy", h->policy);
}

static int report_all(struct report *r, const struct document *last)
{
    const struct status *s = &last->status;
    for (size_t i = 0; i < s->halt_count; i++)
        report_halt(r->next, &s->halts[i]);

    for (size_t i = 0; i < s->revocation_count; i++) {
        const struct revocation *v = &s->revocations[i];
        if (v->kind == REVOKED_DEVICE)
            TRY(report_device(r, v->id));
        else if (v->kind == REVOKED_NODE && !status_revokes(r->next, v->kind, bytes_str(v->id)))
            print("revocation", "node", v->id);
        else if (v->kind != REVOKED_NODE && !status_revokes(r->next, v->kind, BYTES_OF(v->hash)))
            report_hash(r, v);
    }

    for (size_t i = 0; i < s->withdrawal_count; i++)
        TRY(report_withdrawal(r, &s->withdrawals[i]));
    return revoked_each_in_parts(last, r->next, &(struct revoked_visits){report_device, report_withdrawal, r}, &r->err);
}

void lift_report_print(const struct shelf *s, const struct document *last, const struct document *next)
{
    struct report r = {.shelf = s, .next = next};
    if (last != NULL && report_all(&r, last) != 0)
        (void)fprintf(stderr, "enfilade: warning: it is not known what else this status lifts: %s\n", r.err.text);
}
