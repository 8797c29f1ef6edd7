/* remote_batches: spreads the fetching of envelopes over the nodes that hold them. */
#include "orchestrator/admin/remote/remote_batches.h"
#include "common/base/value_text.h"
#include "common/documents/owner_record.h"
#include "common/documents/policy_owners.h"
#include "common/documents/repair.h"
#include "common/documents/revoked.h"
#include "common/documents/shelf_team.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/client/remote/remote_connection.h"
#include "orchestrator/client/remote/remote_policies.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BATCH_MAX 16u            /* a node reads no more envelopes from its store for one request */
#define NOTES_PER_ANSWER_MAX 64u /* several owners may have records with one id */
#define STRIKES_MAX 2u           /* fruitless requests for what only that node has listed */
#define EARLY_NOTES_MAX 4u
#define PROGRESS_MS 2000u

/* ---- verifying */

struct policy_search {
    struct bytes note;
    const char *policy;
    const struct document *root;
    struct document *envelope;
};

static void try_policy(void *arg, struct document *d)
{
    struct policy_search *v = arg;
    if (v->envelope == NULL && d->type == DOCUMENT_POLICY && str_equal(d->name, v->policy))
        (void)!document_open(v->note, (struct document_trust){v->root, d}, "the network", &v->envelope, NULL);
}

/* One node is enough to list a document whose signer has left. */
static bool counts_as_listed(const struct remote *r, const struct document *d, const struct remote_envelope *wanted)
{
    return (shelf_team_check(r->shelf, d, NULL) == ERR_REVOKED) == wanted->is_set_aside;
}

/* A record is requested by its id, because a node keeps only the newest, which may have changed since its list. */
static struct document *verify_record(const struct remote *r, struct bytes note, const struct remote_envelope *wanted)
{
    const struct document_trust trust = {.root = shelf_root(r->shelf)};
    struct document_claim claim;
    struct document *d = NULL;

    if (document_peek(note, &claim, NULL) != 0 || claim.type != DOCUMENT_RECORD)
        return NULL;
    if (!str_equal(claim.name, hex_text(BYTES_OF(wanted->id)).text) || claim.version < wanted->generation)
        return NULL;

    if (document_open(note, trust, "the network", &d, NULL) != 0)
        return NULL;
    if (owner_record_is_for(d, wanted->owner, wanted->id) && counts_as_listed(r, d, wanted))
        return d;
    document_unref(d);
    return NULL;
}

static bool is_wanted_version(const struct document *d, const struct remote_envelope *wanted)
{
    return d->envelope.origin == wanted->origin && d->version == wanted->generation &&
           memcmp(d->envelope.id, wanted->id, ENVELOPE_ID_LEN) == 0 &&
           memcmp(d->envelope.owner, wanted->owner, ED25519_PUBLIC_LEN) == 0;
}

/* Returns a new reference, or NULL. `policy` is NULL, unless the shelf lacks the envelope's policy. */
static struct document *verify(const struct remote *r, struct bytes note, struct document *policy,
                               const struct remote_envelope *wanted)
{
    struct document_claim claim;
    if (document_peek(note, &claim, NULL) != 0 || claim.type != DOCUMENT_ENVELOPE)
        return NULL;

    struct policy_search v = {.note = note, .policy = claim.policy, .root = shelf_root(r->shelf)};
    if (policy == NULL)
        policy = shelf_find(r->shelf, DOCUMENT_POLICY, bytes_str(claim.policy));
    if (policy != NULL)
        try_policy(&v, policy);
    if (v.envelope == NULL)
        shelf_each(r->shelf, try_policy, &v);

    const struct document *d = v.envelope;
    struct document *effective = NULL;
    if (d != NULL && is_wanted_version(d, wanted) && counts_as_listed(r, d, wanted))
        (void)!repair_apply(d, shelf_roster(r->shelf), shelf_last_status(r->shelf), &effective);
    document_unref(v.envelope);
    return effective;
}

static struct document *recognize(const struct remote *r, struct bytes note, struct document *policy,
                                  const struct remote_envelope *wanted)
{
    if (note.len == 0)
        return NULL;
    if (wanted->is_record)
        return verify_record(r, note, wanted);

    struct document *d = verify(r, note, policy, wanted);
    if (d != NULL && hash_equal(d->hash, wanted->hash) && hash_equal(d->envelope.repairs.digest, wanted->repairs))
        return d;
    document_unref(d);
    return NULL;
}

