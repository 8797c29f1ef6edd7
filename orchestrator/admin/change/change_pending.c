/* change_pending: turns the items under change/ into verified changes, and back. */
#include "orchestrator/admin/change/change_pending.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/documents/delta.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_names.h"
#include "orchestrator/admin/change/change_repair.h"
#include "orchestrator/admin/change/change_team.h"
#include "orchestrator/admin/publish/members.h"
#include "orchestrator/client/remote/remote_early.h"
#include "orchestrator/client/remote/remote_items.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PREFIX "change/"
#define TOPIC_SIZE 64u
#define READERS_MAX 256u
#define ITEM_LIFETIME_MS (CHANGE_RENEW_AHEAD_MS + 2 * DAY_MS)
#define RESULT_LIFETIME_MS (10u * 60u * 1000u)
#define REMOVAL_KEPT_MS (30u * DAY_MS)
#define SUMMARY_NAMES_MAX 4u
/* Changes that only one node lists, from each node. It may have invented them. This is more than an owner may post. */
#define UNSHARED_MAX 512u
#define STRAYS_ASKED_MAX 8u /* changes that only a minority lists, whose other items are asked for separately */

static const char *topic_of(const struct change *c, const char *suffix, char ret[TOPIC_SIZE])
{
    (void)snprintf(ret, TOPIC_SIZE, PREFIX "%s%s", c->id, suffix);
    return ret;
}

/* ---- reading */

static void pending_done(struct pending_change *p)
{
    change_signatures_done(&p->signatures);
    change_free(p->change);
}

static bool is_named_by_hash(const struct remote_item *item)
{
    char hex[2 * HASH_LEN + 1];
    hex_encode(BYTES_OF(item->hash), hex);
    hex[CHANGE_ID_LEN] = '\0';
    return str_equal(item->topic + strlen(PREFIX), hex);
}

static struct description step_label(size_t step)
{
    return printed_text("step %zu: ", step);
}

static void set_result(struct pending_change *p, struct bytes body)
{
    p->result_step = 0;
    for (size_t step = 1; step <= p->change->phase_count; step++)
        if (bytes_start_with(body, step_label(step).text))
            p->result_step = step;

    const size_t label_len = p->result_step > 0 ? strlen(step_label(p->result_step).text) : 0;
    if (label_len > 0)
        body = BYTES(body.p + label_len, body.len - label_len);

    CLEANUP(buf_done) struct buf line = {.max = 8 * sizeof(p->result)};
    buf_printable(&line, BYTES(body.p, body.len < sizeof(p->result) ? body.len : sizeof(p->result)));
    const char *text = buf_cstr(&line);
    WORDS_COPY(p->result, text != NULL ? text : "");
}

/* A report stays on the nodes for minutes, and another signer may apply its step meanwhile. */
static void find_progress(struct pending_change *p, const struct shelf *live)
{
    p->progress = change_progress_of(&p->signatures, live);
    if (p->result_step > 0 && p->result_step <= p->progress.phases_done)
        p->result[0] = '\0';
}

bool change_pending_is_from_role(const struct document *root, const struct remote_item *item)
{
    const struct bytes author = item->stored.author;
    if (author.len != ED25519_PUBLIC_LEN)
        return false;

    for (enum role role = 0; role < ROLE_COUNT; role++)
        if (role_keys_include(&root->root.role[role], author.p))
            return true;
    return false;
}

/* A key that gets its role from this change may apply it too. */
static bool author_may_report(const struct change *c, const struct document *root, const struct remote_item *item)
{
    bool is_from_role = change_pending_is_from_role(c->base_root, item);
    for (size_t i = 0; i < c->phase_count; i++)
        is_from_role = is_from_role || change_pending_is_from_role(change_root_for(c, i, root), item);
    return is_from_role;
}

