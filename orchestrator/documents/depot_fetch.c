/* depot_fetch: fetches documents from a configuration server or a node, and offers them to the depot. */
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/dial/root_pages.h"
#include "common/dial/want_hints.h"
#include "common/documents/lifetime.h"
#include "common/documents/secret_name.h"
#include "common/documents/team_lines.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/documents/depot_inside.h"
#include "orchestrator/documents/depot_teams.h"
#include "orchestrator/documents/state.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BASELINE_WANTS 2u /* that fetch_start adds to a request */

/* ---- TLS */

static int make_tls(struct depot *d, const struct document *roster, struct err *err)
{
    const struct roster *r = &roster->roster;
    struct bytes *anchors = calloc(r->count, sizeof(*anchors));
    if (anchors == NULL)
        return err_nomem(err);
    for (size_t i = 0; i < r->count; i++)
        anchors[i] = BYTES(r->nodes[i].identity.der, r->nodes[i].identity.len);

    struct tls_settings s = {.server = false,
                             .leaf_der = buf_view(&d->leaf),
                             .leaf_key = d->leaf_key,
                             .anchors = anchors,
                             .anchor_count = r->count};
    struct tls_context *tls = NULL;
    int rc = tls_context_new(&s, &tls, err);
    free(anchors);
    if (rc != 0)
        return rc;

    tls_context_unref(d->tls);
    d->tls = tls;
    memcpy(d->tls_roster, roster->hash, HASH_LEN);
    return 0;
}

int depot_tls(struct depot *d, struct tls_context **ret, struct err *err)
{
    struct document *roster = shelf_roster(d->shelf);
    if (roster == NULL || roster->roster.count == 0)
        return err_set(err, ERR_DOCUMENTS,
                       "no valid roster yet: give a server of `config_servers` an address, or put the current roster "
                       "into the documents directory");

    if (d->tls == NULL || !hash_equal(d->tls_roster, roster->hash))
        TRY(make_tls(d, roster, err));
    *ret = d->tls;
    return 0;
}

/* ---- fetching */

static int keep(struct buf *place, struct bytes note, struct err *err)
{
    size_t max = place->max;
    buf_done(place);
    buf_init(place, max);
    buf_put(place, note);
    if (!buf_ok(place))
        return err_set(err, ERR_TOO_LONG, "longer than its limit");
    return 0;
}

static bool is_secret(const struct client_operation *op, const uint8_t *owner, const uint8_t *id)
{
    return memcmp(op->envelope, id, ENVELOPE_ID_LEN) == 0 && memcmp(op->owner.public, owner, ED25519_PUBLIC_LEN) == 0;
}

void depot_expect(struct depot *d, const struct client_operation *secret)
{
    const struct client_operation *last = &d->expected;
    if (!is_secret(last, secret->owner.public, secret->envelope) || last->generation != secret->generation) {
        d->envelope.len = 0;
        d->fetched = (struct secret_version){0};
    }

    d->expected = *secret;
}

struct secret_version depot_fetched_version(const struct depot *d)
{
    return d->fetched;
}

void depot_expect_others(struct depot *d, struct depot_other *others, size_t count)
{
    d->others = others;
    d->other_count = count;
}

struct secret_version depot_fetched_version_of(const struct depot *d, const uint8_t owner[ED25519_PUBLIC_LEN],
                                               const uint8_t id[ENVELOPE_ID_LEN])
{
    if (is_secret(&d->expected, owner, id))
        return d->fetched;

    for (size_t i = 0; i < d->other_count; i++)
        if (d->others[i].is_wanted && is_secret(d->others[i].secret, owner, id))
            return d->others[i].fetched;
    return d->fetched;
}

struct signer_search {
    const uint8_t *public;
    bool has_signed;
};

/* The policy may have another name for the key than client.yaml has, so the name in the signature line is used. */
static int check_signature(void *arg, struct bytes text, struct bytes name, struct bytes blob, struct err *)
{
    struct signer_search *s = arg;
    struct note_key key;

    WORDS_COPY_BYTES(key.name, name);
    memcpy(key.public, s->public, sizeof(key.public));

    const struct bytes signature = note_line_signature(&key, name, blob);
    if (!s->has_signed && signature.len > 0)
        s->has_signed = signature_verify(SIGNATURE_ANY_FORM, key.public, text, signature, NULL) == 0;
    return 0;
}

