/* exposures: a worker reads the stored envelopes, a portion at a time; then the token is asked for its keys. */
#include "node/operator/exposures.h"
#include "common/documents/revoked.h"
#include "node/documents/envelope_store.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define EXPOSURES_MAX 1024U /* of each list in the message */
#define PORTION 256U        /* cards: each may have to be parsed */
#define TOKEN_MS 2000U

struct list {
    struct msg_exposure at[EXPOSURES_MAX];
    struct words {
        struct envelope_record card;
        name_text policy;
        uint8_t key_id[HASH_LEN];
    } words[EXPOSURES_MAX];
    size_t count;
};

struct search {
    struct worker_job job;
    const struct node *node;
    struct document *status, *policies[SHELF_POLICIES_MAX]; /* those in force that have templates */
    size_t policy_count, portion_count;
    struct envelope_store_cursor place;
    struct store_txn *txn; /* while a portion is read */
    uint64_t newest;       /* generation of the envelope whose cards are being read */
    bool is_listed;        /* one of its generations is */
    struct list envelopes, keys;
    struct message answer;
    struct err err;
    exposures_done done;
    void *arg;
};

/* ---- in a worker */

static const struct policy *find_policy(const struct search *s, struct bytes name)
{
    for (size_t i = 0; i < s->policy_count; i++)
        if (bytes_is(name, s->policies[i]->name))
            return &s->policies[i]->policy;
    return NULL;
}

static const uint8_t *find_text(struct bytes note, const char *text)
{
    return memmem(note.p, note.len, text, strlen(text));
}

/* Parsing each of very many envelopes takes too long. Most show that they are safe in the lines that `seal` writes. */
static bool is_plainly_safe(const struct search *s, struct bytes note)
{
    static const char policy_key[] = "\npolicy: ";
    char weakest[sizeof(name_text) + 32];
    struct bytes name;
    if (find_text(note, "\nkey:\n") != NULL)
        return false;
    if (find_text(note, "\n" ENVELOPE_BOUND_LINE "\n") != NULL)
        return true;
    const uint8_t *line = find_text(note, policy_key);
    if (line == NULL)
        return false;
    line += strlen(policy_key);
    struct cursor c = {BYTES(line, note.len - (size_t)(line - note.p))};
    if (cursor_line(&c, &name) != 0 || !name_ok(name))
        return false;
    const struct policy *p = find_policy(s, name);
    if (p == NULL)
        return true;
    (void)snprintf(weakest, sizeof(weakest), "\ntemplates:\n  - name: %s\n", p->templates[0].name);
    return find_text(note, weakest) != NULL;
}

static struct bytes owner_name(const struct policy *p, const uint8_t owner[ED25519_PUBLIC_LEN])
{
    for (size_t i = 0; p != NULL && i < p->owner_count; i++)
        if (memcmp(p->owners[i].public, owner, ED25519_PUBLIC_LEN) == 0)
            return bytes_str(p->owners[i].name);
    return BYTES_NONE;
}

static void add(struct search *s, struct list *l, const struct envelope_record *c, const struct document *d)
{
    const struct envelope *e = &d->envelope;
    const struct policy *p = find_policy(s, bytes_str(e->policy_name));
    if (l->count == EXPOSURES_MAX) {
        s->answer.exposures.is_cut = true;
        return;
    }
    struct words *w = &l->words[l->count];
    struct msg_exposure *m = &l->at[l->count++];
    w->card = *c;
    memcpy(w->policy, e->policy_name, sizeof(w->policy));
    *m = (struct msg_exposure){.owner = BYTES_OF(w->card.owner),
                               .owner_name = owner_name(p, e->owner),
                               .id = BYTES_OF(w->card.id),
                               .generation = c->generation,
                               .newest = s->newest,
                               .operation = bytes_str(w->card.operation),
                               .policy = bytes_str(w->policy)};
    if (e->key.use == KEY_USE_NONE)
        return;
    struct share_fields f = {.network = bytes_str(d->network), .policy_name = m->policy};
    memcpy(f.owner, e->owner, sizeof(f.owner));
    memcpy(f.envelope_id, e->id, sizeof(f.envelope_id));
    context_key(&f, e->key.use, w->key_id);
    m->use = bytes_str(context_use_name(e->key.use));
    m->key_id = BYTES_OF(w->key_id);
    m->has_templates = p != NULL;
}

