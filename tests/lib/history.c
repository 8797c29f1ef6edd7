/* history: writes each document from the state in struct history, and has a table of the steps that change it. */
#include "tests/lib/history.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/documents/devices.h"
#include "common/documents/parts_build.h"
#include "common/documents/revoked.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_parts.h"
#include "tests/lib/fixed_keys.h"
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STATUS_LIFETIME_MS (3 * DAY_MS)
#define INVENTORY_LIFETIME_MS (20 * DAY_MS)
#define LONG_LIFETIME_MS (3650 * DAY_MS)
#define WEIGHT_MAX 4u
#define HOLDER(h, role) (UINT64_C(1) << (h)->holder[role])

static void require(struct history *h, int rc, const struct err *err)
{
    if (rc == 0)
        return;

    (void)fprintf(stderr, "%sthe history cannot go on: %s: %s\n", buf_cstr(&h->story), err_name(rc), err->text);
    abort();
}

/* ---- signing */

static unsigned new_key(struct history *h)
{
    const unsigned number = h->key_count++;
    assert(number < HISTORY_KEYS_MAX);

    uint8_t seed[32] = {0x55, (uint8_t)number}, public[ED25519_PUBLIC_LEN];
    struct secret *s = NULL;
    require(h, secret_copy(BYTES_OF(seed), &s), &(struct err){0});
    require(h, ed25519_key_from_seed(s, &h->keys[number]), &(struct err){0});
    secret_free(s);

    char name[64];
    (void)snprintf(name, sizeof(name), NETWORK_NAME "/key-%u", number);
    ed25519_key_public(h->keys[number], public);
    require(h, note_key_make(name, public, &h->vkeys[number]), &(struct err){0});
    return number;
}

/* `keys` has a bit for each key that signs. */
static int offer(struct history *h, struct bytes text, struct parts *parts, uint64_t keys, struct err *err)
{
    struct buf note;
    buf_init(&note, NOTE_MAX);
    buf_put(&note, text);
    for (unsigned i = 0; i < h->key_count; i++) {
        if ((keys >> i & 1) == 0)
            continue;

        struct buf longer;
        buf_init(&longer, NOTE_MAX);
        require(h, note_sign(buf_view(&note), h->vkeys[i].name, h->keys[i], &longer, err), err);
        buf_done(&note);
        note = longer;
    }

    shelf_preload_parts(h->node, parts);
    const int rc = shelf_offer(h->node, buf_view(&note), "history", h->now_ms, &(enum shelf_outcome){0},
                               &(const struct document *){NULL}, err);
    buf_done(&note);
    return rc;
}

static void announce(struct history *h)
{
    if (h->on_change != NULL)
        h->on_change(h->arg);
}

/* Takes ownership of the document's parts. */
static void publish(struct history *h, struct document *d, uint64_t keys)
{
    struct err err = {0};
    char *text = network_write(d);
    const int rc = offer(h, bytes_str(text), d->parts, keys, &err);
    free(text);
    parts_unref(d->parts);

    const bool is_expired_baseline = rc == ERR_EXPIRED && d->expires_ms <= h->now_ms;
    require(h, is_expired_baseline ? 0 : rc, &err);
    announce(h);
}

static struct document frame(const struct history *h, enum document_type type, const struct document *last,
                             uint64_t lifetime_ms)
{
    return (struct document){.type = type,
                             .network = NETWORK_NAME,
                             .version = last != NULL ? last->version + 1 : 1,
                             .issued_ms = h->now_ms,
                             .expires_ms = h->now_ms + lifetime_ms};
}

/* ---- the documents */

static void publish_root(struct history *h, uint64_t former_keys)
{
    struct document d = frame(h, DOCUMENT_ROOT, shelf_root(h->node), LONG_LIFETIME_MS);
    d.root = (struct root){.tag_profile = 1, .admits_enrolled_keys = true, .clock_resets = (unsigned)h->clock_resets};
    for (size_t role = 0; role < ROLE_COUNT; role++)
        d.root.role[role] = (struct role_keys){1, &h->vkeys[h->holder[role]], 1};
    publish(h, &d, former_keys | HOLDER(h, ROLE_ROOT));
}