/* Nothing verifies an envelope whose policy is gone or no longer lists its owner, nor any other of its layout. */
static bool has_no_owner(const struct remote *r, struct bytes text, const struct document *fetched_policy)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (document_parse(text, "the network", &d, NULL) != 0 || d->type != DOCUMENT_ENVELOPE)
        return false;

    const struct bytes name = bytes_str(d->envelope.policy_name);
    return policy_owners_find(fetched_policy, d->envelope.owner) == NULL &&
           policy_owners_find(shelf_find(r->shelf, DOCUMENT_POLICY, name), d->envelope.owner) == NULL &&
           policy_owners_find(shelf_policy_in_force(r->shelf, name), d->envelope.owner) == NULL;
}

struct document *remote_batches_recognize(const struct remote *r, struct bytes note,
                                          const struct remote_envelope *wanted)
{
    return recognize(r, note, NULL, wanted);
}

/* ---- fetching */

struct progress {     /* of one wanted envelope */
    uint64_t tried;   /* bits of the nodes that have answered without it */
    unsigned denials; /* their number */
    bool is_assigned, is_done;
};

struct source { /* one node */
    struct message question, *answer;
    struct msg_document_want wants[BATCH_MAX];
    char names[BATCH_MAX][2 * ENVELOPE_ID_LEN + 1];
    size_t indexes[BATCH_MAX];
    size_t next; /* everything before it is settled as far as this node is concerned */
    unsigned strikes;
    bool has_failed;
};

struct fetching {
    struct remote *remote;
    const struct remote_envelope *wanted;
    size_t count, done_count;
    remote_envelope_visit visit;
    void *arg;
    struct progress *progress;
    struct source *sources;
    const struct message **questions;
    struct document *policies[SHELF_POLICIES_MAX]; /* the last ones that were fetched because the shelf lacks them */
    size_t policy_count;                           /* of all that were fetched */
};

/* Two nodes that answer without an envelope show that it was withdrawn meanwhile, or that it no longer verifies. */
static bool is_settled(const struct fetching *f, size_t i)
{
    const struct progress *p = &f->progress[i];
    return p->is_done || p->denials >= 2 || p->denials >= f->wanted[i].holder_count;
}

static bool is_for_node(const struct fetching *f, size_t i, size_t node)
{
    return !is_settled(f, i) && (f->wanted[i].holders & ~f->progress[i].tried & remote_batches_bit(node)) != 0 &&
           (f->wanted[i].holder_count > 1 || f->sources[node].strikes < STRIKES_MAX);
}

static bool assign(struct fetching *f, size_t node)
{
    struct source *s = &f->sources[node];
    size_t count = 0;
    while (s->next < f->count && !is_for_node(f, s->next, node))
        s->next++;

    for (size_t i = s->next; i < f->count && count < BATCH_MAX; i++) {
        if (f->progress[i].is_assigned || !is_for_node(f, i, node))
            continue;

        f->progress[i].is_assigned = true;
        hex_encode(BYTES_OF(f->wanted[i].id), s->names[count]);
        s->wants[count] = (struct msg_document_want){bytes_str(document_type_name(DOCUMENT_ENVELOPE)),
                                                     bytes_str(s->names[count]), BYTES_OF(f->wanted[i].hash)};
        if (f->wanted[i].is_record)
            s->wants[count] = (struct msg_document_want){.type = bytes_str(document_type_name(DOCUMENT_RECORD)),
                                                         .name = bytes_str(s->names[count])};
        if (f->wanted[i].is_set_aside)
            s->wants[count].hash = BYTES_OF(f->wanted[i].hash);
        s->indexes[count++] = i;
    }

    s->question = (struct message){.type = MESSAGE_GET_DOCUMENTS, .get_documents.wants = {s->wants, count}};
    return count > 0;
}

/* Takes the reference, which may be NULL. */
static int deliver(struct fetching *f, size_t i, struct document *d, struct err *err)
{
    if (d == NULL)
        return 0;

    f->progress[i].is_done = true;
    f->done_count++;
    int rc;
    if (shelf_team_check(f->remote->shelf, d, NULL) == ERR_DOCUMENTS)
        rc = err_set(err, ERR_DOCUMENTS,
                     "the nodes lack the list of a removal from a team; run `enfilade change apply`");
    else
        rc = f->visit(f->arg, d, err);
    document_unref(d);
    return rc;
}

