/* gather: asks the configuration servers, and then some nodes, until a walk has all its documents. */
#include "orchestrator/documents/gather.h"
#include "common/admission/holders.h"
#include "common/admission/rules.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/rng.h"
#include "common/documents/expiry.h"
#include "common/documents/payload_holders.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/base/retry.h"
#include "orchestrator/documents/chain_selection.h"
#include "orchestrator/documents/secret_version.h"
#include <assert.h>
#include <stdio.h>
#include <string.h>

#define NODES_ASKED_MAX 3
#define ASK_PART 4          /* each server may use at most 1/ASK_PART of the remaining time */
#define NO_NETWORK_MS 250   /* pause before checking again whether the network is up */
#define NO_NETWORK_PART 10  /* it grows to the time that was spent, divided by this */
#define FETCH_ERROR_MAX 400 /* characters */

/* ---- documents */

struct wants {
    struct fetch_want at[GATHER_WANTS_MAX];
    size_t count;
};

/* Adds a document to the request, unless it is already there. */
static void want(struct wants *all, enum document_type type, const char *name, const uint8_t *hash)
{
    struct fetch_want w = {.type = type, .by_hash = hash != NULL};
    WORDS_COPY(w.name, name);
    if (hash != NULL)
        memcpy(w.hash, hash, HASH_LEN);

    for (const struct fetch_want *o = all->at; o < all->at + all->count; o++)
        if (o->type == type && o->by_hash == w.by_hash && str_equal(o->name, w.name) && hash_equal(o->hash, w.hash))
            return;

    assert(all->count < GATHER_WANTS_MAX);
    all->at[all->count++] = w;
}

/* Returns the status's entry for this policy, or NULL. */
static const struct status_entry *named_policy(const struct shelf *shelf, const char *name)
{
    const struct document *status = shelf_status(shelf);
    if (status == NULL)
        return NULL;

    for (size_t i = 0; i < status->status.document_count; i++)
        if (status->status.documents[i].type == DOCUMENT_POLICY && str_equal(status->status.documents[i].name, name))
            return &status->status.documents[i];
    return NULL;
}

/* True if the policy version that the status names is available, or if the status names none, so that fetching
 * cannot help. */
static bool has_policy(const struct shelf *shelf, const struct document *envelope)
{
    const char *name = envelope->envelope.policy_name;
    return named_policy(shelf, name) == NULL || shelf_policy_in_force(shelf, bytes_str(name)) != NULL;
}

/* Requests the policies that the envelope and the operation's chain claim to depend on. */
static void want_policies(const struct gather_request *s, const char *operation, const struct envelope *e,
                          struct wants *w)
{
    const struct status_entry *named = named_policy(depot_shelf(s->depot), e->policy_name);
    want(w, DOCUMENT_POLICY, e->policy_name, NULL);
    want(w, DOCUMENT_POLICY, e->policy_name, e->policy_hash);
    if (named != NULL) /* the newest may not be active yet */
        want(w, DOCUMENT_POLICY, named->name, named->hash);

    struct bytes chain_text = depot_chain(s->depot, operation);
    CLEANUP_POINTER(document_unref) struct document *chain = NULL;
    if (chain_text.len > 0 && document_parse(chain_text, "chain", &chain, NULL) == 0 && chain->type == DOCUMENT_CHAIN)
        want(w, DOCUMENT_POLICY, e->policy_name, chain->chain.policy_hash);
}

/* Returns the fetched envelope, or NULL. It is unverified unless the shelf already has it. */
static struct document *fetched_envelope(const struct gather_request *s, const struct client_operation *op)
{
    struct document *d = secret_version_find(s->depot, op);
    struct bytes text;
    if (d != NULL && bytes_equal(d->note, depot_envelope(s->depot)))
        return document_ref(d);

    if (note_text(depot_envelope(s->depot), &text, NULL) != 0 || document_parse(text, "envelope", &d, NULL) != 0)
        return NULL;
    if (d->type == DOCUMENT_ENVELOPE)
        return d;
    document_unref(d);
    return NULL;
}