static void publish_roster(struct history *h, uint64_t version, uint64_t further_keys)
{
    const struct roster_node *all = h->net->roster->roster.nodes;
    struct roster_node nodes[] = {all[0], all[1 + h->has_other_mirror]};

    struct document d = frame(h, DOCUMENT_ROSTER, NULL, LONG_LIFETIME_MS);
    d.version = version;
    d.roster = (struct roster){.nodes = nodes, .count = COUNT_OF(nodes)};
    publish(h, &d, further_keys | HOLDER(h, ROLE_ROSTER));
}

static void build_parts(struct history *h, enum part_list list, struct buf *rows, struct document *d)
{
    struct err err = {0};
    require(h, parts_build(list, buf_view(rows), &d->parts, &err), &err);
    buf_done(rows);
}

static void publish_inventory(struct history *h, uint64_t further_keys)
{
    struct device devices[HISTORY_WORKLOADS + HISTORY_DROPPED_MAX];
    size_t count = h->dropped_count;
    memcpy(devices, h->dropped, count * sizeof(*devices));
    for (size_t i = 0; i < HISTORY_WORKLOADS; i++)
        if (h->workloads[i].is_enrolled)
            devices[count++] = h->workloads[i].device;

    struct buf rows;
    buf_init(&rows, PARTS_PACKED_MAX);
    for (; h->uses_parts && count > 1; count--)
        device_pack(&devices[count - 1], &rows);

    struct document d = frame(h, DOCUMENT_INVENTORY, shelf_last_inventory(h->node), INVENTORY_LIFETIME_MS);
    d.inventory = (struct inventory){devices, count};
    build_parts(h, PART_DEVICES, &rows, &d);
    publish(h, &d, further_keys | HOLDER(h, ROLE_INVENTORY));
}

static int offer_policy_text(struct history *h, const char *text, struct err *err)
{
    char *note = network_sign(h->net, text, KEY_BIT(KEY_OWNER));
    const int rc = offer(h, bytes_str(note), NULL, HOLDER(h, ROLE_POLICY), err);
    free(note);
    return rc;
}

bool history_publish_policy(struct history *h, unsigned number, const char *rules)
{
    struct history_policy *p = &h->policies[number];
    char issued[CLOCK_TEXT_LEN + 1], expires[CLOCK_TEXT_LEN + 1];
    clock_text(h->now_ms, issued);
    clock_text(h->now_ms + LONG_LIFETIME_MS, expires);

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, DOCUMENT_MAX);
    buf_printf(&text,
               "enfilade: policy/v1\nnetwork: " NETWORK_NAME "\nname: p%u\nversion: %llu\nissued: %s\nexpires: %s\n"
               "operations: [open]\nchain_lifetime_s: 3600\nowners: [",
               number, (unsigned long long)p->version + 1, issued, expires);
    note_key_text(&h->net->vkey[KEY_OWNER], &text);
    buf_str(&text, "]\napprovers: [{name: people, people: [");
    if (h->people != NULL) {
        buf_str(&text, h->people);
    } else {
        buf_str(&text, "{key: ");
        note_key_text(&h->net->vkey[KEY_OTHER], &text);
        buf_str(&text, "}");
    }
    buf_printf(&text, "]}]\n%s", rules);
    if (offer_policy_text(h, buf_cstr(&text), &(struct err){0}) != 0)
        return false;

    uint8_t hash[HASH_LEN];
    sha256(buf_view(&text), hash);
    document_unref(p->previous);
    p->previous = p->current;
    p->current = document_ref(shelf_find_hash(h->node, DOCUMENT_POLICY, hash));
    p->version++;
    announce(h);
    return true;
}

static void publish_usual_policy(struct history *h, unsigned number, const char *pattern)
{
    char rules[512];
    (void)snprintf(rules, sizeof(rules),
                   "stages: [{name: vault, need: 1, audit: local, factors: {all: [{device_name: {patterns: [\"%s\"]}},"
                   " {evidence: {format: tpm2, pcrs: [{index: 7, values: [%064d]}]}}]}}]\n",
                   pattern, 7);
    require(h, history_publish_policy(h, number, rules) ? 0 : ERR_POLICY, &(struct err){0});
}