/* The shelf lacks removed policies, and those that are not selected. *ret is borrowed, and stays NULL for others. */
static int fetch_policy(struct fetching *f, struct bytes envelope, struct document **ret, struct err *err)
{
    const struct shelf *s = f->remote->shelf;
    struct document_claim claim;
    if (document_peek(envelope, &claim, NULL) != 0 || claim.type != DOCUMENT_ENVELOPE)
        return 0;

    const struct bytes name = bytes_str(claim.policy);
    const bool may_lack = remote_policies_are_partial(s) || revoked_is_removed_policy(shelf_last_status(s), name);
    if (!may_lack || shelf_find(s, DOCUMENT_POLICY, name) != NULL)
        return 0;

    for (size_t i = 0; i < SHELF_POLICIES_MAX && f->policies[i] != NULL; i++)
        if (bytes_is(name, f->policies[i]->name)) {
            *ret = f->policies[i];
            return 0;
        }

    TRY(remote_policies_fetch(f->remote, claim.policy, ret, err));
    if (*ret != NULL) {
        struct document **place = &f->policies[f->policy_count++ % SHELF_POLICIES_MAX];
        document_unref(*place);
        *place = *ret;
    }
    return 0;
}

static int take_note(struct fetching *f, const struct source *s, struct bytes note, struct err *err)
{
    struct bytes text;
    uint8_t hash[HASH_LEN];
    if (note_text(note, &text, NULL) != 0)
        return 0;
    sha256(text, hash);

    for (size_t k = 0; k < s->question.get_documents.wants.count; k++) {
        const size_t i = s->indexes[k];
        const struct remote_envelope *wanted = &f->wanted[i];
        if (f->progress[i].is_done || (!wanted->is_record && !hash_equal(hash, wanted->hash)))
            continue;

        struct document *policy = NULL;
        TRY(fetch_policy(f, note, &policy, err));

        const bool is_exact = wanted->is_record || wanted->is_sample;
        struct document *d = (is_exact ? recognize : verify)(f->remote, note, policy, wanted);
        if (d == NULL && wanted->is_sample && has_no_owner(f->remote, text, policy)) {
            f->progress[i].is_done = true;
            f->done_count++;
        }
        TRY(deliver(f, i, d, err));
    }
    return 0;
}

/* See remote_secret_ask_early. An honest node's answer has two notes, unless several owners use the id. */
static int take_early_documents(struct fetching *f, const struct message *answer, struct err *err)
{
    if (answer == NULL)
        return 0;

    for (size_t k = 0; k < answer->documents.notes.count && k < EARLY_NOTES_MAX; k++) {
        const struct bytes note = answer->documents.notes.at[k].text;
        for (size_t i = 0; i < f->count && i < EARLY_NOTES_MAX; i++)
            if (!f->progress[i].is_done)
                TRY(deliver(f, i, remote_batches_recognize(f->remote, note, &f->wanted[i]), err));
    }
    return 0;
}

/* An answer is limited in size, so an envelope counts as denied only if the answer has brought none at all. */
static int take_answer(struct fetching *f, size_t node, const struct message *answer, struct err *err)
{
    struct source *s = &f->sources[node];
    const size_t done_before = f->done_count;
    bool has_sole_claim = false;
    s->has_failed = answer == NULL;
    if (answer != NULL)
        for (size_t i = 0; i < answer->documents.notes.count && i < NOTES_PER_ANSWER_MAX; i++)
            TRY(take_note(f, s, answer->documents.notes.at[i].text, err));

    for (size_t k = 0; k < s->question.get_documents.wants.count; k++) {
        struct progress *p = &f->progress[s->indexes[k]];
        p->is_assigned = false;
        if (answer == NULL || f->done_count > done_before)
            continue;
        p->tried |= remote_batches_bit(node);
        p->denials++;
        has_sole_claim = has_sole_claim || f->wanted[s->indexes[k]].holder_count == 1;
    }
    s->strikes += has_sole_claim;
    return 0;
}