/* The items of a change follow it, because the list is sorted by topic. */
static void read_attachments(struct pending_change *p, const struct shelf *live, const struct remote_item *item,
                             const struct remote_item *end)
{
    char topic[TOPIC_SIZE];
    const size_t len = strlen(topic_of(p->change, "", topic));
    uint64_t newest_ms = 0;
    for (; item < end && strncmp(item->topic, topic, len) == 0; item++) {
        const char *suffix = item->topic + len;
        /* An invalid signature is skipped, so that it cannot hide the change or the signatures in other items. */
        if (str_equal(suffix, "/signatures"))
            (void)!change_signatures_add(&p->signatures, item->body, NULL);
        if (str_equal(suffix, "/cancelled"))
            p->is_cancelled = p->is_cancelled || change_signatures_is_cancellation(&p->signatures, item->body);
        if (str_equal(suffix, CHANGE_ENDING_TOPIC))
            p->recorded_endings |= change_ending_open(p->change, live, item->body);
        if (str_equal(suffix, "/result") && author_may_report(p->change, shelf_root(live), item) &&
            item->stored.expires_ms >= newest_ms) {
            newest_ms = item->stored.expires_ms;
            set_result(p, item->body);
        }
    }
}

/* Unlike the list of unfinished changes, this has the items at the nodes that have the mark. */
static void fetch_attachments(struct remote *r, const struct shelf *live, struct pending_change *p)
{
    char prefix[TOPIC_SIZE];
    CLEANUP(remote_items_done) struct remote_items items;
    if (remote_items_list(r, topic_of(p->change, "/", prefix), true, &items, &(struct err){0}) != 0)
        return;

    p->result[0] = '\0';
    read_attachments(p, live, items.at, items.at + items.count);
}

/* Nodes refuse its documents until that date. The status shows that it is not this host's clock that is behind. */
static bool is_dated_ahead(const struct change *c, const struct shelf *live)
{
    return c->created_ms > clock_system_now_ms() + LOGIN_LIFETIME_MS_MAX &&
           c->created_ms > shelf_last_status(live)->expires_ms && !change_lifts_halts(c);
}

static bool has_removal_mark(const struct remote_item *change, const struct remote_item *end)
{
    const size_t len = strlen(change->topic);
    for (const struct remote_item *item = change; item < end && strncmp(item->topic, change->topic, len) == 0; item++)
        if (str_equal(item->topic + len, CHANGE_REMOVAL_TOPIC))
            return true;
    return false;
}

/* Every later root keeps the line of a removal, so that shows the change as applied however old it is. */
static bool has_removal_of(const struct root *root, const struct change *c)
{
    const struct root *last = &change_last_root(c)->root;
    for (size_t i = c->base_root->root.team_line_count; i < last->team_line_count && i < root->team_line_count; i++)
        if (last->team_lines[i].role == TEAM_REMOVED)
            return hash_equal(last->team_lines[i].list_hash, root->team_lines[i].list_hash);
    return false;
}

static bool is_at_majority(const struct remote *r, const struct remote_item *item)
{
    return item->holder_count >= r->majority || mutant("ENDING_MAJORITY");
}

static int read_change(struct change_pending *list, const struct remote_item *item, const struct remote_item *end,
                       struct remote *r, const struct shelf *live)
{
    struct pending_change p = {.is_listed_by_majority = is_at_majority(r, item)};
    const struct document *root = shelf_root(live);
    const bool is_removal = root != NULL && has_removal_mark(item, end);
    if (root != NULL && !is_removal && change_is_superseded(item->body, root->version)) {
        if (list->superseded_count < CHANGE_SUPERSEDED_MAX)
            words_copy(list->superseded[list->superseded_count++], CHANGE_ID_LEN + 1, item->topic + strlen(PREFIX));
        return 0;
    }

    int rc = change_parse_with(live, item->body, item->topic, &p.change, NULL, NULL);
    if (rc == 0 && !str_equal(p.change->network, r->network))
        rc = ERR_CONFIG;
    if (rc == 0)
        rc = change_signatures_init(&p.signatures, p.change, NULL);
    if (rc != 0) {
        pending_done(&p);
        return rc;
    }

    /* A node that was away lists a finished change alone, without its last signature or its cancellation. */
    read_attachments(&p, live, item, end);
    if (!p.is_listed_by_majority && list->stray_count++ < STRAYS_ASKED_MAX)
        fetch_attachments(r, live, &p);

    find_progress(&p, live);
    if (change_progress_is_unbegun(&p.progress) && p.is_cancelled)
        p.progress.state = CHANGE_CANCELLED;
    else if (change_progress_is_unbegun(&p.progress) && is_dated_ahead(p.change, live))
        p.progress =
            (struct change_progress){.state = CHANGE_OUTDATED, .why = "it was planned by a clock that was ahead"};
    else if (p.progress.state == CHANGE_OUTDATED && is_removal && has_removal_of(&root->root, p.change) &&
             change_signatures_are_complete(&p.signatures))
        p.progress = (struct change_progress){.state = CHANGE_APPLIED, .phases_done = p.change->phase_count};