static void want_all(const struct gather_request *s, const struct client_operation *op, const char *envelope_hex,
                     struct wants *w)
{
    const struct document *held = secret_version_find(s->depot, op);
    want(w, DOCUMENT_ROOT, "", NULL);
    want(w, DOCUMENT_ROSTER, "", NULL);
    w->at[w->count++] = depot_inventory_want(s->depot);
    want(w, DOCUMENT_STATUS, "", NULL);
    want(w, DOCUMENT_ENVELOPE, envelope_hex, NULL);

    if (!op->is_derived)
        want(w, DOCUMENT_CHAIN, op->name, NULL);
    if (held != NULL)
        want_policies(s, op->name, &held->envelope, w);
}

size_t gather_wants(const struct gather_request *s, struct fetch_want ret[GATHER_WANTS_MAX])
{
    struct wants w = {.count = 0};
    name_text hex;
    secret_name_want(s->wanted->envelope, s->wanted->generation, hex);
    want_all(s, s->wanted, hex, &w);
    memcpy(ret, w.at, w.count * sizeof(*ret));
    return w.count;
}

uint64_t gather_server_until_ms(const struct gather_request *s)
{
    uint64_t now = loop_now_ms(s->loop);
    return now + (s->until_ms > now ? s->until_ms - now : 0) / ASK_PART;
}

/* A server sends an envelope together with its policies. */
static bool has_received(const struct gather_request *s, const struct fetch_want *policies, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (policies[i].by_hash && shelf_find_hash(depot_shelf(s->depot), DOCUMENT_POLICY, policies[i].hash) == NULL)
            return false;
    return true;
}

/* Sends one request that includes the policies of the local envelope. A second follows only if the response names
 * others and does not have them. */
static int fetch_all(const struct gather_request *s, const struct client_operation *op, const char *envelope_hex,
                     const struct client_server *at, struct err *err)
{
    struct wants w = {.count = 0};
    want_all(s, op, envelope_hex, &w);
    TRY(depot_fetch_now(s->depot, w.at, w.count, at, gather_server_until_ms(s), s->until_ms, err));

    struct document *envelope = fetched_envelope(s, op);
    if (envelope != NULL && !has_policy(depot_shelf(s->depot), envelope))
        w.count = 0; /* the policy may have arrived before the status that admits it: request all again */
    size_t asked = w.count;
    if (envelope != NULL)
        want_policies(s, op->name, &envelope->envelope, &w);
    document_unref(envelope);

    if (w.count > asked && !has_received(s, w.at + asked, w.count - asked))
        TRY(depot_fetch_now(s->depot, w.at + asked, w.count - asked, at, gather_server_until_ms(s), s->until_ms, err));

    if (depot_envelope(s->depot).len == 0)
        return 0;
    return depot_offer(s->depot, depot_envelope(s->depot), "the fetched envelope", err);
}

/* If too few of its members are left, another server may have the records of their repair. */
static bool may_lack_repairs(const struct shelf *shelf, const struct document *envelope)
{
    const struct document *policy = shelf_policy_in_force(shelf, bytes_str(envelope->envelope.policy_name));
    return policy != NULL && policy->policy.repair.is_allowed &&
           !holders_suffice(envelope, shelf_roster(shelf), shelf_status(shelf));
}

/* Are all documents for a walk available? The nodes will report it if one is outdated. */
static bool has_enough(const struct gather_request *s, const struct client_operation *op)
{
    const struct shelf *shelf = depot_shelf(s->depot);
    const struct document *envelope = secret_version_find(s->depot, op);
    if (op->is_derived && envelope != NULL &&
        revoked_is_withdrawn(shelf_status(shelf), op->owner.public, op->envelope, envelope->version))
        return false; /* another server may have its successor */

    return shelf_fresh(shelf, now_ms(), NULL) == 0 && envelope != NULL && has_policy(shelf, envelope) &&
           depot_require_parts(s->depot, op->envelope, NULL) == 0 && !may_lack_repairs(shelf, envelope);
}