struct status_lists {
    struct status_entry entries[3 + HISTORY_POLICIES];
    struct revocation revocations[HISTORY_WORKLOADS + HISTORY_POLICIES + 1];
    struct halt halts[2 + HISTORY_POLICIES];
};

static void add_entry(struct status *s, const struct document *d)
{
    struct status_entry *e = &s->documents[s->document_count++];
    *e = (struct status_entry){.type = d->type, .version = d->version};
    WORDS_COPY(e->name, d->name);
    memcpy(e->hash, d->hash, HASH_LEN);
}

static void add_revocation(struct status *s, const char *id)
{
    struct revocation *r = &s->revocations[s->revocation_count++];
    r->kind = REVOKED_DEVICE;
    WORDS_COPY(r->id, id);
}

static void add_policy(struct status *s, const struct history_policy *p)
{
    name_text row;
    revoked_policy_id(bytes_str(p->current->name), row);
    if (p->is_removed)
        add_revocation(s, row);
    else
        add_entry(s, p->current);

    if (p->is_halted) {
        struct halt *halt = &s->halts[s->halt_count++];
        WORDS_COPY(halt->policy, p->current->name);
    }
}

static void fill_status(const struct history *h, struct status *s)
{
    add_entry(s, shelf_root(h->node));
    add_entry(s, shelf_roster(h->node));
    add_entry(s, shelf_inventory(h->node));
    for (size_t i = 0; i < HISTORY_POLICIES; i++)
        if (h->policies[i].current != NULL)
            add_policy(s, &h->policies[i]);

    for (size_t i = 0; i < HISTORY_WORKLOADS; i++)
        if (h->workloads[i].is_revoked)
            add_revocation(s, h->workloads[i].device.id);
    if (h->revoked_approver != NULL) {
        struct revocation *r = &s->revocations[s->revocation_count++];
        r->kind = REVOKED_APPROVER;
        memcpy(r->hash, h->revoked_approver, HASH_LEN);
    }
    if (h->halts_node)
        s->halts[s->halt_count++] = (struct halt){.node = HISTORY_NODE};
    if (h->halts_network)
        s->halts[s->halt_count++] = (struct halt){.network = true};
}

static void publish_status(struct history *h, uint64_t further_keys, uint64_t age_ms)
{
    struct status_lists lists = {0};
    struct document d = frame(h, DOCUMENT_STATUS, NULL, STATUS_LIFETIME_MS);
    d.version = ++h->status_version;
    d.issued_ms -= age_ms;
    d.expires_ms -= age_ms;
    d.status = (struct status){.written_level = STATUS_LEVEL,
                               .clock_resets = h->clock_resets,
                               .documents = lists.entries,
                               .revocations = lists.revocations,
                               .halts = lists.halts};
    fill_status(h, &d.status);

    struct buf rows;
    buf_init(&rows, PARTS_PACKED_MAX);
    for (; h->uses_parts && d.status.revocation_count > 0; d.status.revocation_count--)
        revoked_pack_device(lists.revocations[d.status.revocation_count - 1].id, &rows);

    build_parts(h, PART_REVOKED, &rows, &d);
    publish(h, &d, further_keys | HOLDER(h, ROLE_STATUS));
}

void history_publish_status(struct history *h)
{
    publish_status(h, 0, 0);
}

/* Signers may take so long that the baseline has expired. */
static void publish_baseline(struct history *h)
{
    publish_status(h, HOLDER(h, ROLE_ROOT), dice_one_in(&h->dice, 2) ? STATUS_LIFETIME_MS : 0);
}

/* ---- the steps. Each returns false if it does not apply now. A new status follows every step. */

static unsigned choose(struct history *h, unsigned count)
{
    return h->is_scripted ? h->choice : dice_roll(&h->dice, count);
}

static struct history_workload *any_workload(struct history *h)
{
    return &h->workloads[choose(h, HISTORY_WORKLOADS)];
}

static struct history_policy *any_policy(struct history *h)
{
    return &h->policies[choose(h, HISTORY_POLICIES)];
}