    p.is_from_role = root != NULL && change_pending_is_from_role(root, item);
    list->at[list->count++] = p;
    return 0;
}

static void read_lost(struct change_pending *list, const struct shelf *live, const struct remote_item *item)
{
    struct lost_change lost;
    if (list->lost_count == CHANGE_LOST_MAX || change_lost_note_parse(item->topic, item->body, &lost) != 0)
        return;
    if (shelf_root(live) == NULL || !change_pending_is_from_role(shelf_root(live), item))
        return;

    memcpy(lost.item_hash, item->hash, HASH_LEN);
    list->lost[list->lost_count++] = lost;
}

static int by_age(const void *left, const void *right)
{
    const struct change *a = ((const struct pending_change *)left)->change;
    const struct change *b = ((const struct pending_change *)right)->change;
    if (a->created_ms != b->created_ms)
        return a->created_ms < b->created_ms ? -1 : 1;
    return memcmp(a->hash, b->hash, HASH_LEN);
}

/* Counts an item that only one node lists in that node's element of unshared_counts. Returns the new count, or 0 for
 * any other item. */
static size_t count_unshared(const struct remote *r, const struct remote_item *item, size_t *unshared_counts)
{
    if (item->holder_count != 1)
        return 0;

    for (size_t i = 0; i < r->count; i++)
        if (item->holders[i]) {
            unshared_counts[i]++;
            return unshared_counts[i];
        }
    return 0;
}

/* The list has room for every item, so that no change can displace another. The nodes' quotas limit their number. */
static int read_changes(struct remote *r, const struct shelf *live, const struct remote_items *items,
                        struct change_pending *ret)
{
    size_t *unshared_counts = alloc_zeroed(r->count, sizeof(*unshared_counts));
    ret->at = alloc_zeroed(items->count + 1, sizeof(*ret->at));
    ret->lost = alloc_zeroed(CHANGE_LOST_MAX, sizeof(*ret->lost));
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < items->count; i++) {
        const struct remote_item *item = &items->at[i];
        if (is_at_majority(r, item))
            read_lost(ret, live, item);
        if (!is_named_by_hash(item))
            continue;

        const size_t unshared_count = count_unshared(r, item, unshared_counts);
        if (unshared_count > UNSHARED_MAX)
            continue;

        /* A change that is invalid is skipped. */
        if (read_change(ret, item, items->at + items->count, r, live) == ERR_NOMEM)
            rc = ERR_NOMEM;
    }

    free(unshared_counts);
    return rc;
}

/* A machine that has connected lately lacks the earlier roots. Its administrators have compared the base with theirs.
 */
static bool has_true_base(const struct pending_change *p, const struct shelf *live)
{
    const struct role_keys *role = &shelf_root(live)->root.role[ROLE_ROOT];
    const struct change_need need = {.keys = role->keys, .count = role->count, .threshold = role->threshold};
    return change_progress_has_base(p->change, live) || change_signatures_lacking(&p->signatures, &need) == 0;
}

/* A later change replaces the documents that showed an earlier one as applied, but it still has them as its base. */
static bool was_applied(const struct change_pending *list, const struct pending_change *p, const struct shelf *live)
{
    if (p->progress.is_refuted)
        return false;

    for (const struct pending_change *other = list->at; other < list->at + list->count; other++) {
        const bool has_begun = other->progress.state == CHANGE_APPLIED || other->progress.state == CHANGE_APPLYING;
        const bool is_later = change_progress_is_past_base(p->change, other->change->base_status);
        if (has_begun && is_later && has_true_base(other, live) &&
            change_progress_was_applied(&p->signatures, live, other->change->base))
            return true;
    }
    return change_progress_was_applied(&p->signatures, live, live);
}

/* One pass is enough, unless a wrong clock has dated a change and so put it out of order. A restore is left out: newer
 * documents on this machine make it outdated, and was_applied could take them for its result. */