/* Does the status forbid every walk? A server may withhold the status that lifts that. Call it only if has_enough. */
static bool is_stopped(const struct gather_request *s, const struct client_operation *op)
{
    const struct shelf *shelf = depot_shelf(s->depot);
    const struct document *envelope = secret_version_find(s->depot, op);
    const struct document *status = shelf_status(shelf);
    return rules_not_halted(status, envelope->envelope.policy_name, NULL) != 0 ||
           !holders_suffice(envelope, shelf_roster(shelf), status);
}

struct answers { /* the results of one round of requests */
    unsigned asked, failed, unreachable, busy;
    bool is_confirmed;
    bool was_busy; /* in this round or an earlier one */
    struct err fetch_error;
};

/* The message names a server once, although it may be asked again as a node of the roster. */
static bool is_named(const char *text, const char *who)
{
    for (const char *at = strstr(text, who); at != NULL && *at != '\0'; at = strstr(at + 1, who))
        if (at > text && at[-1] == ' ' && strchr(":;", at[strlen(who)]) != NULL)
            return true;
    return false;
}

/* A wrong clock or a revocation explains all other failures, so it replaces their message. One node's clock does not
 * explain a revocation. */
static void count_answer(struct answers *a, const char *who, int rc, const struct err *why)
{
    a->asked++;
    if (rc == 0)
        return;

    a->failed++;
    a->busy += rc == ERR_BUSY;
    a->unreachable += rc == ERR_UNAVAILABLE;

    if (a->fetch_error.code == ERR_REVOKED)
        return;

    size_t used = strlen(a->fetch_error.text);
    bool explains = rc == ERR_REVOKED || rc == ERR_CLOCK;
    if (a->fetch_error.code != 0 && !explains && used < FETCH_ERROR_MAX && !is_named(a->fetch_error.text, who))
        snprintf(a->fetch_error.text + used, FETCH_ERROR_MAX - used, "; nor %s", who);
    else if (a->fetch_error.code == 0 || (explains && a->fetch_error.code != rc))
        err_set(&a->fetch_error, rc, "%.*s", FETCH_ERROR_MAX, why->text);

    /* A busy server is worth waiting for, also if another one is down. */
    if (rc == ERR_BUSY && err_exit(a->fetch_error.code) == EXIT_UNAVAILABLE)
        a->fetch_error.code = ERR_BUSY;
}

static void ask(const struct gather_request *s, const struct client_operation *op, const char *envelope_hex,
                const struct client_server *at, struct answers *a)
{
    struct err why = {0};
    int rc = fetch_all(s, op, envelope_hex, at, &why);

    /* A node without room for a guest closes after the handshake. */
    if (rc == ERR_CLOSED && depot_was_connected(s->depot) && depot_is_guest(s->depot))
        rc = ERR_BUSY;
    count_answer(a, at->node, rc, &why);
}

static void ask_node(const struct gather_request *s, const struct client_operation *op, const char *envelope_hex,
                     const struct roster_node *node, struct answers *a)
{
    struct client_server at = {.address = ""};
    memcpy(at.node, node->name, sizeof(at.node));
    ask(s, op, envelope_hex, &at, a);
}

static bool has_answer(const struct answers *a)
{
    return a->asked > a->failed;
}

/* A configuration server that answers may be outdated or lack a document. Then the next one is asked, and finally
 * some nodes. The documents are signed, so their source does not matter. */
static struct answers ask_round(const struct gather_request *s, const struct client_operation *op,
                                const char *envelope_hex)
{
    const struct client_config *c = s->config;
    const size_t first = s->asks_any_server ? (uint16_t)s->spread : 0;
    struct answers a = {0};
    for (size_t i = 0; i < c->server_count && !(has_answer(&a) && has_enough(s, op)); i++)
        ask(s, op, envelope_hex, &c->servers[(first + i) % c->server_count], &a);
    a.is_confirmed = has_answer(&a);

    struct document *roster = shelf_roster(depot_shelf(s->depot));
    if (roster == NULL)
        return a;
    const struct roster *r = &document_ref(roster)->roster; /* an answer may replace it on the shelf */

    unsigned nodes = 0;
    for (size_t i = 0; i < r->count && nodes < NODES_ASKED_MAX; i++) {
        if (has_enough(s, op) && !is_stopped(s, op) && (!s->needs_answer || has_answer(&a)))
            break;
        if ((r->nodes[i].roles & NODE_HSM) == 0)
            continue;
        nodes++;
        ask_node(s, op, envelope_hex, &r->nodes[i], &a);
    }

    /* If those have all moved, the roster's own configuration servers may know where to. */
    if (c->server_count == 0)
        for (size_t i = 0; i < r->count; i++)
            if (a.asked > 0 && !has_answer(&a) && (r->nodes[i].roles & NODE_HSM) == 0)
                ask_node(s, op, envelope_hex, &r->nodes[i], &a);

    document_unref(roster);
    return a;
}

