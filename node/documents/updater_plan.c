/* updater_plan: orders the servers, and compares a status with the shelf. */
#include "node/documents/updater_plan.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/dial/root_pages.h"
#include "common/documents/expiry.h"
#include "common/documents/policy_owners.h"
#include "common/documents/shelf_team.h"
#include <string.h>

#define ENVELOPE_ROUNDS 8u

enum updater_plan_status updater_plan_status(const struct shelf *s, uint64_t now_ms)
{
    const struct document *d = shelf_status(s);
    enum expiry_step step = d != NULL ? expiry_step(d->issued_ms, d->expires_ms, now_ms) : EXPIRY_OVER;
    if (step == EXPIRY_OVER)
        return UPDATER_STATUS_EXPIRED;
    return step == EXPIRY_FAR ? UPDATER_STATUS_VALID : UPDATER_STATUS_EXPIRING;
}

/* ---- which node */

static bool can_be_asked(const struct shelf *s, const struct roster_node *n, const char *me, bool config)
{
    const struct document *status = shelf_status(s);
    return ((n->roles & NODE_CONFIG) != 0) == config && !str_equal(n->name, me) &&
           (status == NULL || !status_revokes(status, REVOKED_NODE, bytes_str(n->name)));
}

static size_t count(const struct shelf *s, const struct document *roster, const char *me, bool config)
{
    size_t found = 0;
    for (size_t i = 0; i < roster->roster.count; i++)
        found += can_be_asked(s, &roster->roster.nodes[i], me, config);
    return found;
}

static const struct roster_node *nth(const struct shelf *s, const struct document *roster, const char *me, bool config,
                                     size_t n)
{
    for (size_t i = 0; i < roster->roster.count; i++) {
        if (!can_be_asked(s, &roster->roster.nodes[i], me, config))
            continue;
        if (n == 0)
            return &roster->roster.nodes[i];
        n--;
    }
    return NULL;
}

const struct roster_node *updater_plan_server(const struct shelf *s, const char *me, enum updater_plan_status state,
                                              size_t round, size_t tried)
{
    const struct document *roster = shelf_roster(s);
    if (roster == NULL || tried >= UPDATER_TRIES_MAX)
        return NULL;

    size_t servers = count(s, roster, me, true);
    if (tried < servers)
        return nth(s, roster, me, true, (round + tried) % servers);

    size_t others = state == UPDATER_STATUS_EXPIRED ? count(s, roster, me, false) : 0;
    return tried - servers < others ? nth(s, roster, me, false, (round + tried - servers) % others) : NULL;
}

/* ---- which documents */

/* Several versions of a policy can be in use, so policies are matched by hash. For other types, only the newest
 * version counts. */
static bool is_missing(const struct shelf *s, const struct status_entry *e)
{
    if (e->type == DOCUMENT_POLICY)
        return shelf_find_hash(s, e->type, e->hash) == NULL;
    const struct document *held = shelf_find(s, e->type, BYTES_NONE);
    return held == NULL || held->version < e->version;
}

bool updater_plan_is_ahead(const struct shelf *s, const struct document *status)
{
    const struct document *ours = shelf_status(s);
    for (size_t i = 0; i < status->status.document_count; i++)
        if (status->status.documents[i].type == DOCUMENT_ROOT && is_missing(s, &status->status.documents[i]))
            return true;
    return ours == NULL || status->version >= ours->version;
}

size_t updater_plan_wants(const struct shelf *s, const struct document *status, struct fetch_want ret[FETCH_WANTS_MAX])
{
    size_t found = 0;
    bool lacks_root = false;
    for (size_t i = 0; i < status->status.document_count && found < FETCH_WANTS_MAX - 2; i++) {
        const struct status_entry *e = &status->status.documents[i];
        if (!is_missing(s, e))
            continue;

        ret[found] = (struct fetch_want){.type = e->type, .by_hash = e->type == DOCUMENT_POLICY};
        memcpy(ret[found].name, e->name, sizeof(e->name));
        if (e->type == DOCUMENT_ROOT)
            root_pages_name(s, ret[found].name);
        memcpy(ret[found++].hash, e->hash, HASH_LEN);

        /* The baseline must come together with the roots, which may remove those who have signed it. */
        lacks_root = lacks_root || e->type == DOCUMENT_ROOT;
        if (lacks_root && e->type == DOCUMENT_INVENTORY)
            ret[found++] = (struct fetch_want){.type = e->type, .name = SHELF_BASELINE};
    }

    if (found > 0)
        ret[found++] = (struct fetch_want){.type = DOCUMENT_STATUS};
    return found;
}