static void find_applied(struct change_pending *list, const struct shelf *live)
{
    for (bool has_found = true; has_found;) {
        has_found = false;
        for (size_t i = list->count; i-- > 0;) {
            struct pending_change *p = &list->at[i];
            if (p->progress.state != CHANGE_OUTDATED || p->change->restore_since_ms != 0 || !was_applied(list, p, live))
                continue;

            p->progress = (struct change_progress){.state = CHANGE_APPLIED, .phases_done = p->change->phase_count};
            has_found = true;
        }
    }
}

static struct msg_items_get list_request(bool without_finished)
{
    return (struct msg_items_get){
        .prefix = bytes_str(PREFIX), .with_bodies = DELTA_BODIES, .without_finished = without_finished};
}

static int read_list(struct remote *r, const struct shelf *live, struct msg_items_get request,
                     struct change_pending *ret, struct err *err)
{
    CLEANUP(remote_items_done) struct remote_items items = {.count = 0};
    *ret = (struct change_pending){.count = 0};
    int rc = remote_items_get(r, request, &items, err);
    if (rc == 0 && read_changes(r, live, &items, ret) != 0)
        rc = err_nomem(err);

    if (ret->count > 0)
        qsort(ret->at, ret->count, sizeof(*ret->at), by_age);
    find_applied(ret, live);
    return rc;
}

int change_pending_read(struct remote *r, const struct shelf *live, struct change_pending *ret, struct err *err)
{
    return read_list(r, live, list_request(true), ret, err);
}

int change_pending_read_all(struct remote *r, const struct shelf *live, struct change_pending *list, struct err *err)
{
    change_pending_done(list);
    return read_list(r, live, list_request(false), list, err);
}

int change_pending_read_one(struct remote *r, const struct shelf *live, const char *id, struct change_pending *ret,
                            struct err *err)
{
    char prefix[TOPIC_SIZE];
    (void)snprintf(prefix, sizeof(prefix), PREFIX "%s", id);
    return read_list(r, live, (struct msg_items_get){.prefix = bytes_str(prefix), .with_bodies = DELTA_BODIES}, ret,
                     err);
}

bool change_pending_is_alone(struct remote *r, const struct change *c)
{
    char topic[TOPIC_SIZE];
    CLEANUP(remote_items_done) struct remote_items items;
    const struct msg_items_get request = {.prefix = bytes_str(PREFIX), .without_finished = true};
    bool is_alone = remote_items_get(r, request, &items, &(struct err){0}) == 0;
    for (size_t i = 0; i < items.count; i++)
        is_alone &= !is_named_by_hash(&items.at[i]) || str_equal(items.at[i].topic, topic_of(c, "", topic));
    return is_alone;
}

void change_pending_refresh(struct remote *r, struct pending_change *p)
{
    fetch_attachments(r, r->shelf, p);
    find_progress(p, r->shelf);
    if (change_progress_is_unbegun(&p->progress) && p->is_cancelled)
        p->progress.state = CHANGE_CANCELLED;
}

void change_pending_ask_early(struct remote *r)
{
    const struct message list = {.type = MESSAGE_ITEMS_GET, .items_get = list_request(true)};
    remote_early_ask(r, &list, MESSAGE_ITEMS, r->count);
}

void change_pending_done(struct change_pending *p)
{
    for (size_t i = 0; i < p->count; i++)
        pending_done(&p->at[i]);
    free(p->at);
    free(p->lost);
    *p = (struct change_pending){.count = 0};
}

/* ---- choosing */

struct pending_change *change_pending_find(const struct change_pending *p, const char *id)
{
    for (size_t i = 0; i < p->count; i++)
        if (str_equal(p->at[i].change->id, id))
            return &p->at[i];
    return NULL;
}

bool change_pending_is_open(const struct pending_change *p)
{
    const enum change_state state = p->progress.state;
    return state == CHANGE_WAITING || state == CHANGE_READY || state == CHANGE_APPLYING;
}

enum change_ending change_pending_ending(const struct pending_change *p)
{
    if (p->progress.state == CHANGE_APPLIED)
        return ENDING_APPLIED;
    if (p->progress.state != CHANGE_OUTDATED)
        return ENDING_UNKNOWN;