static void tell(struct history *h, const char *what, const char *whom)
{
    buf_printf(&h->story, "%s%s\n", what, whom);
}

static void new_hash(struct history *h, uint8_t ret[HASH_LEN])
{
    char serial[16];
    (void)snprintf(serial, sizeof(serial), "%u", h->serial++);
    sha256(bytes_str(serial), ret);
}

static void give_hardware(struct history *h, struct history_workload *w, bool has_tpm)
{
    w->is_enrolled = true;
    new_hash(h, w->device.key_hash);
    memset(w->device.ak_hash, 0, HASH_LEN);
    if (has_tpm)
        new_hash(h, w->device.ak_hash);
}

static bool enroll(struct history *h)
{
    struct history_workload *w = any_workload(h);
    if (w->is_enrolled)
        return false;

    tell(h, "enroll ", w->device.id);
    give_hardware(h, w, h->is_scripted || !dice_one_in(&h->dice, 5));
    publish_inventory(h, 0);
    return true;
}

static bool replace_workload_key(struct history *h)
{
    struct history_workload *w = any_workload(h);
    if (!w->is_enrolled || w->is_revoked || bytes_is_zero(BYTES_OF(w->device.ak_hash)))
        return false;

    tell(h, "replace the key of ", w->device.id);
    new_hash(h, w->device.key_hash);
    publish_inventory(h, 0);
    return true;
}

static bool revoke(struct history *h)
{
    struct history_workload *w = any_workload(h);
    if (!w->is_enrolled || w->is_revoked)
        return false;

    tell(h, "revoke ", w->device.id);
    w->is_revoked = true;
    return true;
}

static bool lift_revocation(struct history *h)
{
    struct history_workload *w = any_workload(h);
    if (!w->is_revoked)
        return false;

    tell(h, "lift the revocation of ", w->device.id);
    w->is_revoked = false;
    publish_baseline(h);
    return true;
}

static bool drop(struct history *h)
{
    struct history_workload *w = any_workload(h);
    if (!w->is_revoked || h->dropped_count == HISTORY_DROPPED_MAX)
        return false;

    tell(h, "drop ", w->device.id);
    h->dropped[h->dropped_count] = w->device;
    device_drop(&h->dropped[h->dropped_count++]);
    w->is_enrolled = w->is_revoked = false;
    publish_inventory(h, HOLDER(h, ROLE_ROOT));
    publish_baseline(h);
    return true;
}

static bool move_rows(struct history *h)
{
    h->uses_parts = !h->uses_parts;
    tell(h, "move the rows into ", h->uses_parts ? "parts" : "the texts");
    publish_inventory(h, 0);
    return true;
}

static bool halt_or_lift(struct history *h)
{
    struct history_policy *p = any_policy(h);
    bool *const halts[] = {&h->halts_node, &h->halts_network, &p->is_halted, &p->is_halted};
    if (p->current == NULL || p->is_removed)
        return false;

    const unsigned which = dice_roll(&h->dice, COUNT_OF(halts));
    const char *const names[] = {"the node", "the network", p->current->name, p->current->name};
    *halts[which] = !*halts[which];
    tell(h, *halts[which] ? "halt " : "lift the halt of ", names[which]);
    if (!*halts[which])
        publish_baseline(h);
    return true;
}

static bool write_policy(struct history *h)
{
    static const char *const patterns[] = {"web-*", "db-*", "*-1", "*"};
    struct history_policy *p = any_policy(h);
    publish_usual_policy(h, (unsigned)(p - h->policies), patterns[dice_roll(&h->dice, COUNT_OF(patterns))]);
    tell(h, p->is_removed ? "add again " : "write ", p->current->name);

    const bool was_removed = p->is_removed;
    p->is_removed = false;
    if (was_removed)
        publish_baseline(h);
    return true;
}

static bool remove_policy(struct history *h)
{
    struct history_policy *p = any_policy(h);
    if (p->current == NULL || p->is_removed)
        return false;

    tell(h, "remove ", p->current->name);
    p->is_removed = true;
    return true;
}