/* Waits after a Busy. Returns false if there is no time for another round. */
static bool back_off(const struct gather_request *s, uint64_t began_ms)
{
    const struct rng rng = rng_system();
    uint64_t now = loop_now_ms(s->loop), chance = 0;
    (void)rng.fill(rng.arg, (uint8_t *)&chance, sizeof(chance));
    uint64_t pause_ms = retry_pause_ms(now - began_ms, depot_retry_after_ms(s->depot), chance);

    if (now + pause_ms >= s->until_ms)
        return false;
    loop_pause(s->loop, (unsigned)pause_ms);
    return true;
}

static uint64_t roster_version(const struct gather_request *s)
{
    const struct document *roster = shelf_roster(depot_shelf(s->depot));
    return roster != NULL ? roster->version : 0;
}

/* At boot, the network may come up after this process, and many hosts may ask at once. */
static struct answers fetch(const struct gather_request *s, const struct client_operation *op, const char *envelope_hex)
{
    bool was_busy = false;
    for (uint64_t began_ms = loop_now_ms(s->loop);;) {
        const uint64_t old_version = depot_has_old_roster(s->depot) ? roster_version(s) : UINT64_MAX;
        struct answers a = ask_round(s, op, envelope_hex);
        if (roster_version(s) > old_version && !has_enough(s, op))
            a = ask_round(s, op, envelope_hex); /* the new roster may name other nodes to ask */

        was_busy |= a.busy > 0;
        a.was_busy = was_busy;
        if (a.busy > 0 && !has_enough(s, op) && back_off(s, began_ms))
            continue;

        bool has_no_network = a.asked > 0 && a.unreachable == a.asked;
        if (!has_no_network || has_enough(s, op) || loop_now_ms(s->loop) >= s->until_ms)
            return a;

        char text[ERR_TEXT_MAX];
        snprintf(text, sizeof(text), "no network yet: waiting for it until the deadline (%.*s)", FETCH_ERROR_MAX,
                 a.fetch_error.text);
        notices_add(s->notices,
                    &(struct enf_notice){.severity = ENF_NOTE, .what = "waiting", .name = "network", .text = text});
        const uint64_t now = loop_now_ms(s->loop), left_ms = s->until_ms - min_u64(now, s->until_ms);
        loop_pause(s->loop, (unsigned)max_u64(NO_NETWORK_MS, min_u64((now - began_ms) / NO_NETWORK_PART, left_ms / 2)));
    }
}

/* Accepts only the expected id, owner and operation, so that a server cannot substitute another secret. */
static int find_envelope(const struct gather_request *s, const struct client_operation *op, const char *hex,
                         struct document **ret, struct err *err)
{
    const struct shelf *shelf = depot_shelf(s->depot);
    struct document *d = secret_version_find(s->depot, op);
    const struct err *skipped = depot_passed_over(s->depot);
    bool has_record = shelf_find_record(shelf, op->owner.public, op->envelope) != NULL;
    if (op->is_derived || op->generation > 0 || (d == NULL && has_record)) {
        TRY(depot_require_parts(s->depot, op->envelope, err));
        TRY(secret_version_select(s->depot, op, &d, err));
    }