    const bool is_complete = change_signatures_are_complete(&p->signatures);
    if (p->recorded_endings == ENDING_APPLIED && is_complete && !p->progress.is_refuted)
        return ENDING_APPLIED;
    if (p->recorded_endings == ENDING_LOST || p->recorded_endings == ENDING_CANCELLED)
        return p->recorded_endings;

    /* The signer stores all signatures at a majority before it publishes anything. */
    if (p->progress.is_refuted || (!is_complete && p->is_listed_by_majority))
        return p->is_cancelled || p->progress.is_given_up ? ENDING_CANCELLED : ENDING_LOST;
    return ENDING_UNKNOWN;
}

const char *change_pending_state_name(const struct pending_change *p)
{
    const enum change_ending ending = change_pending_ending(p);
    if (ending == ENDING_APPLIED)
        return change_state_name(CHANGE_APPLIED);

    /* The documents that would show it as applied may be replaced, or not have reached this machine yet. */
    const bool may_be_applied = p->progress.state == CHANGE_OUTDATED && ending == ENDING_UNKNOWN &&
                                change_signatures_are_complete(&p->signatures);
    if (may_be_applied)
        return "unknown";
    return change_state_name(ending == ENDING_CANCELLED ? CHANGE_CANCELLED : p->progress.state);
}

int change_pending_check_state(const struct pending_change *p, struct err *err)
{
    const char *id = p->change->id;
    const enum change_ending ending = change_pending_ending(p);
    if (p->progress.state == CHANGE_CANCELLED || ending == ENDING_CANCELLED)
        return err_set(err, ERR_USAGE, "change %s was cancelled", id);
    if (p->progress.state != CHANGE_OUTDATED)
        return 0;

    if (ending == ENDING_APPLIED)
        return err_set(err, ERR_USAGE,
                       "the signer has recorded change %s as applied, and the network has changed again since", id);
    if (change_repair_phase(p->change) < p->change->phase_count && change_signatures_are_complete(&p->signatures))
        return err_set(err, ERR_USAGE,
                       "change %s is outdated: %s. Its replacement may have begun, so `enfilade network status` says "
                       "what is left to do",
                       id, p->progress.why);
    if (ending == ENDING_LOST || p->change->restore_since_ms != 0)
        return err_set(err, ERR_USAGE, "change %s is outdated: %s; have it planned again", id, p->progress.why);
    return err_set(err, ERR_USAGE, "change %s is outdated: %s. " CHANGE_UNKNOWN_ENDING, id, p->progress.why);
}

bool change_pending_are_in_conflict(const struct pending_change *a, const struct pending_change *b)
{
    return !hash_equal(a->change->hash, b->change->hash) && change_pending_is_open(a) && change_pending_is_open(b) &&
           change_progress_conflicts(a->change, b->change);
}

const struct pending_change *change_pending_conflict(const struct change_pending *p, const struct pending_change *of)
{
    for (size_t i = 0; i < p->count; i++)
        if (change_pending_are_in_conflict(&p->at[i], of))
            return &p->at[i];
    return NULL;
}

const struct pending_change *change_pending_next(const struct change_pending *p)
{
    const struct pending_change *ready = NULL;
    for (size_t i = 0; i < p->count; i++) {
        if (p->at[i].progress.state == CHANGE_APPLYING)
            return &p->at[i];
        if (ready == NULL && p->at[i].progress.state == CHANGE_READY)
            ready = &p->at[i];
    }
    return ready;
}

/* ---- the summary */

struct summary {
    struct buf *out;
    size_t count;
};

static void mention(struct summary *s, const char *what, const char *name)
{
    s->count++;
    if (s->count <= SUMMARY_NAMES_MAX)
        buf_printf(s->out, "%s%s%s%s", s->count > 1 ? ", " : "", what, name[0] != '\0' ? " " : "", name);
}

static void mention_nodes(struct summary *s, const char *what, const struct document *in, const struct document *not_in)
{
    for (size_t i = 0; i < in->roster.count; i++)
        if (roster_find(not_in, bytes_str(in->roster.nodes[i].name)) == NULL)
            mention(s, what, in->roster.nodes[i].name);
}

