/* chronicle_names: who asked for what, who approved, and why it was refused, from the nodes' salts and records. */
#include "common/documents/approval.h"
#include "common/ledger/entry.h"
#include "orchestrator/cli/audit/candidates.h"
#include "orchestrator/cli/audit/chronicle.h"
#include "orchestrator/cli/control.h"
#include <stdlib.h>
#include <string.h>

#define DENIAL_ID_LEN 16
#define WORDS_MAX 2048u

struct naming {
    struct chronicle *chronicle;
    struct candidates *candidates;
    size_t node; /* that is being asked */
};

/* ---- approvers */

static struct approver_seen *approver_of(struct chronicle *c, const struct event *e, struct bytes name)
{
    struct approver_seen **at = &e->passage->approvers;
    bool has_refused = e->type == ENTRY_DENY;
    while (*at != NULL && !(bytes_is(name, (*at)->name) && (*at)->has_refused == has_refused))
        at = &(*at)->next;
    if (*at != NULL)
        return *at;
    const char *kept = chronicle_keep(c, name);
    *at = kept != NULL ? arena_alloc(&c->memory, 1, sizeof(**at)) : NULL;
    if (*at != NULL)
        **at = (struct approver_seen){.name = kept, .has_refused = has_refused};
    return *at;
}

static bool is_approver(const struct policy *policy, const struct msg_approver *named)
{
    for (size_t i = 0; i < policy->approver_set_count && named->key.len == ED25519_PUBLIC_LEN; i++) {
        const struct approver *person = approver_by_key(&policy->approver_sets[i], named->key.p);
        if (person != NULL && bytes_is(named->name, person->key.name))
            return true;
    }
    return false;
}

/* notes: what they signed, or nothing. */
static void name_approvers(struct chronicle *c, const struct event *e, struct bytes notes)
{
    struct message *m = NULL;
    if (e->entry.len == 0 || e->passage == NULL || entry_parse(e->entry, &m, NULL) != 0)
        return;
    for (size_t i = 0; i < m->entry.approvers.count; i++) {
        struct approver_seen *who = approver_of(c, e, m->entry.approvers.at[i].name);
        struct approval a;
        struct err why = {0};
        if (who == NULL)
            continue;
        if ((e->policy != NULL && !is_approver(&e->policy->policy, &m->entry.approvers.at[i])) ||
            (notes.len > 0 && approval_proves(notes, &m->entry, i, &a, &why) != 0))
            who->is_false = true;
        if (who->is_false || notes.len == 0)
            continue;
        who->is_checked = who->is_checked || e->policy != NULL;
        who->comment = who->comment != NULL ? who->comment : chronicle_keep(c, bytes_str(a.comment));
        if (e->passage->reason == NULL)
            e->passage->reason = chronicle_keep(c, bytes_str(a.reason));
    }
    message_free(m);
}

/* ---- one node's salts and records */

static int by_index(const void *key, const void *event)
{
    uint64_t index = *(const uint64_t *)key, other = ((const struct event *)event)->index;
    return index < other ? -1 : index > other;
}

static struct event *event_at(const struct naming *n, uint64_t index)
{
    const struct source *s = &n->chronicle->source[n->node];
    struct event *e = bsearch(&index, n->chronicle->events + s->first, s->count, sizeof(*e), by_index);
    return e != NULL && e->passage != NULL ? e : NULL;
}

static void take_salt(struct naming *n, const struct msg_salt *salt)
{
    const struct event *e = event_at(n, salt->index);
    if (e == NULL)
        return;
    struct passage *p = e->passage;
    name_approvers(n->chronicle, e, salt->approvals);
    if (p->is_opened || salt->salt.len == 0)
        return;
    const struct candidate *device = candidates_device(n->candidates, salt->salt, e->subject);
    const struct candidate *secret = candidates_secret(n->candidates, salt->salt, e->secret);
    p->is_opened = device != NULL || secret != NULL; /* else the salt may be wrong, and another node's right */
    if (device != NULL)
        p->device = device->name;
    if (secret != NULL) {
        p->operation = secret->name;
        p->envelope = shelf_find_envelope(n->chronicle->shelf->shelf, secret->a.p, secret->b.p);
    }
    chronicle_progress(n->chronicle, "finding names at", n->node, e->index);
}