static int check_card(struct search *s, const struct envelope_record *c)
{
    struct bytes note, text;
    struct document *d = NULL;
    TRY(envelope_store_note(s->txn, c->hash, &note));
    if (is_plainly_safe(s, note))
        return 0;
    TRY(note_text(note, &text, NULL));
    TRY(document_parse(text, "store", &d, NULL));
    const struct policy *p = d->type == DOCUMENT_ENVELOPE ? find_policy(s, bytes_str(d->envelope.policy_name)) : NULL;
    if (d->type == DOCUMENT_ENVELOPE && d->envelope.key.use != KEY_USE_NONE) {
        add(s, &s->keys, c, d);
    } else if (p != NULL && envelope_is_exposed(&d->envelope, p)) {
        add(s, &s->envelopes, c, d);
        s->is_listed = true;
    }
    document_unref(d);
    return 0;
}

static bool on_card(void *arg, const struct envelope_record *c, enum envelope_rank rank)
{
    struct search *s = arg;
    if (rank == ENVELOPE_RANK_NEWEST) {
        s->newest = c->generation;
        s->is_listed = false;
    }
    bool counts = rank != ENVELOPE_RANK_RENEWED && !s->is_listed &&
                  !revoked_is_withdrawn(s->status, c->owner, c->id, c->generation);
    if (counts && check_card(s, c) != 0)
        (void)err_set(&s->err, ERR_STORAGE, "a stored envelope cannot be read");
    return ++s->portion_count < PORTION && s->err.code == 0;
}

static void read_portion(struct worker_job *job)
{
    struct search *s = (struct search *)job;
    s->portion_count = 0;
    if (s->place.is_at_end || store_begin(s->node->store, false, &s->txn, &s->err) != 0)
        return;
    int rc = envelope_store_each(s->txn, &s->place, on_card, s);
    if (rc != 0)
        (void)err_set(&s->err, rc, "%s", err_advice_text(rc));
    store_abort(s->txn);
}

/* ---- on the loop */

static void search_free(struct search *s)
{
    for (size_t i = 0; i < s->policy_count; i++)
        document_unref(s->policies[i]);
    document_unref(s->status);
    free(s);
}

static void finish(struct search *s)
{
    struct msg_exposures *m = &s->answer.exposures;
    m->envelopes.at = s->envelopes.at;
    m->envelopes.count = s->envelopes.count;
    m->keys.at = s->keys.at;
    m->keys.count = s->keys.count;
    s->done(s->arg, s->err.code == 0 ? &s->answer : NULL, s->err.code != 0 ? &s->err : NULL);
    search_free(s);
}

static void on_token(void *arg, const struct message *reply, const struct err *err)
{
    struct search *s = arg;
    if (reply != NULL)
        s->answer.exposures.unprotected = reply->token_public.unprotected;
    else
        s->answer.exposures.token_code = err_wire(err->code);
    finish(s);
}

static void list_keys(struct search *s)
{
    struct message question = {.type = MESSAGE_TOKEN_PUBLIC_GET, .token_public_get.with_unprotected = true};
    struct err err = {.code = s->node->token->ask(s->node->token, &question, TOKEN_MS, on_token, s)};
    if (err.code != 0)
        on_token(s, NULL, &err);
}

static void on_portion(struct worker_job *job, bool cancelled)
{
    struct search *s = (struct search *)job;
    bool has_more = s->err.code == 0 && !s->place.is_at_end && s->envelopes.count < EXPOSURES_MAX;
    bool stops = cancelled || s->node->draining;
    if (has_more && !stops && worker_submit(s->node->workers, job) == 0)
        return;
    if (has_more || stops)
        (void)err_set(&s->err, ERR_BUSY, "the node is too busy, or stops");
    s->answer.exposures.is_cut |= !s->place.is_at_end;
    if (s->err.code == 0 && s->policy_count > 0 && s->node->config->hsm)
        list_keys(s);
    else
        finish(s);
}

static void hold_policy(void *arg, struct document *d)
{
    struct search *s = arg;
    if (d->type == DOCUMENT_POLICY && d->policy.templates[0].name[0] != '\0' && s->policy_count < SHELF_POLICIES_MAX &&
        d == shelf_policy_in_force(s->node->shelf, bytes_str(d->name)))
        s->policies[s->policy_count++] = document_ref(d);
}

int exposures_find(const struct node *n, exposures_done done, void *arg)
{
    struct search *s = calloc(1, sizeof(*s));
    struct document *status = shelf_find(n->shelf, DOCUMENT_STATUS, BYTES_NONE);
    if (s == NULL)
        return ERR_NOMEM;
    s->job = (struct worker_job){.run = read_portion, .done = on_portion};
    s->node = n;
    s->answer.type = MESSAGE_EXPOSURES;
    s->done = done;
    s->arg = arg;
    if (status != NULL) {
        s->status = document_ref(status);
        shelf_each(n->shelf, hold_policy, s);
    }
    s->place.is_at_end = s->policy_count == 0;
    if (worker_submit(n->workers, &s->job) == 0)
        return 0;
    search_free(s);
    return ERR_BUSY;
}