static int fetch_round(struct fetching *f, bool is_patient, size_t *ret_asked, struct err *err)
{
    struct remote *r = f->remote;
    size_t asked = 0;
    for (size_t i = 0; i < r->count; i++) {
        bool is_asked = r->nodes[i]->is_voter && !f->sources[i].has_failed;
        if (is_asked)
            is_asked = assign(f, i);
        f->questions[i] = is_asked ? &f->sources[i].question : NULL;
        asked += is_asked;
    }

    *ret_asked = asked;
    if (asked == 0)
        return 0;

    const struct remote_round round = {.questions = f->questions,
                                       .expected = MESSAGE_DOCUMENTS,
                                       .need = is_patient ? asked : asked - 1,
                                       .waits_for_all = true,
                                       .grace_ms = REMOTE_FETCH_GRACE_MS};
    (void)remote_round_run(r, &round);

    /* Fetching a policy would replace the nodes' answers. */
    for (size_t i = 0; i < r->count; i++) {
        f->sources[i].answer = r->nodes[i]->answer;
        r->nodes[i]->answer = NULL;
    }

    int rc = 0;
    for (size_t i = 0; i < r->count; i++) {
        if (rc == 0 && f->questions[i] != NULL)
            rc = take_answer(f, i, f->sources[i].answer, err);
        message_free(f->sources[i].answer);
    }
    return rc;
}

static bool lacks_any(const struct fetching *f)
{
    for (size_t i = 0; i < f->count; i++)
        if (f->wanted[i].is_sample ? !f->progress[i].is_done : !is_settled(f, i) && f->wanted[i].holder_count > 1)
            return true;
    return false;
}

/* The first pass drops a node that is slow. If that leaves something out, a second pass waits for all. */
static int fetch_all(struct fetching *f, struct err *err)
{
    const struct remote_private *p = f->remote->private;
    uint64_t progress_ms = loop_now_ms(p->loop) + PROGRESS_MS;
    for (size_t i = 0; i < f->remote->count; i++)
        TRY(take_early_documents(f, f->remote->nodes[i]->connection->early_documents, err));

    for (unsigned pass = 0; pass < 2; pass++) {
        for (size_t asked = 1; asked > 0;) {
            TRY(fetch_round(f, pass > 0, &asked, err));
            if (p->is_quiet || f->count <= BATCH_MAX || loop_now_ms(p->loop) < progress_ms)
                continue;
            progress_ms = loop_now_ms(p->loop) + PROGRESS_MS;
            (void)fprintf(stderr, "enfilade: fetched %zu of %zu envelopes\n", f->done_count, f->count);
        }

        if (!lacks_any(f))
            return 0;
        for (size_t i = 0; i < f->remote->count; i++)
            f->sources[i].has_failed = false;
    }
    return err_set(err, ERR_UNAVAILABLE, "the nodes did not send every envelope that they list; try again");
}

int remote_batches_fetch(struct remote *r, const struct remote_envelope *wanted, size_t count,
                         remote_envelope_visit visit, void *arg, struct err *err)
{
    struct fetching f = {.remote = r, .wanted = wanted, .count = count, .visit = visit, .arg = arg};
    f.progress = alloc_zeroed(count + 1, sizeof(*f.progress));
    f.sources = alloc_zeroed(r->count, sizeof(*f.sources));
    f.questions = alloc_zeroed(r->count, sizeof(*f.questions));

    int rc = fetch_all(&f, err);

    for (size_t i = 0; i < SHELF_POLICIES_MAX; i++)
        document_unref(f.policies[i]);
    free(f.progress);
    free(f.sources);
    free(f.questions);
    return rc;
}

struct copies {
    const struct document *roster;
    struct document *joined;
};

/* One node's invalid records must not hide the others'. */
static int join_copy(void *copies, struct document *d, struct err *err)
{
    struct copies *c = copies;
    if (c->joined == NULL)
        TRY(repair_strip(d, &c->joined, err));

    struct document *next = NULL;
    if (repair_merge(c->joined, d, c->roster, false, &next, &(struct err){0}) == 0 && next != NULL) {
        document_unref(c->joined);
        c->joined = next;
    }
    return 0;
}

int remote_batches_fetch_copies(struct remote *r, const struct remote_envelope *wanted, struct document **ret,
                                struct err *err)
{
    struct copies c = {.roster = shelf_roster(r->shelf)};
    struct remote_envelope one = *wanted;
    one.holder_count = 1;
    for (size_t i = 0; i < r->count; i++) {
        one.holders = remote_batches_bit(i);
        (void)!remote_batches_fetch(r, &one, 1, join_copy, &c, &(struct err){0});
    }

    CLEANUP_POINTER(document_unref) struct document *joined = c.joined;
    if (joined == NULL)
        return err_set(err, ERR_UNAVAILABLE, "no node has sent a version that is set aside; try again");
    return repair_apply(joined, c.roster, shelf_last_status(r->shelf), ret) == 0 ? 0 : err_nomem(err);
}