static bool replaces_fetched(const struct depot *d, const struct client_operation *op, struct secret_version fetched,
                             struct secret_version v)
{
    const struct secret_version none = {0};
    struct secret_state state;
    if (op->generation > 0)
        return v.generation == op->generation;

    (void)!secret_state_read(NULL, shelf_find_record(d->shelf, op->owner.public, op->envelope), op->owner.public,
                             op->envelope, &state, NULL);
    return secret_state_prefers(&state, v, none) && !secret_state_prefers(&state, fetched, v);
}

static bool claims_id(const struct document_claim *claim, const struct client_operation *op)
{
    name_text id;
    secret_name_want(op->envelope, 0, id);
    return str_equal(claim->name, id);
}

static int read_signed_version(struct depot *d, const struct client_operation *wanted, struct bytes note,
                               const struct document_claim *claim, struct secret_version *ret, struct err *err)
{
    struct signer_search signer = {.public = wanted->owner.public};
    struct signed_by by;
    if (team_lines_find_signed_by(note, &by) == 0 && by.role != TEAM_FIRST_KEY)
        signer.public = by.key.public;

    struct bytes text;
    if (claims_id(claim, wanted))
        TRY(note_each(note, check_signature, &signer, &text, err));
    if (!signer.has_signed)
        return err_set(err, ERR_SIGNATURE, "envelope %s is another secret, or has another owner", claim->name);
    TRY(depot_teams_check(d, note, wanted->owner.public, err));

    ret->generation = claim->version;
    return secret_version_read_origin(text, claim->version, &ret->origin, err);
}

/* Is the envelope signed for the owner that an operation expects for this id? Other owners may use the same id. */
static bool is_expected(struct depot *d, struct bytes note, const struct document_claim *claim)
{
    struct secret_version version;
    for (size_t i = 0; i < d->config->operation_count; i++)
        if (read_signed_version(d, &d->config->operations[i], note, claim, &version, NULL) == 0)
            return true;
    return false;
}

static int take_expected(struct depot *d, struct bytes note, const struct document_claim *claim, struct err *err)
{
    /* Only a version that the owner has signed counts, so that no server can displace the current envelope. */
    struct secret_version version = {0};
    TRY(read_signed_version(d, &d->expected, note, claim, &version, err));
    if (!replaces_fetched(d, &d->expected, d->fetched, version))
        return 0;

    d->fetched = version;
    return keep(&d->envelope, note, err);
}

/* Returns NULL unless the note claims to be the envelope of one of the other secrets. */
static struct depot_other *find_other(const struct depot *d, const struct document_claim *claim)
{
    if (claim->type != DOCUMENT_ENVELOPE || claims_id(claim, &d->expected))
        return NULL;

    for (size_t i = 0; i < d->other_count; i++)
        if (d->others[i].is_wanted && claims_id(claim, d->others[i].secret))
            return &d->others[i];
    return NULL;
}

/* Returns the envelope that a server need not send, or NULL. */
static const struct document *find_held(const struct depot *d, const struct client_operation *op)
{
    const struct document *held = op->generation > 0
                                      ? shelf_find_generation(d->shelf, op->owner.public, op->envelope, op->generation)
                                      : shelf_find_current(d->shelf, op->owner.public, op->envelope);
    return held != NULL && held->expires_ms > now_ms() ? held : NULL;
}

/* A server also leaves out what does not fit into its answer, whose limits are higher than these. */
static bool had_room(const struct msg_documents *docs)
{
    size_t len = 0;
    for (size_t i = 0; i < docs->notes.count; i++)
        len += docs->notes.at[i].text.len;
    return len <= NOTE_MAX && docs->notes.count < FETCH_WANTS_MAX;
}

/* Call this after their policies have been taken. If the shelf refuses an envelope, `fetched` keeps an older one from
 * being used. */