static void read_salts(struct naming *n, const char *socket)
{
    const struct source *s = &n->chronicle->source[n->node];
    const struct event *events = n->chronicle->events + s->first;
    for (uint64_t from = events[0].index, before = UINT64_MAX; from != before && from <= events[s->count - 1].index;) {
        struct message question = {.type = MESSAGE_SALTS_GET, .salts_get = {.from = from}}, *answer = NULL;
        if (control_ask(socket, &question, MESSAGE_SALTS, &answer, NULL) != 0)
            return;
        before = from;
        for (size_t i = 0; i < answer->salts.salts.count; i++) {
            const struct msg_salt *salt = &answer->salts.salts.at[i];
            take_salt(n, salt);
            from = salt->index >= from && salt->index < UINT64_MAX ? salt->index + 1 : from;
        }
        message_free(answer);
    }
}

static const char *words_of(struct chronicle *c, const struct msg_explain *x)
{
    struct buf words;
    buf_init(&words, WORDS_MAX);
    buf_put(&words, x->text);
    for (const struct msg_factor_result *f = x->factors.at; x->text.len == 0 && f < x->factors.at + x->factors.count;
         f++)
        if (f->met == 0)
            buf_printf(&words, "%s%.*s: expected %.*s, got %.*s", words.len > 0 ? "; " : "", AUDIT_STR(f->name),
                       AUDIT_STR(f->expected), AUDIT_STR(f->actual));
    const char *kept = chronicle_keep(c, buf_view(&words));
    buf_done(&words);
    return kept;
}

static void take_record(struct naming *n, const struct msg_explain *x)
{
    const struct event *e = event_at(n, x->entry_index);
    if (e == NULL || e != e->passage->denial || e->code != x->code || e->passage->words != NULL)
        return;
    struct passage *p = e->passage;
    p->words = words_of(n->chronicle, x);
    p->address = chronicle_keep(n->chronicle, x->address);
    if (p->device == NULL)
        p->device = chronicle_keep(n->chronicle, x->device);
}

/* False: that was the last page. */
static bool read_records(struct naming *n, const char *socket, uint8_t after[DENIAL_ID_LEN])
{
    struct message question = {.type = MESSAGE_DENIALS_GET, .denials_get = {BYTES(after, DENIAL_ID_LEN)}};
    struct message *answer = NULL;
    bool has_moved = false;
    if (control_ask(socket, &question, MESSAGE_DENIALS, &answer, NULL) != 0)
        return false;
    for (size_t i = 0; i < answer->denials.records.count; i++) {
        struct message *m = NULL;
        if (message_unpack(MESSAGE_EXPLAIN, answer->denials.records.at[i].text, &m, NULL) != 0)
            continue;
        struct bytes id = m->explain.denial_id;
        if (id.len == DENIAL_ID_LEN && memcmp(id.p, after, DENIAL_ID_LEN) > 0) {
            memcpy(after, id.p, DENIAL_ID_LEN);
            has_moved = true;
            take_record(n, &m->explain);
        }
        message_free(m);
    }
    message_free(answer);
    return has_moved;
}

static void ask_node(struct naming *n)
{
    const struct chronicle *c = n->chronicle;
    const struct client_node *own = audit_node(c->shelf->config, c->roster->roster.nodes[n->node].name);
    uint8_t after[DENIAL_ID_LEN] = {0};
    if (own == NULL || own->control == NULL || c->source[n->node].count == 0)
        return;
    candidates_ask(n->candidates, own->control);
    read_salts(n, own->control);
    while (read_records(n, own->control, after))
        continue;
}

int chronicle_name(struct chronicle *c, struct err *err)
{
    struct naming n = {c, candidates_new(c->shelf), 0};
    if (n.candidates == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    for (size_t i = 0; i < c->event_count; i++)
        name_approvers(c, &c->events[i], BYTES_NONE);
    for (; n.node < c->roster->roster.count; n.node++)
        ask_node(&n);
    candidates_free(n.candidates);
    return 0;
}