static void mention_document(struct summary *s, const struct change_document *d)
{
    const size_t count = s->count;
    const struct document *next = d->next;
    if (next->type == DOCUMENT_ROSTER) {
        mention_nodes(s, "add node", next, d->before);
        mention_nodes(s, "remove node", d->before, next);
    }

    if (next->type == DOCUMENT_INVENTORY)
        for (size_t i = 0; i < next->inventory.count; i++)
            if (inventory_find(d->before, bytes_str(next->inventory.devices[i].id)) == NULL)
                mention(s, "add workload", next->inventory.devices[i].id);

    if (next->type == DOCUMENT_POLICY)
        mention(s, d->before == NULL ? "add policy" : "update policy", next->name);
    else if (s->count == count && next->type != DOCUMENT_STATUS)
        mention(s, "update the", document_type_name(next->type));
}

void change_pending_write_summary(const struct pending_change *p, struct buf *out)
{
    static const char *const verbs[CHANGE_EDIT_KINDS] = {
        [CHANGE_REVOKE_NODE] = "revoke node",
        [CHANGE_REVOKE_DEVICE] = "revoke workload",
        [CHANGE_REVOKE_KEY] = "revoke the key of",
        [CHANGE_HALT_POLICY] = "halt policy",
        [CHANGE_LIFT_HALT] = "lift the halt of",
        [CHANGE_LIFT_REVOCATION] = "lift the revocation of node",
        [CHANGE_LIFT_WITHDRAWAL] = "lift the withdrawal of envelope",
        [CHANGE_LIFT_DEVICE] = "lift the revocation of workload",
        [CHANGE_RESET_CLOCK] = "make clock reset",
        [CHANGE_DROP_DEVICES] = "drop revoked workloads:",
    };

    const struct change *c = p->change;
    struct summary s = {.out = out};
    for (const struct change_phase *phase = c->phases; phase < c->phases + c->phase_count; phase++) {
        const struct document *roster = change_last_roster(c);
        for (size_t i = 0; c->drop == NULL && i < phase->document_count; i++)
            mention_document(&s, &phase->documents[i]);
        if (phase->edits == NULL)
            continue;

        /* A plan also revokes each node that it removes, and mention_document has named those already. */
        for (const struct change_edit *e = phase->edits; e < phase->edits + phase->edit_count; e++)
            if (e->kind == CHANGE_LIFT_DEVICE && revoked_is_member_id(e->name))
                mention(&s, "lift the revocation of member", members_name_of(c->base_root, e->name));
            else if (e->kind == CHANGE_REVOKE_KEY)
                mention(&s, verbs[e->kind], change_key_name(c->network, e->key));
            else if (e->kind != CHANGE_REVOKE_NODE || phase->document_count == 0 ||
                     roster_find(roster, bytes_str(e->name)))
                mention(&s, verbs[e->kind], e->name);
    }

    if (s.count > SUMMARY_NAMES_MAX)
        buf_printf(out, ", and %zu more", s.count - SUMMARY_NAMES_MAX);
}

struct description change_pending_signers(const struct pending_change *p)
{
    struct description names = {""};
    for (size_t i = 0; i < p->signatures.signer_count; i++) {
        const struct note_key *key = p->signatures.signers[i].key;
        if (change_signatures_has(&p->signatures, key->public))
            description_add(&names, ", ", "%s", change_key_name(p->change->network, key));
    }
    return names;
}

const char *change_pending_how_to_sign(const struct pending_change *p)
{
    if (change_names_describe(p->change).text[0] == '\0') /* the signer service proposes renewals */
        return "Anybody can write a proposal, so they read it with `enfilade change show` before they sign.";
    return "They need the command from its proposer, and each line from its own sender, because anybody can write a "
           "proposal.";
}

/* ---- posting */

static int put(struct remote *r, const struct change *c, const char *suffix, struct msg_item item, struct err *err)
{
    char topic[TOPIC_SIZE];
    item.topic = bytes_str(topic_of(c, suffix, topic));
    if (item.expires_ms == 0)
        item.expires_ms = clock_system_now_ms() + ITEM_LIFETIME_MS;
    return remote_items_put(r, &item, err);
}

static void add_reader(struct msg_item *item, const struct root *base, const struct note_key *key)
{
    for (enum role role = 0; role < ROLE_COUNT; role++)
        if (role_keys_include(&base->role[role], key->public))
            return;
    for (size_t i = 0; i < item->readers.count; i++)
        if (bytes_equal(item->readers.at[i].hash, BYTES_OF(key->public)))
            return;

    if (item->readers.count < READERS_MAX)
        item->readers.at[item->readers.count++].hash = BYTES_OF(key->public);
}