static void take_others(struct depot *d, const struct msg_documents *docs, const char *source)
{
    if (d->other_count == 0)
        return;

    const bool is_whole = had_room(docs);
    for (size_t i = 0; i < d->other_count; i++)
        d->others[i].is_unchanged = d->others[i].is_wanted && is_whole;

    for (size_t i = 0; i < docs->notes.count; i++) {
        const struct bytes note = docs->notes.at[i].text;
        struct document_claim claim;
        if (document_peek(note, &claim, NULL) != 0)
            continue;

        struct depot_other *other = find_other(d, &claim);
        if (other == NULL)
            continue;
        other->is_unchanged = false;

        struct secret_version version = {0};
        if (read_signed_version(d, other->secret, note, &claim, &version, NULL) != 0 ||
            !replaces_fetched(d, other->secret, other->fetched, version))
            continue;

        other->fetched = version;
        (void)!depot_offer(d, note, source, NULL);
    }
}

/* Offers a server's note to the shelf. A chain, and an envelope whose policy may be missing, are stored unverified. */
static int take(struct depot *d, struct bytes note, const char *source, struct err *err)
{
    struct document_claim claim;
    TRY(document_peek(note, &claim, err));

    if (claim.type == DOCUMENT_CHAIN)
        return keep(&d->chain, note, err);
    if (claim.type == DOCUMENT_RECORD)
        TRY(depot_teams_check(d, note, NULL, err));
    if (claim.type != DOCUMENT_ENVELOPE)
        return depot_offer(d, note, source, err);

    if (find_other(d, &claim) != NULL)
        return 0;
    if (d->expected.is_derived || d->expected.generation > 0)
        return take_expected(d, note, &claim, err);

    /* Ids are public, so another owner's envelope with this id must not replace the one that was fetched. */
    if (d->envelope.len > 0 && !is_expected(d, note, &claim))
        return err_set(err, ERR_SIGNATURE, "envelope %s is not signed by the owner that client.yaml expects",
                       claim.name);
    TRY(depot_teams_check(d, note, NULL, err));
    return keep(&d->envelope, note, err);
}

/* Checks only the first line, which is cheap. */
static bool is_of_type(struct bytes note, enum document_type type)
{
    char first[64];
    size_t len = (size_t)snprintf(first, sizeof(first), "enfilade: %s/", document_type_name(type));
    return note.len > len && memcmp(note.p, first, len) == 0;
}

/* Takes the notes of one type. A refused note may be accepted once a later one arrives. For example, a status that
 * lifts a halt needs the one that the root role signed. */
static void take_type(struct depot *d, enum document_type type, const struct msg_documents *docs, const char *source)
{
    struct document_claim claim, refused = {0};
    struct err why = {0};
    for (size_t i = 0; i < docs->notes.count; i++) {
        const struct bytes note = docs->notes.at[i].text;
        if (!is_of_type(note, type) || document_peek(note, &claim, NULL) != 0)
            continue;

        struct err err = {0};
        if (take(d, note, source, &err) == 0)
            continue;
        err_set(&why, err.code, "%s sent a document that was refused: %s", source, err.text);
        refused = claim;
    }

    /* A refusal is not reported if the shelf now has that version or a newer one. */
    const struct document *held = shelf_find(d->shelf, type, bytes_str(refused.name));
    if (why.code != 0 && (held == NULL || held->version < refused.version))
        d->why = why;
}

static void on_fetched(void *arg, const struct msg_documents *docs, const struct err *err);

/* ---- whom to ask */

static bool is_configured(const struct depot *d, const char *node)
{
    for (size_t i = 0; i < d->config->server_count; i++)
        if (str_equal(d->config->servers[i].node, node))
            return true;
    return false;
}

/* An address in client.yaml overrides the roster's, for example behind NAT. One that was copied from an earlier roster
 * does not. */
static bool has_moved(const struct depot *d, const struct document *roster, const char *address)
{
    for (size_t i = 0; i < d->config->server_count; i++)
        if (d->was_listed[i] && str_equal(d->config->servers[i].address, address))
            return !depot_roster_has_address(roster, address);
    return false;
}

/* A configuration server may have been replaced by one of another name since client.yaml was written. Then any member
 * of the roster may answer at its address; without an address the roster's first configuration server is asked. The
 * target's node is NULL if there is nobody to dial. */