static bool return_to_older_policy(struct history *h)
{
    struct history_policy *p = any_policy(h);
    if (p->previous == NULL || p->is_removed)
        return false;

    tell(h, "return to the previous version of ", p->current->name);
    document_unref(p->current);
    p->current = p->previous;
    p->previous = NULL;
    publish_baseline(h);
    return true;
}

static bool renew_root_and_roster(struct history *h)
{
    tell(h, "renew the root and the roster", "");
    publish_root(h, 0);
    publish_roster(h, shelf_roster(h->node)->version + 1, 0);
    return true;
}

static bool exchange_mirrors(struct history *h)
{
    tell(h, "exchange all mirrors at once", "");
    h->has_other_mirror = !h->has_other_mirror;
    publish_roster(h, shelf_roster(h->node)->version + 1, HOLDER(h, ROLE_ROOT));
    return true;
}

static void sign_policy_again(struct history *h, struct history_policy *p)
{
    struct err err = {0};
    char *text = strndup((const char *)p->current->text.p, p->current->text.len);
    const bool is_dated_ahead = p->current->issued_ms > h->now_ms;
    if (is_dated_ahead)
        publish_usual_policy(h, (unsigned)(p - h->policies), "*");
    else
        require(h, offer_policy_text(h, text, &err), &err);
    free(text);

    document_unref(p->previous);
    p->previous = NULL;
}

/* As in change_draft_keep_baseline, the new holders sign the status's baseline again, after the next status. */
static void keep_baseline(struct history *h, const struct document *baseline)
{
    if (baseline == NULL || shelf_baseline(h->node, DOCUMENT_STATUS) != NULL)
        return;

    (void)offer(h, baseline->text, baseline->parts, HOLDER(h, ROLE_ROOT) | HOLDER(h, ROLE_STATUS), &(struct err){0});
    assert(shelf_baseline(h->node, DOCUMENT_STATUS) != NULL);
    announce(h);
}

static void replace_holder(struct history *h, enum role role)
{
    struct document *baseline = shelf_baseline(h->node, DOCUMENT_STATUS);
    if (baseline != NULL)
        (void)document_ref(baseline);
    const uint64_t former_root = HOLDER(h, ROLE_ROOT), roster_version = shelf_roster(h->node)->version;

    const unsigned former = h->holder[role], next = new_key(h), former_of_policies = h->holder[ROLE_POLICY];
    for (size_t i = 0; i < ROLE_COUNT; i++)
        if (h->holder[i] == former)
            h->holder[i] = next;
    publish_root(h, former_root);

    if (shelf_roster(h->node) == NULL)
        publish_roster(h, roster_version + 1, 0);
    if (shelf_inventory(h->node) == NULL)
        publish_inventory(h, 0);
    for (size_t i = 0; former == former_of_policies && i < HISTORY_POLICIES; i++)
        if (h->policies[i].current != NULL)
            sign_policy_again(h, &h->policies[i]);

    history_publish_status(h);
    keep_baseline(h, baseline);
    document_unref(baseline);
}

static bool replace_key(struct history *h)
{
    const enum role role = (enum role)choose(h, ROLE_COUNT);
    tell(h, "replace the key of the role ", role_name(role));
    replace_holder(h, role);
    return true;
}

static bool restart_numbering(struct history *h)
{
    const uint64_t version = h->status_version;
    tell(h, "a stolen status key uses up the versions, and is replaced", "");
    h->status_version = INT64_MAX / 2;
    history_publish_status(h);

    h->status_version = version;
    replace_holder(h, ROLE_STATUS);
    return true;
}

static void let_time_pass(struct history *h, uint64_t ms)
{
    h->now_ms += ms;
    announce(h);
    if (shelf_inventory(h->node)->expires_ms <= h->now_ms + DAY_MS)
        publish_inventory(h, 0);
}

static bool let_status_expire(struct history *h)
{
    tell(h, "nothing is renewed for two weeks", "");
    let_time_pass(h, 14 * DAY_MS);
    return true;
}