int change_pending_post(struct remote *r, const struct change_signatures *s, struct err *err)
{
    const struct change *c = s->change;
    struct msg_hash readers[READERS_MAX];
    struct msg_item item = {.body = c->text, .readers.at = readers};

    /* The change names as its readers the status keys and the signers that have no role yet. */
    for (size_t i = 0; i < c->phase_count; i++) {
        const struct role_keys *status = &c->phases[i].root->root.role[ROLE_STATUS];
        for (size_t k = 0; k < status->count; k++)
            add_reader(&item, &c->base_root->root, &status->keys[k]);
    }
    for (size_t i = 0; i < s->signer_count; i++)
        add_reader(&item, &c->base_root->root, s->signers[i].key);

    TRY(put(r, c, "", item, err));
    for (size_t i = 0; i < s->signer_count; i++)
        if (s->signers[i].record.len > 0)
            TRY(change_pending_post_signature(r, c, buf_view(&s->signers[i].record), err));
    return 0;
}

int change_pending_post_signature(struct remote *r, const struct change *c, struct bytes record, struct err *err)
{
    return put(r, c, "/signatures", (struct msg_item){.body = record}, err);
}

int change_pending_post_requests(struct remote *r, const struct change *c, struct bytes fingerprints, struct err *err)
{
    return fingerprints.len > 0 ? put(r, c, "/requests", (struct msg_item){.body = fingerprints}, err) : 0;
}

int change_pending_cancel(struct remote *r, const struct change_signatures *s, const struct ed25519_signer *key,
                          struct err *err)
{
    CLEANUP(buf_done) struct buf body = {.max = 512};
    TRY(change_signatures_cancel(s, key, &body, err));
    if (!buf_ok(&body))
        return err_nomem(err);

    return put(r, s->change, "/cancelled", (struct msg_item){.body = buf_view(&body)}, err);
}

int change_pending_report(struct remote *r, const struct change_signatures *s, size_t phase, const char *failure,
                          struct err *err)
{
    struct description line = step_label(phase + 1);
    description_add(&line, "", "%s", failure);

    const struct msg_item item = {.body = bytes_str(line.text),
                                  .expires_ms = clock_system_now_ms() + RESULT_LIFETIME_MS};
    return put(r, s->change, "/result", item, err);
}

int change_pending_record(struct remote *r, const struct change *c, enum change_ending ending, struct err *err)
{
    CLEANUP(buf_done) struct buf note = {0};
    TRY(change_ending_sign(c, ending, &r->key->signer, &note, err));
    return put(r, c, CHANGE_ENDING_TOPIC, (struct msg_item){.body = buf_view(&note)}, err);
}

/* A cancelled change may still have a claim. One that starts from a newer status than `live` only seems outdated. */
bool change_pending_is_finished(const struct remote *r, const struct pending_change *p)
{
    const struct shelf *live = r->shelf;
    if (shelf_status(live) == NULL || r->status_count > 1)
        return false;

    const enum change_state state = change_progress_of(&p->signatures, live).state;
    if (state == CHANGE_OUTDATED)
        return change_progress_is_past_base(p->change, shelf_status(live));
    return state == CHANGE_APPLIED;
}

int change_pending_mark_finished(struct remote *r, const struct pending_change *p, struct err *err)
{
    const struct change *c = p->change;
    const struct root *last = &change_last_root(c)->root;
    const struct msg_item removal = {.expires_ms = clock_system_now_ms() + REMOVAL_KEPT_MS};
    const enum change_ending ending = change_pending_ending(p);
    if (ending != ENDING_UNKNOWN && p->recorded_endings == 0 && p->is_listed_by_majority)
        TRY(change_pending_record(r, c, ending, err));
    if (ending == ENDING_APPLIED && change_team_removes(&c->base_root->root, last, NULL))
        TRY(put(r, c, CHANGE_REMOVAL_TOPIC, removal, err));
    if (c->text.len > CHANGE_LARGE_LEN)
        TRY(put(r, c, CHANGE_LARGE_TOPIC, (struct msg_item){.body = BYTES_NONE}, err));
    return put(r, c, CHANGE_FINISHED_TOPIC, (struct msg_item){.body = BYTES_NONE}, err);
}