    if (d == NULL && shelf_find(shelf, DOCUMENT_ENVELOPE, bytes_str(hex)) != NULL)
        return err_set(err, ERR_SIGNATURE, "envelope %s is not signed by the owner that is expected for '%s' (%s)", hex,
                       op->name, op->owner.name);
    if (d == NULL && skipped->code == 0 && depot_is_guest(s->depot))
        return err_set(err, ERR_DOCUMENTS,
                       "envelope %s is missing; without `device` in client.yaml, servers supply it only if its policy "
                       "admits guests",
                       hex);
    if (d == NULL)
        return err_set(err, ERR_DOCUMENTS, "envelope %s is missing%s%s", hex,
                       skipped->code != 0 ? "; a local file was skipped: " : "", skipped->text);

    if (!op->is_derived && !str_equal(d->envelope.operation, op->name))
        return err_set(err, ERR_CHAIN, "envelope %s is for operation '%s', not '%s'", hex, d->envelope.operation,
                       op->name);

    shelf_drop_superseded(depot_shelf(s->depot), d);
    *ret = d;
    return 0;
}

/* Approvers sign the device's name, which only the inventory has. */
static bool needs_approvals(const struct gather_request *s, const struct client_operation *op)
{
    const struct shelf *shelf = depot_shelf(s->depot);
    const struct document *envelope = secret_version_find(s->depot, op);
    const struct document *policy =
        envelope != NULL ? shelf_policy_in_force(shelf, bytes_str(envelope->envelope.policy_name)) : NULL;
    return policy != NULL && policy->policy.approver_set_count > 0;
}

/* ---- documents and chain */

static bool is_missing_document(int rc)
{
    return rc == ERR_STATUS || rc == ERR_DOCUMENTS || rc == ERR_EXPIRED || rc == ERR_STALE;
}

static bool is_cut_off(const struct answers *a)
{
    const int code = a->fetch_error.code;
    return !has_answer(a) && (code == ERR_UNAVAILABLE || code == ERR_CLOSED || code == ERR_DEADLINE);
}

static bool has_expired(const struct gather_request *s, int rc)
{
    const struct document *status = shelf_last_status(depot_shelf(s->depot));
    return rc == ERR_EXPIRED || (rc == ERR_STATUS && status != NULL && status->expires_ms <= now_ms());
}

/* The shelf's error says what is missing. This adds why: a failed request, a refused document or a wrong clock. */
static int explain(const struct gather_request *s, const struct answers *a, int rc, struct err *err)
{
    const struct err *refused = depot_refusal(s->depot);
    if (is_missing_document(rc)) {
        TRY(depot_clock(s->depot, now_ms(), err));
        if (a->fetch_error.code == ERR_CLOCK)
            return err_set(err, ERR_CLOCK, "%s", a->fetch_error.text);
        if (is_cut_off(a) && has_expired(s, rc)) /* the shelf advises new documents, which the nodes may have */
            return err_set(err, a->fetch_error.code,
                           "%s; and this machine's copy of the documents has expired. Check that the nodes run, and "
                           "that this machine can reach them",
                           a->fetch_error.text);
        if (a->asked > 0 && !has_answer(a))
            rc = a->fetch_error.code;
    }

    const struct err *why = a->fetch_error.code != 0 ? &a->fetch_error : refused;
    if (why->code == 0)
        return rc;
    return err_wrap(err, rc, "%s; with the local documents", why->text);
}

/* An expired policy is refused when it arrives, and would otherwise be reported as missing. */
static int check_policy_expiry(const struct gather_request *s, const struct client_operation *op, struct err *err)
{
    const struct shelf *shelf = depot_shelf(s->depot);
    if (depot_refusal(s->depot)->code != ERR_EXPIRED || shelf_fresh(shelf, now_ms(), NULL) != 0)
        return 0;

    CLEANUP_POINTER(document_unref) struct document *envelope = fetched_envelope(s, op);
    if (envelope != NULL && !has_policy(shelf, envelope))
        return err_set(
            err, ERR_DOCUMENTS,
            "policy %s has expired; ask its owner to extend it with `enfilade plan --renew`, or to change its end date",
            envelope->envelope.policy_name);
    return 0;
}