static bool reset_clock(struct history *h)
{
    const uint64_t true_ms = h->now_ms;
    tell(h, "the clocks are ahead, and are then reset", "");
    let_time_pass(h, (dice_one_in(&h->dice, 2) ? 2 : 400) * DAY_MS);
    history_publish_status(h);
    if (dice_one_in(&h->dice, 2))
        (void)(enroll(h) && write_policy(h));
    history_publish_status(h);

    h->now_ms = true_ms;
    h->clock_resets++;
    h->status_version += 1000000;
    publish_root(h, 0);
    publish_baseline(h);
    return true;
}

static const struct step {
    const char *name;
    bool (*take)(struct history *h);
    unsigned weight; /* how often it is tried, from 0 to WEIGHT_MAX */
} steps[] = {
    {"enroll", enroll, 3},
    {"replace_workload_key", replace_workload_key, 2},
    {"revoke", revoke, 3},
    {"lift_revocation", lift_revocation, 2},
    {"drop", drop, 4},
    {"move_rows", move_rows, 1},
    {"halt_or_lift", halt_or_lift, 1},
    {"write_policy", write_policy, 2},
    {"remove_policy", remove_policy, 1},
    {"return_to_older_policy", return_to_older_policy, 1},
    {"renew_root_and_roster", renew_root_and_roster, 1},
    {"exchange_mirrors", exchange_mirrors, 1},
    {"replace_key", replace_key, 2},
    {"restart_numbering", restart_numbering, 1},
    {"reset_clock", reset_clock, 1},
    {"let_status_expire", let_status_expire, 1},
};

static void finish_step(struct history *h)
{
    struct err err = {0};
    history_publish_status(h);
    require(h, shelf_fresh(h->node, h->now_ms, &err), &err);
}

void history_step(struct history *h)
{
    let_time_pass(h, HOUR_MS);
    for (bool is_taken = false; !is_taken;) {
        const struct step *s = &steps[dice_roll(&h->dice, COUNT_OF(steps))];
        is_taken = dice_roll(&h->dice, WEIGHT_MAX) < s->weight && s->take(h);
    }
    finish_step(h);
}

void history_take(struct history *h, const char *name, unsigned choice)
{
    bool is_taken = false;
    h->is_scripted = true;
    h->choice = choice;
    for (const struct step *s = steps; s < steps + COUNT_OF(steps); s++)
        if (str_equal(s->name, name))
            is_taken = s->take(h);

    assert(is_taken);
    h->is_scripted = false;
    finish_step(h);
}

/* ---- the beginning and the end */

static bool holds_nothing(void *arg, const struct document *d)
{
    (void)arg, (void)d;
    return false;
}

void history_init(struct history *h, const struct network *net, uint64_t seed)
{
    *h = (struct history){.net = net, .dice = {seed}, .now_ms = NETWORK_NOW_MS, .has_administrator = seed % 2 == 0};
    buf_init(&h->story, DOCUMENT_MAX);
    tell(h, h->has_administrator ? "an administrator has all roles but the status" : "each role has its own key", "");
    require(h, shelf_new(SHELF_NODE, NETWORK_NAME, NULL, &h->node), &(struct err){0});
    shelf_set_archive(h->node, &(struct shelf_archive){.holds = holds_nothing});

    for (size_t role = 0; role < ROLE_COUNT; role++) {
        const bool is_shared = h->has_administrator && role != ROLE_ROOT && role != ROLE_STATUS;
        h->holder[role] = is_shared ? h->holder[ROLE_ROOT] : new_key(h);
    }
    for (unsigned i = 0; i < HISTORY_WORKLOADS; i++) {
        struct history_workload *w = &h->workloads[i];
        (void)snprintf(w->device.id, sizeof(w->device.id), "%s-%u", i < 3 ? "web" : "db", i % 3);
        if (i % 3 == 0)
            give_hardware(h, w, true);
    }

    publish_root(h, 0);
    publish_roster(h, 1, 0);
    publish_inventory(h, 0);
    publish_usual_policy(h, 0, "web-*");
    history_publish_status(h);
}

void history_done(struct history *h)
{
    for (size_t i = 0; i < HISTORY_POLICIES; i++) {
        document_unref(h->policies[i].current);
        document_unref(h->policies[i].previous);
    }
    for (size_t i = 0; i < h->key_count; i++)
        ed25519_key_free(h->keys[i]);
    shelf_free(h->node);
    buf_done(&h->story);
}