static struct dial_target find_target(const struct depot_request *r, struct roster_node *scratch)
{
    const struct depot *d = r->depot;
    const struct client_server *at = &r->asked;
    const struct document *roster = shelf_roster(d->shelf);
    struct dial_target to = {
        .address = at->address, .source = d->config->source, .pool = d->pool, .proxy = d->config->proxy};

    to.node = roster != NULL ? roster_find(roster, bytes_str(at->node)) : NULL;
    if (to.node != NULL && has_moved(d, roster, at->address))
        to.address = "";

    if (to.node == NULL && at->address[0] != '\0') {
        *scratch = (struct roster_node){.address_count = 0};
        memcpy(scratch->name, at->node, sizeof(scratch->name));
        to.node = scratch;
        to.peer = DIAL_ANY_MEMBER;
    }

    if (to.node != NULL || roster == NULL || !is_configured(d, at->node))
        return to;

    for (size_t i = 0; to.node == NULL && i < roster->roster.count; i++)
        if ((roster->roster.nodes[i].roles & NODE_CONFIG) != 0)
            to.node = &roster->roster.nodes[i];
    return to;
}

static int ask(struct depot_request *r, struct fetch_want *wants, size_t count, struct err *err)
{
    struct depot *d = r->depot;
    struct roster_node scratch;
    struct tls_context *tls;
    TRY(depot_tls(d, &tls, err));

    struct dial_target to = find_target(r, &scratch);
    dial_pool_verify(d->loop, tls, &to);

    for (size_t i = 0; i < count; i++)
        if (wants[i].type == DOCUMENT_ROOT && wants[i].hint == NULL && !wants[i].by_hash)
            root_pages_name(d->shelf, wants[i].name);

    int rc;
    if (to.node == NULL)
        rc = err_set(err, ERR_NOT_FOUND, "it is not in the roster");
    else
        rc = fetch_start(d->loop, tls, &to, wants, count, on_fetched, r, &r->fetch, err);
    if (rc != 0)
        return err_wrap(err, rc, "documents from %s", r->asked.node);
    return 0;
}

/* ---- conditional requests */

struct hinted {
    const struct depot_request *request;
    struct fetch_want wants[FETCH_WANTS_MAX];
    size_t count;
};

static bool is_wanted(const struct depot_request *r, const struct document *doc)
{
    if (doc->type == DOCUMENT_ENVELOPE) /* the server's answer would otherwise have replaced the fetched one */
        return bytes_equal(doc->note, depot_envelope(r->depot));
    if (doc->type == DOCUMENT_ROOT && shelf_roots_are_pruned(r->depot->shelf) && !state_is_newest(r->depot->shelf, doc))
        return false; /* a server with so many roots sends no older ones */

    for (size_t i = 0; i < r->want_count; i++)
        if (r->wants[i].type == doc->type && (doc->type != DOCUMENT_POLICY || str_equal(r->wants[i].name, doc->name)))
            return true;
    return false;
}

/* A document that is not valid now is fetched again, because its refusal helps to explain a failure. */
static void add_held(void *arg, struct document *doc)
{
    struct hinted *h = arg;
    if (doc == NULL || h->count >= FETCH_WANTS_MAX - BASELINE_WANTS || !is_wanted(h->request, doc))
        return;
    uint64_t now = now_ms();
    if (doc->type != DOCUMENT_ROOT && (now < doc->issued_ms || now >= doc->expires_ms))
        return;

    h->wants[h->count] = (struct fetch_want){.hint = WANT_HELD, .by_hash = true};
    want_hints_digest(doc, h->wants[h->count++].hash);
}

static void add_others(struct depot *d, struct hinted *h)
{
    for (size_t i = 0; i < d->other_count && h->count < FETCH_WANTS_MAX - BASELINE_WANTS; i++) {
        const struct client_operation *op = d->others[i].secret;
        if (!d->others[i].is_wanted)
            continue;

        const struct document *held = find_held(d, op);
        h->wants[h->count] = (struct fetch_want){.hint = WANT_SECRET, .by_hash = held != NULL};
        if (held != NULL)
            want_hints_digest(held, h->wants[h->count].hash);
        secret_name_want(op->envelope, op->generation, h->wants[h->count++].name);
        depot_parts_add_envelope(&d->parts, op->envelope);
    }
}