/* A script may act on the answer that a secret does not exist, so most of the servers must have given it. */
static int confirm_absence(const struct answers *a, struct gather_result *ret, struct err *err)
{
    ret->is_absent = a->failed == 0 || 2 * a->failed < a->asked;
    if (ret->is_absent)
        return ERR_NOT_FOUND;
    return err_set(err, a->fetch_error.code, "cannot find out whether the secret exists: %s", a->fetch_error.text);
}

/* Tells the depot which secret the next fetches are for, and returns the name under which servers know it. */
static void begin_secret(const struct gather_request *s, const struct client_operation *op, name_text ret_hex)
{
    secret_name_want(op->envelope, op->generation, ret_hex);
    depot_expect(s->depot, op);
    depot_refusal_forget(s->depot);
}

int gather_documents(const struct gather_request *s, const char *operation, const char *chain_path,
                     struct gather_result *ret, struct err *err)
{
    const struct client_operation *op = s->wanted != NULL ? s->wanted : config_operation(s->config, operation);
    if (op == NULL)
        return err_set(err, ERR_NOT_FOUND, "the configuration has no operation '%s'", operation);

    name_text hex;
    begin_secret(s, op, hex);

    struct answers answers = fetch(s, op, hex); /* the local documents may be enough */
    ret->was_busy = answers.was_busy;
    if (needs_approvals(s, op) && depot_need_inventory(s->depot) && !has_enough(s, op))
        answers = fetch(s, op, hex);
    ret->was_busy |= answers.was_busy;

    if (answers.is_confirmed && !op->is_derived && shelf_last_status(depot_shelf(s->depot)) != NULL)
        (void)depot_remember_chain(s->depot, op->name);

    struct document *envelope = NULL;
    int rc = shelf_fresh(depot_shelf(s->depot), now_ms(), err);
    if (rc == 0)
        rc = find_envelope(s, op, hex, &envelope, err);
    if (rc == ERR_NOT_FOUND)
        return confirm_absence(&answers, ret, err);

    if (rc == 0)
        rc = depot_require_parts(s->depot, op->envelope, err);
    if (rc == 0)
        rc = chain_selection_make(s, op->is_derived ? envelope->envelope.operation : operation, chain_path, envelope,
                                  ret, err);

    if (is_missing_document(rc) && answers.fetch_error.code == ERR_DOCUMENTS)
        TRY(check_policy_expiry(s, op, err));
    if (rc != 0)
        return explain(s, &answers, rc, err);

    ret->fetch_error = answers.fetch_error;
    ret->is_confirmed = answers.is_confirmed;
    return 0;
}

struct document *gather_other(const struct gather_request *s, const struct client_operation *op)
{
    struct document *envelope = NULL;
    name_text hex;
    secret_name_want(op->envelope, op->generation, hex);
    if (!has_enough(s, op) || find_envelope(s, op, hex, &envelope, &(struct err){0}) != 0)
        return NULL;
    return envelope;
}

/* ---- only the version */

/* A server that is cut off from the other nodes still answers, so some nodes are asked as well, others each time. */
static void ask_some_nodes(const struct gather_request *s, const char *envelope_hex, struct answers *a)
{
    struct document *roster = shelf_roster(depot_shelf(s->depot));
    if (roster == NULL)
        return;

    const struct roster *r = &document_ref(roster)->roster;
    for (size_t i = 0; i < r->count && i < NODES_ASKED_MAX; i++)
        ask_node(s, s->wanted, envelope_hex, &r->nodes[(s->spread % r->count + i) % r->count], a);
    document_unref(roster);
}

int gather_version(const struct gather_request *s, struct document **ret, struct err *err)
{
    const struct client_operation *op = s->wanted;
    name_text hex;
    begin_secret(s, op, hex);

    struct answers answers = ask_round(s, op, hex);
    if (shelf_last_status(depot_shelf(s->depot)) != NULL)
        ask_some_nodes(s, hex, &answers);
    if (answers.failed > 0 && answers.failed == answers.asked)
        return err_set(err, ERR_UNAVAILABLE, "%s", answers.fetch_error.text);

    TRY(shelf_fresh(depot_shelf(s->depot), now_ms(), err));
    return find_envelope(s, op, hex, ret, err);
}

/* ---- without waiting for a server */

