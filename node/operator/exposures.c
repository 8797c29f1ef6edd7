/* exposures: scans the stored envelopes, and then asks the token for its keys. */
#include "node/operator/exposures.h"
#include "common/admission/key_ids.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "common/crypto/note_keys.h"
#include "node/documents/record_store.h"
#include "node/operator/envelope_scan.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define EXPOSURES_MAX 1024U /* of each list in the message */
#define PORTION 256U        /* records; fewer than usual, because each envelope may have to be parsed */
#define TOKEN_MS 2000U

struct list {
    struct msg_exposure at[EXPOSURES_MAX];
    struct item_storage {
        struct envelope_record record;
        name_text policy;
        uint8_t key_id[HASH_LEN];
    } storage[EXPOSURES_MAX];
    size_t count;
};

struct search {
    struct envelope_scan scan;
    const struct node *node;
    struct document *status, *policies[SHELF_POLICIES_MAX]; /* the current policies that have templates */
    size_t policy_count;
    uint64_t newest; /* the newest generation of the envelope that is being visited */
    bool is_listed;  /* one generation of that envelope is listed already */
    struct list envelopes, keys;
    struct message answer;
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

/* Parsing every envelope of a large store would take too long. For most, the lines that `seal` writes show that they
 * are not exposed. */
static bool is_plainly_safe(const struct search *s, struct bytes note)
{
    static const char policy_key[] = "\npolicy: ";
    char weakest[sizeof(name_text) + 32];
    struct bytes name;

    if (bytes_find(note, "\nkey:\n") != NULL)
        return false;
    if (bytes_find(note, "\n" ENVELOPE_BOUND_LINE "\n") != NULL)
        return true;

    const uint8_t *line = bytes_find(note, policy_key);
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
    return bytes_find(note, weakest) != NULL;
}

static struct bytes owner_name(const struct policy *p, const uint8_t owner[ED25519_PUBLIC_LEN])
{
    const struct note_key *key = p != NULL ? note_keys_find(p->owners, p->owner_count, owner) : NULL;
    return key != NULL ? bytes_str(key->name) : BYTES_NONE;
}

static void add(struct search *s, struct list *l, const struct envelope_record *c, const struct document *d)
{
    const struct envelope *e = &d->envelope;
    const struct policy *p = find_policy(s, bytes_str(e->policy_name));
    if (l->count == EXPOSURES_MAX) {
        s->answer.exposures.is_cut = true;
        return;
    }

    struct item_storage *w = &l->storage[l->count];
    struct msg_exposure *m = &l->at[l->count++];
    w->record = *c;
    memcpy(w->policy, e->policy_name, sizeof(w->policy));
    *m = (struct msg_exposure){.owner = BYTES_OF(w->record.owner),
                               .owner_name = owner_name(p, e->owner),
                               .id = BYTES_OF(w->record.id),
                               .generation = c->generation,
                               .newest = s->newest,
                               .operation = bytes_str(w->record.operation),
                               .policy = bytes_str(w->policy)};

    if (e->key.use == KEY_USE_NONE)
        return;
    key_ids_compute(d, w->key_id);
    m->use = bytes_str(context_use_name(e->key.use));
    m->key_id = BYTES_OF(w->key_id);
    m->has_templates = p != NULL;
}

static int check_envelope(struct search *s, struct store_txn *t, const struct envelope_record *c)
{
    struct bytes note, text;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(envelope_store_note(t, c->hash, &note));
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

    return 0;
}

static enum envelope_scan_action on_record(void *arg, struct store_txn *t, const struct envelope_record *c,
                                           enum envelope_rank rank)
{
    struct search *s = arg;
    if (rank == ENVELOPE_RANK_NEWEST) {
        s->newest = c->generation;
        s->is_listed = false;
    }

    bool counts = rank != ENVELOPE_RANK_RENEWED && !s->is_listed && record_store_is_readable(t, s->status, c);
    if (counts && check_envelope(s, t, c) != 0)
        return ENVELOPE_SCAN_FAIL;
    return s->envelopes.count < EXPOSURES_MAX ? ENVELOPE_SCAN_CONTINUE : ENVELOPE_SCAN_ENOUGH;
}

/* ---- on the loop */

static void search_free(struct search *s)
{
    for (size_t i = 0; i < s->policy_count; i++)
        document_unref(s->policies[i]);
    document_unref(s->status);
    free(s);
}

static void finish(struct search *s, const struct err *err)
{
    struct msg_exposures *m = &s->answer.exposures;
    m->envelopes.at = s->envelopes.at;
    m->envelopes.count = s->envelopes.count;
    m->keys.at = s->keys.at;
    m->keys.count = s->keys.count;

    s->done(s->arg, err == NULL ? &s->answer : NULL, err);
    search_free(s);
}

static void on_token(void *arg, const struct message *reply, const struct err *err)
{
    struct search *s = arg;
    if (reply != NULL)
        s->answer.exposures.unprotected = reply->token_public.unprotected;
    else
        s->answer.exposures.token_code = err_wire(err->code);
    finish(s, NULL);
}

static void list_keys(struct search *s)
{
    struct message question = {.type = MESSAGE_TOKEN_PUBLIC_GET, .token_public_get.with_unprotected = true};
    struct err err = {.code = s->node->token->ask(s->node->token, &question, TOKEN_MS, on_token, s)};
    if (err.code != 0)
        on_token(s, NULL, &err);
}

static void on_scanned(void *arg, const struct err *err)
{
    struct search *s = arg;
    struct err stopping = {.code = 0};
    s->answer.exposures.is_cut |= s->scan.is_cut;
    if (err == NULL && s->node->draining) { /* the token may be gone already */
        (void)err_set(&stopping, ERR_BUSY, "the node is stopping");
        err = &stopping;
    }

    if (err == NULL && s->policy_count > 0 && s->node->config->hsm)
        list_keys(s);
    else
        finish(s, err);
}

static void hold_policy(void *arg, struct document *d)
{
    struct search *s = arg;
    const bool has_templates = d->type == DOCUMENT_POLICY && d->policy.templates[0].name[0] != '\0';
    if (has_templates && s->policy_count < SHELF_POLICIES_MAX &&
        d == shelf_policy_in_force(s->node->shelf, bytes_str(d->name)))
        s->policies[s->policy_count++] = document_ref(d);
}

int exposures_find(const struct node *n, exposures_done done, void *arg)
{
    struct search *s = calloc(1, sizeof(*s));
    struct document *status = shelf_status(n->shelf);
    if (s == NULL)
        return ERR_NOMEM;

    s->node = n;
    s->answer.type = MESSAGE_EXPOSURES;
    s->done = done;
    s->arg = arg;
    if (status != NULL) {
        s->status = document_ref(status);
        shelf_each(n->shelf, hold_policy, s);
    }

    s->scan = (struct envelope_scan){
        .node = n, .portion = PORTION, .visit = s->policy_count > 0 ? on_record : NULL, .done = on_scanned, .arg = s};
    if (envelope_scan_start(&s->scan) == 0)
        return 0;
    search_free(s);
    return ERR_BUSY;
}