/* A request is repeated for each list that its answers need, until the server withholds one. */
static bool may_ask_for_list(const struct depot_request *r)
{
    const bool was_withheld =
        !bytes_is_zero(BYTES_OF(r->list)) && shelf_find_hash(r->depot->shelf, DOCUMENT_REMOVAL, r->list) == NULL;
    return depot_teams_lacks_list(r->depot) && !was_withheld && r->want_count < FETCH_WANTS_MAX - BASELINE_WANTS;
}

/* Returns its name, or NULL. */
static const char *wanted_envelope(const struct depot_request *r)
{
    for (size_t i = r->want_count; i-- > 0;)
        if (r->wants[i].type == DOCUMENT_ENVELOPE)
            return r->wants[i].name;
    return NULL;
}

/* Only a request for an envelope gets hints. A revoked device may make some other requests, but none with hints. */
static int ask_with_hints(struct depot_request *r, struct err *err)
{
    struct depot *d = r->depot;
    struct hinted h = {.request = r, .count = r->want_count};
    memcpy(h.wants, r->wants, r->want_count * sizeof(*h.wants));

    if (may_ask_for_list(r)) {
        memcpy(r->list, d->needed_list, HASH_LEN);
        h.wants[h.count] = (struct fetch_want){.type = DOCUMENT_REMOVAL, .by_hash = true};
        memcpy(h.wants[h.count++].hash, r->list, HASH_LEN);
    }

    const char *envelope_name = wanted_envelope(r);
    if (envelope_name != NULL && h.count + 1 < FETCH_WANTS_MAX - BASELINE_WANTS) {
        const struct document *held = find_held(d, &d->expected);
        if (d->envelope.len == 0 && held != NULL)
            TRY(keep(&d->envelope, held->note, err));

        /* Ask also for the secret's record, its policies and the other secrets. */
        h.wants[h.count] = (struct fetch_want){.type = DOCUMENT_RECORD};
        (void)snprintf(h.wants[h.count++].name, 2 * ENVELOPE_ID_LEN + 1, "%.*s", 2 * ENVELOPE_ID_LEN, envelope_name);
        h.wants[h.count++] = (struct fetch_want){.hint = WANT_POLICIES};
        add_others(d, &h);

        /* Name the documents that are here already, so that the server can leave them out. */
        shelf_each(d->shelf, add_held, &h);
        add_held(&h, shelf_baseline(d->shelf, DOCUMENT_STATUS));
        add_held(&h, shelf_baseline(d->shelf, DOCUMENT_INVENTORY));
    }

    return ask(r, h.wants, h.count, err);
}

/* ---- a server that the roster here does not identify */

static void end_fetch(struct depot_request *r)
{
    struct depot *d = r->depot;
    if (r->fetch != NULL && fetch_retry_after_ms(r->fetch) > 0)
        d->again_ms = loop_now_ms(d->loop) + fetch_retry_after_ms(r->fetch);
    fetch_free(r->fetch);
    r->fetch = NULL;
}

/* The sender is not authenticated. Only roots and a roster are taken, and the shelf verifies them from the pinned
 * root. A workload keeps the connection if that roster identifies the server. */
static void on_roster(void *arg, const struct msg_documents *docs, const struct err *err)
{
    struct depot_request *r = arg;
    struct depot *d = r->depot;
    struct err failed = {0};
    if (docs != NULL) {
        take_type(d, DOCUMENT_ROOT, docs, r->asked.node);
        take_type(d, DOCUMENT_ROSTER, docs, r->asked.node);
    }

    if (docs == NULL)
        err_set(&failed, err->code, "documents from %s: %s", r->asked.node, err->text);
    else if (shelf_roster(d->shelf) == NULL)
        err_set(&failed, ERR_DOCUMENTS, "no valid roster yet: %.400s",
                d->why.code != 0 ? d->why.text : "the configuration server sent none");

    r->was_connected = fetch_was_connected(r->fetch);
    end_fetch(r);
    if (failed.code == 0 && ask_with_hints(r, &failed) == 0)
        return;

    dial_pool_verify(d->loop, NULL, &(struct dial_target){.pool = d->pool}); /* closes the connection */
    r->done(r->arg, &failed);
}