/* Approvers must not be asked, and a large payload not be downloaded, for a version that may be outdated. An envelope
 * that expires soon may have been renewed, and the walk would then end with a false warning. */
static bool may_start_at_once(const struct gather_request *s)
{
    if (s->config->server_count == 0 || shelf_last_status(depot_shelf(s->depot)) == NULL || !has_enough(s, s->wanted))
        return false;

    const struct document *d = secret_version_find(s->depot, s->wanted);
    const bool expires_soon = expiry_step(d->issued_ms, d->expires_ms, now_ms()) != EXPIRY_FAR;
    return !needs_approvals(s, s->wanted) && !payload_is_on_nodes(&d->envelope) && !expires_soon;
}

/* The server has probably replaced a chain that has expired. */
static bool recall_chain(const struct gather_request *s, const char *operation)
{
    if (!depot_recall_chain(s->depot, operation))
        return false;

    struct bytes text = depot_chain(s->depot, operation);
    CLEANUP_POINTER(document_unref) struct document *chain = NULL;
    return text.len == 0 || (document_parse(text, "chain", &chain, NULL) == 0 && chain->expires_ms > now_ms());
}

bool gather_stored(const struct gather_request *s, const char *chain_path, struct gather_result *ret)
{
    const struct client_operation *op = s->wanted;
    size_t explained_len = s->explanation != NULL ? s->explanation->len : 0;
    name_text hex;

    begin_secret(s, op, hex);

    if (!may_start_at_once(s))
        return false;

    struct document *envelope = NULL;
    struct err ignored = {0};
    if ((op->is_derived || recall_chain(s, op->name)) && find_envelope(s, op, hex, &envelope, &ignored) == 0 &&
        chain_selection_make(s, envelope->envelope.operation, chain_path, envelope, ret, &ignored) == 0)
        return true;

    /* The stored documents give no chain. Undo the attempt, so that the caller can ask a server. */
    depot_forget_chain(s->depot);
    gather_result_done(ret);
    if (s->explanation != NULL)
        s->explanation->len = explained_len;
    return false;
}

/* ---- after a walk */

bool gather_admits(const struct gather_request *s, const struct gather_result *p)
{
    const struct shelf *shelf = depot_shelf(s->depot);
    const struct document *effective = shelf_find_hash(shelf, DOCUMENT_ENVELOPE, p->envelope->hash);
    const struct chain_world now = {.policy = p->policy,
                                    .envelope = effective != NULL ? effective : p->envelope,
                                    .roster = shelf_roster(shelf),
                                    .status = shelf_status(shelf)};
    if (now.roster == NULL || now.status == NULL) /* a new root has replaced their signers */
        return false;
    return chain_check(&now, p->chain, now_ms(), NULL) == 0;
}

bool gather_has_other_repairs(const struct gather_request *s, const struct gather_result *p)
{
    const struct document *d = shelf_find_hash(depot_shelf(s->depot), DOCUMENT_ENVELOPE, p->envelope->hash);
    return d != NULL && !hash_equal(d->envelope.repairs.digest, p->envelope->envelope.repairs.digest);
}

static bool is_outdated(const struct gather_request *s, const struct gather_result *p)
{
    const struct document *d = secret_version_find(s->depot, s->wanted);
    return d == NULL || !hash_equal(d->hash, p->envelope->hash) || gather_has_other_repairs(s, p) ||
           !gather_admits(s, p);
}

bool gather_has_newer(const struct gather_request *s, const struct gather_result *p, const char *const *nodes,
                      size_t count)
{
    name_text hex;
    secret_name_want(s->wanted->envelope, s->wanted->generation, hex);

    for (size_t i = 0; i < count && i < NODES_ASKED_MAX && !is_outdated(s, p); i++) {
        struct client_server node = {.address = ""};
        WORDS_COPY(node.node, nodes[i]);
        (void)fetch_all(s, s->wanted, hex, &node, &(struct err){0});
    }
    return is_outdated(s, p);
}

void gather_result_done(struct gather_result *p)
{
    document_unref(p->chain);
    document_unref(p->policy);
    document_unref(p->envelope);
    *p = (struct gather_result){0};
}
