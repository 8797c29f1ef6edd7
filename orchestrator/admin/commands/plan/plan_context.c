/* plan_context: the helpers that the parts of a plan share. */
#include "common/base/cleanup.h"
#include "common/documents/former_nodes.h"
#include "common/documents/lifetime.h"
#include "common/documents/revoked.h"
#include "common/documents/schema.h"
#include "common/documents/write.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/base/network_precheck.h"
#include "orchestrator/admin/change/change_team.h"
#include "orchestrator/admin/change/change_waiting.h"
#include "orchestrator/admin/commands/plan/plan_inside.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

bool plan_has_files(const struct planning *p)
{
    return p->options->text.len == 0;
}

const struct document *plan_current(const struct planning *p, enum document_type type)
{
    return shelf_find(p->live->shelf, type, BYTES_NONE);
}

const struct document *plan_final_root(const struct planning *p)
{
    return p->root != NULL ? p->root : plan_current(p, DOCUMENT_ROOT);
}

const struct document *plan_final_roster(const struct planning *p)
{
    return p->roster_count > 0 ? p->rosters[p->roster_count - 1] : plan_current(p, DOCUMENT_ROSTER);
}

const struct document *plan_roster_for_policies(const struct planning *p)
{
    const struct document *later = p->roster_count == 0 ? change_waiting_last_roster(p->options->pending) : NULL;
    return later != NULL ? later : plan_final_roster(p);
}

bool plan_must_reissue(const struct planning *p, const struct document *d, enum role role)
{
    if (p->options->renews && d->type != DOCUMENT_POLICY)
        return true;
    return p->root != NULL && document_check_role(d->note, &p->root->root, role, NULL) != 0;
}

uint64_t plan_lifetime(const struct planning *p, const struct document *d)
{
    if (!p->options->renews || (d->type == DOCUMENT_POLICY && p->options->skips_policies))
        return lifetime_of(d);
    return p->options->lifetime_ms != 0 ? p->options->lifetime_ms : lifetime_renewed(d);
}

int plan_next_version(const struct planning *p, const struct document *before, struct document d, struct document **ret,
                      struct err *err)
{
    CLEANUP(buf_done) struct buf text = {0};
    CLEANUP(arena_done) struct arena memory = {0};

    d.type = before->type;
    memcpy(d.network, before->network, sizeof(d.network));
    d.version = before->version + 1;
    if (d.type == DOCUMENT_ROSTER && before->version < p->roster_floor)
        d.version = p->roster_floor + 1;
    if (d.type == DOCUMENT_ROOT)
        d.version = change_team_root_version(&before->root, before->version, &d.root);
    d.issued_ms = p->now_ms;
    d.expires_ms = lifetime_end_ms(p->now_ms, plan_lifetime(p, before));

    int rc = network_precheck(&d, p->now_ms, err);
    if (rc == 0 && d.type == DOCUMENT_ROSTER)
        rc = former_nodes_inherit(&before->roster, &d.roster, &memory, err);
    if (rc == 0)
        rc = document_write(&d, &text, err);
    if (rc == 0)
        rc = document_parse(buf_view(&text), "the next version", ret, err);

    if (rc == ERR_TOO_LONG)
        rc = ERR_FULL;
    if (rc != 0)
        return err_wrap(err, rc == ERR_FORMAT ? ERR_CONFIG : rc, "the next %s", document_type_name(d.type));
    return 0;
}

struct planned_policy *plan_find_policy(const struct planning *p, const char *name)
{
    for (size_t i = 0; i < p->policy_count; i++)
        if (p->policies[i].document != NULL && str_equal(p->policies[i].document->name, name))
            return &p->policies[i];
    return NULL;
}

bool plan_policy_differs(const struct planning *p, const struct planned_policy *draft)
{
    /* The versions of a removed policy are unknown until its halt is lifted. */
    if (revoked_is_removed_policy(p->status, bytes_str(draft->document->name)))
        return false;

    const struct document *newest = shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(draft->document->name));
    return newest == NULL || !policy_draft_is_same(newest, draft->document);
}

/* A workload also has items under the fingerprint of its key, and a node one under that of its key attestation. */
static void note_request(struct buf *list, const struct join_request *q)
{
    if (list == NULL)
        return;

    char fingerprint[JOIN_FINGERPRINT_LEN + 1];
    join_request_fingerprint(buf_view(&q->body), fingerprint);
    buf_str(list, fingerprint);
    if (q->kind == JOIN_WORKLOAD)
        buf_hex(list, BYTES(q->device.key_hash, JOIN_FINGERPRINT_LEN / 2));
    if (q->kind == JOIN_NODE && !bytes_is_zero(BYTES_OF(q->node->attestation.hash)))
        buf_hex(list, BYTES(q->node->attestation.hash, JOIN_FINGERPRINT_LEN / 2));
}

int plan_fetch(const struct planning *p, enum join_kind kind, const char *name, const char *fingerprint,
               struct join_request *ret, struct err *err)
{
    static const char *const kinds[] = {"node", "workload", "device CA"};
    static const char *const commands[] = {"node join", "enroll", "connect --device-ca"};
    const char *path = p->options->path, *label = name != NULL ? name : fingerprint;
    *ret = (struct join_request){.kind = kind};

    if (fingerprint == NULL)
        return err_set(err, ERR_CONFIG, "%s: %s %s is new, so it needs the fingerprint that `enfilade %s` printed",
                       path, kinds[kind], label, commands[kind]);
    if (p->live->remote == NULL)
        return err_set(err, ERR_USAGE, "%s: the request of %s %s can only be fetched with a connection to the nodes",
                       path, kinds[kind], label);

    int rc = join_request_fetch(p->live->remote, p->file->network, kind, fingerprint, ret, err);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, ERR_CONFIG,
                       "%s: the nodes have no request of %s %s with the fingerprint %s; check it, or run `enfilade %s` "
                       "again. `enfilade plan --export` prints the current fingerprints",
                       path, kinds[kind], label, fingerprint, commands[kind]);
    if (rc != 0)
        return err_wrap(err, rc, "%s: %s %s", path, kinds[kind], label);

    const char *own = kind == JOIN_NODE ? ret->node->name : ret->device.id;
    if (name != NULL && !str_equal(name, own))
        return err_set(err, ERR_CONFIG, "%s: the fingerprint of %s %s belongs to %s", path, kinds[kind], name, own);

    note_request(p->options->requests, ret);
    return 0;
}

__attribute__((format(printf, 2, 0))) static void report_difference(const struct planning *p, const char *format,
                                                                    va_list ap)
{
    struct buf *lines = p->options->not_applied;
    const size_t start = lines->len;
    char text[2 * ERR_TEXT_MAX];
    (void)vsnprintf(text, sizeof(text), format, ap);

    buf_printable(lines, bytes_str(text));
    buf_str(lines, "\n");
    if (buf_ok(lines))
        (void)fprintf(stderr, "enfilade: not applied: %.*s", (int)(lines->len - start), (const char *)lines->p + start);
}

void plan_not_applied(const struct planning *p, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    report_difference(p, format, ap);
    va_end(ap);
}

void plan_cannot_apply(struct planning *p, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    report_difference(p, format, ap);
    va_end(ap);
    p->inapplicable_count++;
}

int plan_refuse_file(const struct planning *p, const char *reason, struct err *err)
{
    if (!p->options->is_dry_run || p->options->must_be_current)
        return err_set(err, ERR_CONFIG, "nothing was proposed, because %s", reason);

    plan_not_applied(p, "%s", reason);
    return 0;
}