static int ask_for_roster(struct depot_request *r, struct err *err)
{
    struct depot *d = r->depot;
    struct fetch_want wants[] = {{.type = DOCUMENT_ROOT}, {.type = DOCUMENT_ROSTER}};
    const struct tls_settings settings = {.any_server = true, .leaf_der = buf_view(&d->leaf), .leaf_key = d->leaf_key};
    struct tls_context *tls = NULL;
    struct roster_node scratch;
    struct dial_target to = find_target(r, &scratch);

    to.peer = DIAL_ANYBODY;
    r->has_asked_for_roster = true;
    root_pages_name(d->shelf, wants[0].name);

    int rc;
    if (to.node == NULL)
        rc = err_set(err, ERR_NOT_FOUND, "it is not in the roster");
    else
        rc = tls_context_new(&settings, &tls, err);
    if (rc == 0)
        rc = fetch_start(d->loop, tls, &to, wants, COUNT_OF(wants), on_roster, r, &r->fetch, err);
    tls_context_unref(tls);
    if (rc != 0)
        return err_wrap(err, rc, "documents from %s", r->asked.node);
    return 0;
}

bool depot_has_old_roster(const struct depot *d)
{
    const struct document *roster = shelf_roster(d->shelf), *status = shelf_status(d->shelf);
    if (roster == NULL || lifetime_of(roster) != LIFETIME_ENDLESS)
        return roster != NULL && roster->expires_ms <= now_ms();
    return status == NULL || status->expires_ms <= now_ms();
}

/* Is an outdated roster the likely reason that the server's certificate was refused? A valid roster is trusted about
 * every node except the configuration servers, which are the source of newer rosters. Without any, every node is. */
static bool may_be_outdated(const struct depot_request *r)
{
    const struct depot *d = r->depot;
    if (r->has_asked_for_roster || r->asks_for_parts || !fetch_met_stranger(r->fetch))
        return false;

    const bool is_source = d->config->server_count == 0 || is_configured(d, r->asked.node);
    return is_source || depot_has_old_roster(d);
}

/* ---- requests and responses */

static void take_response(struct depot_request *r, const struct msg_documents *docs)
{
    struct depot *d = r->depot;
    uint64_t accepted_count = d->accepted_count;

    /* These decide whose signatures count, and then which envelope is current. */
    take_type(d, DOCUMENT_ROOT, docs, r->asked.node);
    take_type(d, DOCUMENT_REMOVAL, docs, r->asked.node);
    depot_teams_review(d);
    take_type(d, DOCUMENT_RECORD, docs, r->asked.node);

    for (enum document_type type = DOCUMENT_ROSTER; type != DOCUMENT_RECORD; type = document_type_next(type))
        take_type(d, type, docs, r->asked.node);
    if (!r->asks_for_parts && wanted_envelope(r) != NULL)
        take_others(d, docs, r->asked.node);

    r->has_news = r->has_news || d->accepted_count > accepted_count;
}

/* Takes the parts of a response, and lists those to ask for next. */
static size_t take_parts(struct depot_request *r, const struct msg_documents *docs, struct fetch_want *ret)
{
    struct depot *d = r->depot;
    if (r->asks_for_parts) {
        if (!depot_parts_take(d->shelf, docs))
            return 0;
        if (d->keeps)
            (void)!depot_parts_save(d->shelf, d->config->state, now_ms(), NULL); /* on failure they are fetched again */
    }
    return depot_parts_wants(&d->parts, d->shelf, ret);
}

/* The server that sent a document also has its parts. It is asked again as long as its responses bring new ones. */
static void on_fetched(void *arg, const struct msg_documents *docs, const struct err *err)
{
    struct depot_request *r = arg;
    struct err failed = {0};
    if (docs == NULL && may_be_outdated(r)) {
        end_fetch(r);
        if (ask_for_roster(r, &failed) != 0)
            r->done(r->arg, &failed);
        return;
    }

    struct fetch_want wants[FETCH_WANTS_MAX];
    size_t count = 0;
    if (docs != NULL) {
        take_response(r, docs);
        count = take_parts(r, docs, wants);
    } else {
        err_set(&failed, err->code, "documents from %s: %s", r->asked.node, err->text);
    }
    r->was_connected = fetch_was_connected(r->fetch);
    end_fetch(r);

    r->asks_for_parts = count > 0 && ask(r, wants, count, &failed) == 0;
    if (r->asks_for_parts)
        return;

    const bool repeats = failed.code == 0 && may_ask_for_list(r);
    if (!repeats || ask_with_hints(r, &failed) != 0)
        r->done(r->arg, failed.code != 0 ? &failed : NULL);
}

