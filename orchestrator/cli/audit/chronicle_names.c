/* chronicle_names: who asked for what, who approved, and why it was refused, from the nodes' salts and records. */
#include "common/documents/approval.h"
#include "common/ledger/entry.h"
#include "orchestrator/cli/audit/chronicle.h"
#include "orchestrator/cli/control.h"
#include <stdlib.h>
#include <string.h>

#define CANDIDATES_MAX 8192u
#define DENIAL_ID_LEN 16
#define WORDS_MAX 2048u

/* What a commitment may be to: TH(label, salt, a, b), see node/store/salts.h. */
struct candidate {
    struct bytes a, b;
    const char *name;
};
struct candidates {
    const char *label;
    struct candidate at[CANDIDATES_MAX];
    size_t count;
};

struct naming {
    struct chronicle *chronicle;
    struct candidates devices, secrets;
    size_t node; /* that is being asked */
};

/* ---- candidates */

static void add_secret(struct naming *n, struct bytes owner, struct bytes id, struct bytes operation)
{
    struct candidates *all = &n->secrets;
    struct chronicle *c = n->chronicle;
    for (size_t i = 0; i < all->count; i++)
        if (bytes_equal(all->at[i].b, id) && bytes_equal(all->at[i].a, owner))
            return;
    if (all->count == CANDIDATES_MAX || owner.len != ED25519_PUBLIC_LEN || id.len != ENVELOPE_ID_LEN)
        return;
    struct candidate one = {BYTES(chronicle_keep(c, owner), owner.len), BYTES(chronicle_keep(c, id), id.len),
                            chronicle_keep(c, operation)};
    if (one.a.p != NULL && one.b.p != NULL)
        all->at[all->count++] = one;
}

static void add_document(void *arg, struct document *d)
{
    struct naming *n = arg;
    if (d->type == DOCUMENT_ENVELOPE)
        add_secret(n, BYTES_OF(d->envelope.owner), BYTES_OF(d->envelope.id), bytes_str(d->envelope.operation));
    for (size_t i = 0; d->type == DOCUMENT_INVENTORY && i < d->inventory.count && n->devices.count < CANDIDATES_MAX;
         i++) {
        const struct device *one = &d->inventory.devices[i];
        n->devices.at[n->devices.count++] = (struct candidate){bytes_str(one->id), BYTES_OF(one->key_hash), one->id};
    }
}

static void add_held_secrets(struct naming *n, const char *socket)
{
    struct message *m = control_get(socket, MESSAGE_MARGINS_GET, MESSAGE_MARGINS, NULL);
    for (size_t i = 0; m != NULL && i < m->margins.margins.count; i++) {
        const struct msg_margin *one = &m->margins.margins.at[i];
        add_secret(n, one->owner, one->id, one->operation);
    }
    message_free(m);
}

/* Who came once comes again: a hit moves to the front. */
static const struct candidate *open_commitment(struct candidates *all, struct bytes salt, const uint8_t hash[HASH_LEN])
{
    for (size_t i = 0; i < all->count; i++) {
        const struct candidate one = all->at[i];
        uint8_t tried[HASH_LEN];
        struct th *t = th_begin(all->label);
        th_add(t, salt);
        th_add(t, one.a);
        th_add(t, one.b);
        th_finish(t, tried);
        if (memcmp(tried, hash, HASH_LEN) != 0)
            continue;
        memmove(&all->at[1], &all->at[0], i * sizeof(one));
        all->at[0] = one;
        return &all->at[0];
    }
    return NULL;
}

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
    const struct candidate *device = open_commitment(&n->devices, salt->salt, e->subject);
    const struct candidate *secret = open_commitment(&n->secrets, salt->salt, e->secret);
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
    add_held_secrets(n, own->control);
    read_salts(n, own->control);
    while (read_records(n, own->control, after))
        continue;
}

int chronicle_name(struct chronicle *c, struct err *err)
{
    const struct client_config *config = c->shelf->config;
    struct naming *n = calloc(1, sizeof(*n));
    if (n == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    n->chronicle = c;
    n->devices.label = "commit-subject";
    n->secrets.label = "commit-secret";
    shelf_each(c->shelf->shelf, add_document, n);
    for (const struct client_operation *o = config->operations; o < config->operations + config->operation_count; o++)
        add_secret(n, BYTES_OF(o->owner.public), BYTES_OF(o->envelope), bytes_str(o->name));
    for (size_t i = 0; i < c->event_count; i++)
        name_approvers(c, &c->events[i], BYTES_NONE);
    for (; n->node < c->roster->roster.count; n->node++)
        ask_node(n);
    free(n);
    return 0;
}
