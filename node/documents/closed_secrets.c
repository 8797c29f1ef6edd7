/* closed_secrets: checks each new envelope, and all of them again when other documents change and every ten minutes. */
#include "node/documents/closed_secrets.h"
#include "common/admission/impact.h"
#include "common/admission/readers.h"
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/documents/policy_owners.h"
#include "common/documents/shelf_records.h"
#include "common/documents/shelf_revision.h"
#include "common/documents/shelf_team.h"
#include "common/factors/own_secrets.h"
#include "node/documents/closures.h"
#include <stdio.h>
#include <string.h>

#define PER_TICK 32u      /* envelopes: a few milliseconds */
#define LOGGED_MAX 8u     /* in one scan */
#define RESCAN_MS 600000u /* because envelopes expire even when no document changes */

struct portion {
    struct closed_secrets_scan *scan;
    const struct shelf *shelf;
    struct impact_state state;
    struct closure_list closures;
    struct readers_search readers;
    uint64_t now_ms;
    size_t checked_count, closed_count;
    bool is_incomplete;
};

static bool has_own_secrets(const struct policy *p)
{
    for (size_t i = 0; i < p->stage_count; i++)
        if (own_secrets_in(&p->stages[i].factors) != NULL)
            return true;
    return false;
}

/* A secret that awaits its first workload is no outage. */
static int check_opens(struct portion *p, const struct document *policy, const struct document *d, struct err *err)
{
    TRY(impact_opens(&p->state, policy, d, err));
    TRY(shelf_team_check_release(p->shelf, policy, d, err));

    const struct msg_closure *c = closure_of_envelope(p->closures, &d->envelope);
    if (c != NULL && c->awaits_enrolment == 0)
        return err_set(err, ERR_POLICY, "%.*s", PRINTF_BYTES(c->cause));

    /* The closures have searched the inventory, and only `own_secrets` makes its readers depend on the secret. */
    const struct admission_question q = {&policy->policy, &d->envelope, .root = shelf_root(p->shelf),
                                         .status = p->state.status};
    CLEANUP(readers_search_done) struct readers_search without_inventory = {};
    const int rc = readers_check(&q, has_own_secrets(q.policy) ? &p->readers : &without_inventory, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Returns true if the envelope is current, has not expired, and its policy is not halted. */
static bool is_in_use(const struct portion *p, const struct document *d)
{
    return d->expires_ms > p->now_ms && shelf_is_current(p->shelf, d) &&
           !status_halts(p->state.status, BYTES_NONE, bytes_str(d->envelope.policy_name));
}

/* Returns true if the envelope is a published secret that cannot be opened. */
static bool check_envelope(struct portion *p, const struct document *d)
{
    const struct envelope *e = &d->envelope;
    const struct document *policy = shelf_policy_in_force(p->shelf, bytes_str(e->policy_name));
    if (policy == NULL || !is_in_use(p, d))
        return false;

    struct err why = {.code = 0};
    if (check_opens(p, policy, d, &why) == 0 || why.code == ERR_NOMEM)
        return false;

    const struct note_key *owner = policy_owners_find(policy, e->owner);
    char line[2 * ERR_TEXT_MAX];
    (void)snprintf(line, sizeof(line),
                   "secret %s (envelope %s) of %s cannot be opened under version %llu of policy %s: %s", e->operation,
                   d->name, owner != NULL ? owner->name : "a former owner", (unsigned long long)policy->version,
                   policy->name, why.text);

    if (p->scan->logged_count < LOGGED_MAX) {
        if (log_once_is_new(&p->scan->logged, line))
            log_warn("%s", line);
    }
    p->scan->logged_count++;
    return true;
}

/* Returns the key's slot, or the empty one where it belongs. A table is never more than half full. */
static struct closed_secrets_result *find_result(struct closed_secrets_result *table, uint64_t key)
{
    size_t i = key % CLOSED_SECRETS_SLOTS;
    while (table[i].key != 0 && table[i].key != key)
        i = (i + 1) % CLOSED_SECRETS_SLOTS;
    return &table[i];
}

static void count_envelope(void *arg, struct document *d)
{
    struct portion *p = arg;
    struct closed_secrets_scan *c = p->scan;
    uint64_t key = 0;
    if (d->type != DOCUMENT_ENVELOPE)
        return;

    memcpy(&key, d->hash, sizeof(key));
    key |= (uint64_t)1 << 63; /* because 0 marks an empty slot */

    /* Use the result of the last tick if there is one. */
    struct closed_secrets_result result = *find_result(c->results[!c->current], key);

    if (result.key == 0 && p->checked_count == PER_TICK) {
        p->is_incomplete = true;
        return;
    }
    if (result.key == 0) {
        result = (struct closed_secrets_result){key, check_envelope(p, d)};
        p->checked_count++;
    } else if (result.is_closed) /* a newer generation or a record may have arrived */
        result.is_closed = shelf_is_current(p->shelf, d);

    *find_result(c->results[c->current], key) = result;
    p->closed_count += result.is_closed;
}

/* The result does not depend on the order. It includes the note's length, which grows when an owner signs a policy. */
static void add_input(void *arg, struct document *d)
{
    uint8_t *inputs = arg;
    if (d->type == DOCUMENT_ENVELOPE)
        return;
    for (size_t i = 0; i < HASH_LEN; i++)
        inputs[i] ^= d->hash[i];
    inputs[d->hash[0] % HASH_LEN] ^= (uint8_t)d->note.len;
    inputs[(d->hash[0] + 1) % HASH_LEN] ^= (uint8_t)(d->note.len >> 8);
}

/* The time and collateral change results while the documents stay the same. */
static void hash_circumstances(const struct portion *p, uint8_t ret[HASH_LEN])
{
    ret[HASH_LEN - 1] += (uint8_t)(p->now_ms / RESCAN_MS);
    for (size_t i = 0; i < p->closures.count; i++)
        for (size_t k = 0; k < p->closures.at[i].policy.len; k++)
            ret[(i + k) % HASH_LEN] += p->closures.at[i].policy.p[k];
}

static void forget_outdated_results(struct closed_secrets_scan *c, const struct portion *p)
{
    uint8_t inputs[HASH_LEN] = {0};
    shelf_each(p->shelf, add_input, inputs);
    hash_circumstances(p, inputs);
    if (hash_equal(inputs, c->inputs))
        return;

    memcpy(c->inputs, inputs, HASH_LEN);
    memset(c->results, 0, sizeof(c->results));
    c->logged_count = 0;
}

void closed_secrets_tick(struct closed_secrets_scan *c, struct node *n)
{
    struct portion p = {.scan = c,
                        .shelf = n->shelf,
                        .state = {.roster = shelf_roster(n->shelf), .status = shelf_status(n->shelf)},
                        .closures = closures_current(n),
                        .readers.inventory = shelf_inventory(n->shelf),
                        .now_ms = clock_now_ms(&n->clock)};
    if (p.state.roster == NULL || p.state.status == NULL)
        return;

    /* A running scan is never restarted, so it finishes even if the documents keep changing. */
    if (!c->is_running) {
        uint8_t seen[HASH_LEN] = {0};
        u64be_put(shelf_revision_with_secrets(n->shelf) + n->counters.documents, seen);
        hash_circumstances(&p, seen);
        if (hash_equal(seen, c->seen))
            return;

        memcpy(c->seen, seen, HASH_LEN);
        forget_outdated_results(c, &p);
    }

    c->current = !c->current;
    memset(c->results[c->current], 0, sizeof(c->results[0]));
    shelf_each(n->shelf, count_envelope, &p);
    readers_search_done(&p.readers);

    c->is_running = p.is_incomplete;
    if (c->is_running)
        return;

    n->closed_count = p.closed_count;
    if (p.closed_count == 0) {
        c->logged = (struct log_once){.next = 0};
        c->logged_count = 0;
    }
}