static int start(struct depot *d, struct depot_request *r, const struct fetch_want *wants, size_t count,
                 const struct client_server *at, depot_done done, void *arg, struct err *err)
{
    uint8_t id[ENVELOPE_ID_LEN];
    if (r->fetch != NULL)
        return err_set(err, ERR_BUSY, "another fetch is running");
    if (count == 0 || count > FETCH_WANTS_MAX)
        return err_set(err, ERR_TOO_LONG, "%zu documents wanted at once", count);

    for (size_t i = 0; i < count; i++) /* a generation may follow the id */
        if (wants[i].type == DOCUMENT_ENVELOPE && hex_decode(BYTES(wants[i].name, 2 * sizeof(id)), id, sizeof(id)) == 0)
            depot_parts_add_envelope(&d->parts, id);

    r->depot = d;
    r->asked = *at;
    memcpy(r->wants, wants, count * sizeof(*wants));
    r->want_count = count;
    r->asks_for_parts = r->has_asked_for_roster = r->has_news = false;
    memset(r->list, 0, HASH_LEN);
    r->done = done;
    r->arg = arg;

    bool has_roster = shelf_roster(d->shelf) != NULL;
    if (!has_roster && at->address[0] != '\0')
        return ask_for_roster(r, err);
    return ask_with_hints(r, err);
}

static void cancel(struct depot_request *r)
{
    fetch_free(r->fetch);
    r->fetch = NULL;
}

int depot_fetch(struct depot *d, const struct fetch_want *wants, size_t count, const struct client_server *at,
                depot_done done, void *arg, struct err *err)
{
    return start(d, &d->request, wants, count, at, done, arg, err);
}

void depot_cancel(struct depot *d)
{
    cancel(&d->request);
}

bool depot_was_connected(const struct depot *d)
{
    return d->request.was_connected;
}

int depot_fetch_beside(struct depot *d, const struct fetch_want *wants, size_t count, const struct client_server *at,
                       depot_done done, void *arg, struct err *err)
{
    return start(d, &d->beside, wants, count, at, done, arg, err);
}

void depot_cancel_beside(struct depot *d)
{
    cancel(&d->beside);
}

uint64_t depot_patience_beside_ms(const struct depot *d)
{
    return fetch_patience_ms(d->beside.fetch);
}

bool depot_has_news_beside(const struct depot *d)
{
    return d->beside.has_news;
}

struct wait {
    bool busy;
    struct err err;
};

static void on_waited(void *arg, const struct err *err)
{
    struct wait *w = arg;
    w->busy = false;
    if (err != NULL)
        w->err = *err;
}

int depot_fetch_now(struct depot *d, const struct fetch_want *wants, size_t count, const struct client_server *at,
                    uint64_t until_ms, uint64_t latest_ms, struct err *err)
{
    struct wait w = {.busy = true};
    if (loop_is_cancelled(d->loop))
        return err_set(err, ERR_CANCELLED, "documents from %s: the request was cancelled", at->node);

    TRY(depot_fetch(d, wants, count, at, on_waited, &w, err));
    for (uint64_t end_ms = until_ms; !loop_run_while(d->loop, &w.busy, end_ms);) {
        const struct dial *dial = fetch_dial(d->request.fetch);
        end_ms = min_u64(until_ms + dial_lookup_ms(dial), latest_ms);
        if (!loop_is_cancelled(d->loop) && loop_now_ms(d->loop) < end_ms)
            continue;

        const char *why = dial_is_resolving(dial) ? DIAL_RESOLVING_TEXT : "no answer in time";
        depot_cancel(d);
        return err_set(err, loop_is_cancelled(d->loop) ? ERR_CANCELLED : ERR_DEADLINE, "documents from %s: %s",
                       at->node, why);
    }

    if (w.err.code != 0 && err != NULL)
        *err = w.err;
    return w.err.code;
}