size_t updater_plan_add_new_root(const struct shelf *s, struct fetch_want wants[FETCH_WANTS_MAX], size_t count)
{
    struct fetch_want all[] = {{.type = DOCUMENT_ROOT},
                               {.type = DOCUMENT_ROSTER},
                               {.type = DOCUMENT_INVENTORY},
                               {.type = DOCUMENT_INVENTORY, .name = SHELF_BASELINE},
                               {.type = DOCUMENT_STATUS}};
    root_pages_name(s, all[0].name);

    size_t kept = 0;
    for (size_t i = 0; i < count && kept < FETCH_WANTS_MAX - COUNT_OF(all); i++)
        if (wants[i].type == DOCUMENT_POLICY)
            wants[kept++] = wants[i];
    memcpy(&wants[kept], all, sizeof(all));
    return kept + COUNT_OF(all);
}

size_t updater_plan_lists(const struct shelf *s, struct fetch_want *ret, size_t max)
{
    size_t found = 0, position = 0;
    while (found < max) {
        const struct team_line *removal = shelf_team_next_missing(s, &position);
        if (removal == NULL)
            break;

        ret[found] = (struct fetch_want){.type = DOCUMENT_REMOVAL, .by_hash = true};
        memcpy(ret[found++].hash, removal->list_hash, HASH_LEN);
    }
    return found;
}

size_t updater_plan_signatures(const struct shelf *s, size_t round, struct fetch_want *ret, size_t max)
{
    const struct document *status = shelf_status(s);
    size_t found = 0, count = status != NULL ? status->status.document_count : 0;

    for (size_t i = 0; i < count && found < max; i++) {
        const struct status_entry *e = &status->status.documents[(round * max + i) % count];
        if (e->type != DOCUMENT_POLICY || !policy_owners_lacks_signature(shelf_find_hash(s, e->type, e->hash)))
            continue;
        ret[found] = (struct fetch_want){.type = e->type, .by_hash = true};
        memcpy(ret[found].name, e->name, sizeof(e->name));
        memcpy(ret[found++].hash, e->hash, HASH_LEN);
    }
    return found;
}

struct expiring {
    size_t count, chosen;
    struct fetch_want *want;
};

static void count_envelope(void *arg, const struct document *d, enum expiry_step)
{
    struct expiring *e = arg;
    if (d->type != DOCUMENT_ENVELOPE)
        return;
    if (e->want != NULL && e->count == e->chosen) {
        *e->want = (struct fetch_want){.type = d->type};
        memcpy(e->want->name, d->name, sizeof(d->name));
    }
    e->count++;
}

bool updater_plan_envelope(const struct shelf *s, uint64_t now_ms, size_t round, struct fetch_want *ret)
{
    struct expiring all = {.count = 0};
    if (round % ENVELOPE_ROUNDS != 0)
        return false;

    expiry_each(s, now_ms, count_envelope, &all);
    if (all.count == 0)
        return false;

    struct expiring one = {.chosen = round / ENVELOPE_ROUNDS % all.count, .want = ret};
    expiry_each(s, now_ms, count_envelope, &one);
    return true;
}

/* ---- when */

uint64_t updater_plan_pause_ms(enum updater_plan_status state, uint16_t random)
{
    uint64_t pause = state == UPDATER_STATUS_VALID ? MINUTE_MS : MINUTE_MS / 4;
    return pause - pause / 4 + pause / 2 * random / 65536;
}
