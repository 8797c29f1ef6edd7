/* inbox: verifies notes and requests, and merges what the members report. */
#include "orchestrator/admin/commands/approve/inbox.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/crypto/note_keys.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/approve/board_documents.h"
#include "orchestrator/base/loop.h"
#include <stdlib.h>
#include <string.h>

#define SOURCES 3u /* ask this many nodes for the network's documents, because one may withhold a revocation */
#define REFETCH_MS 60000u

static struct shelf *shelf_of(const struct board_client *r)
{
    return depot_shelf(r->depot);
}

/* ---- notes */

static int open_under(const struct document *policy, struct bytes note, struct approval *ret)
{
    for (size_t i = 0; policy != NULL && i < policy->policy.approver_set_count; i++)
        if (approval_open_in(note, &policy->policy.approver_sets[i], ret, NULL) == 0 &&
            str_equal(ret->policy, policy->name) && str_equal(ret->network, policy->network))
            return 0;
    return ERR_SIGNATURE;
}

/* Returns false unless an approver of an active policy has signed the note, and it has not expired. */
static bool open_note(const struct shelf *shelf, struct bytes note, struct approval *ret)
{
    const struct document *status = shelf_last_status(shelf);
    if (status == NULL)
        return false;

    for (size_t i = 0; i < status->status.document_count; i++)
        if (open_under(shelf_policy_in_force(shelf, bytes_str(status->status.documents[i].name)), note, ret) == 0)
            return ret->expires_ms > now_ms();
    return false;
}

static const struct approval *add_note(struct inbox *d, const struct shelf *shelf, struct bytes note)
{
    struct approval a;
    if (!open_note(shelf, note, &a))
        return NULL;

    for (size_t i = 0; i < d->note_count; i++)
        if (hash_equal(d->notes[i]->hash, a.hash) && note_keys_find(&d->notes[i]->signer, 1, a.signer.public) != NULL)
            return d->notes[i];

    if (d->note_count == INBOX_NOTES_MAX)
        return NULL;
    d->notes[d->note_count] = alloc_zeroed(1, sizeof(a));
    *d->notes[d->note_count] = a;
    return d->notes[d->note_count++];
}

/* ---- names of secrets */

static void copy_name(const struct shelf *shelf, const struct document *envelope, char ret[SECRET_NAME_MAX + 1])
{
    if (envelope == NULL || envelope->envelope.secret_name[0] == '\0')
        return;

    /* Any owner can seal under any name, so the name is shown only if the root gives it to this owner. */
    const struct root_owner *owner = root_owner_of(&shelf_root(shelf)->root, envelope->envelope.secret_name);
    if (root_owner_has_key(owner, envelope->envelope.owner))
        memcpy(ret, envelope->envelope.secret_name, SECRET_NAME_MAX + 1);
}

void inbox_item_set_secret(struct inbox_item *m, const struct shelf *shelf, const struct document *envelope)
{
    copy_name(shelf, envelope, m->secret_name);
    m->key_use = envelope != NULL ? envelope->envelope.key.use : KEY_USE_NONE;
}

/* A request is shown only if all its secrets can be. */
static int list_secrets(const struct shelf *shelf, const struct chain *chain,
                        struct document *ret_envelopes[CHAIN_ENVELOPES_MAX], struct inbox_item *m, struct err *err)
{
    for (size_t i = 0; i < chain_envelope_count(chain); i++) {
        ret_envelopes[i] = shelf_find_hash(shelf, DOCUMENT_ENVELOPE, chain_envelope_hash(chain, i));
        if (ret_envelopes[i] == NULL)
            return err_set(err, ERR_DOCUMENTS, "one of its envelopes is not available");
        copy_name(shelf, ret_envelopes[i], i == 0 ? m->secret_name : m->others[i - 1].name);
        if (i > 0)
            memcpy(m->others[i - 1].id, ret_envelopes[i]->envelope.id, ENVELOPE_ID_LEN);
    }
    m->other_count = chain->other_count;
    m->key_use = chain->input.use;
    return 0;
}

/* Returns NULL if it has not been fetched. */
static const struct document *envelope_of(const struct shelf *shelf, const struct approval *standing)
{
    return shelf_find(shelf, DOCUMENT_ENVELOPE, bytes_str(hex_text(BYTES_OF(standing->secret)).text));
}

/* A standing approval has only the id of its secret. */
static void fetch_envelopes_of_standing(struct board_node *s)
{
    struct msg_document_want wants[FETCH_WANTS_MAX];
    char ids[FETCH_WANTS_MAX][2 * ENVELOPE_ID_LEN + 1];
    size_t count = 0;
    if (s->board == NULL)
        return;

    for (size_t i = 0; i < s->board->board.notes.count && count < FETCH_WANTS_MAX; i++) {
        struct approval a;
        if (!open_note(shelf_of(s->client), s->board->board.notes.at[i].text, &a) || a.kind != APPROVAL_STANDING ||
            envelope_of(shelf_of(s->client), &a) != NULL)
            continue;

        hex_encode(BYTES_OF(a.secret), ids[count]);
        wants[count] = (struct msg_document_want){.type = bytes_str("envelope"), .name = bytes_str(ids[count])};
        count++;
    }
    board_client_fetch(s, wants, count);
}

/* ---- items */

bool inbox_item_is_standing(const struct inbox_item *m)
{
    return m->c.asked.kind == APPROVAL_STANDING;
}

bool inbox_item_waits_for_user(const struct inbox_item *m)
{
    return m->obstacle == NULL && m->is_awaited;
}

struct inbox_item *inbox_item_copy(const struct inbox_item *m)
{
    struct inbox_item *copy = alloc_zeroed(1, sizeof(*copy));
    *copy = *m;
    document_ref(copy->policy);

    copy->tally = (struct approval_tally){.count = 0};
    memset(copy->refusals, 0, sizeof(copy->refusals));
    for (size_t i = 0; i < copy->report_count; i++)
        copy->reports[i].details = NULL;
    return copy;
}

void inbox_item_free(struct inbox_item *m)
{
    if (m == NULL)
        return;

    for (size_t i = 0; i < m->report_count; i++)
        message_free(m->reports[i].details);
    document_unref(m->policy);
    free(m);
}

bool inbox_item_is_same(const struct inbox_item *a, const struct inbox_item *b)
{
    return str_equal(a->id, b->id) && hash_equal(a->c.asked.subject, b->c.asked.subject) &&
           str_equal(a->c.asked.reason, b->c.asked.reason);
}

/* Returns report_count if the item lacks this report. */
static size_t find_report(const struct inbox_item *m, const uint8_t hash[HASH_LEN])
{
    size_t i = 0;
    while (i < m->report_count && !hash_equal(m->reports[i].hash, hash))
        i++;
    return i;
}

static void add_report(struct inbox_item *m, size_t member, struct bytes caller)
{
    uint8_t hash[HASH_LEN];
    sha256(caller, hash);

    const size_t i = find_report(m, hash);
    if (i == m->report_count) {
        if (message_unpack(MESSAGE_ENTRY_DETAILS, caller, &m->reports[i].details, NULL) != 0)
            return;
        memcpy(m->reports[m->report_count++].hash, hash, HASH_LEN);
    }
    m->reports[i].is_by[member] = true;
}

bool inbox_item_has_other_report(const struct inbox_item *earlier, const struct inbox_item *m)
{
    for (size_t i = 0; i < m->report_count; i++)
        if (find_report(earlier, m->reports[i].hash) == earlier->report_count)
            return true;
    return false;
}

size_t inbox_item_reporter_count(const struct inbox_item *m)
{
    size_t count = 0;
    for (size_t i = 0; i < m->member_count; i++)
        count += m->members[i].shows;
    return count;
}

static struct inbox_member *member_of(struct inbox_item *m, const char *node)
{
    for (size_t i = 0; i < m->member_count; i++)
        if (str_equal(m->members[i].node, node))
            return &m->members[i];
    return NULL;
}

/* Returns the existing item that equals `new`, or adds a copy. Returns NULL if the inbox is full or the node is not
 * a member. */
static struct inbox_item *find_or_add(struct inbox *d, struct inbox_item *new, const char *node)
{
    if (member_of(new, node) == NULL)
        return NULL;

    approval_short_id(&new->c.asked, new->id);
    for (size_t i = 0; i < d->count; i++)
        if (inbox_item_is_same(d->items[i], new))
            return member_of(d->items[i], node) != NULL ? d->items[i] : NULL;

    if (d->count == INBOX_MAX)
        return NULL;
    d->items[d->count] = inbox_item_copy(new);
    return d->items[d->count++];
}

static int check_request(const struct shelf *shelf, const struct msg_request *request, const struct document *chain,
                         struct document *const *envelopes, const struct inbox_item *m, struct err *err)
{
    const struct chain_world world = {
        .policy = m->policy, .roster = shelf_roster(shelf), .status = shelf_last_status(shelf)};
    const struct document *inventory = shelf_inventory(shelf);
    struct device device = {.id = ""};
    size_t refused = 0;
    TRY(chain_check_all(&world, envelopes, chain, now_ms(), &refused, err));

    int rc = devices_by_key(inventory, request->device_key.p, &device, err);
    if (rc == ERR_DOCUMENTS)
        return rc;

    /* Without this check, a node could show a request under the name of another workload. */
    if (inventory == NULL || !str_equal(m->c.asked.device, device.id))
        return err_set(err, ERR_DEVICE, "the inventory does not list its key as workload '%s'", m->c.asked.device);
    return rc == 0 ? revoked_check_device(world.status, bytes_str(device.id), err) : 0;
}

static int read_request(const struct shelf *shelf, const struct msg_request *request, struct inbox_item *ret,
                        struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *chain = NULL;
    const int rc = approval_context_from_request(shelf, request, &chain, &ret->c);
    if (rc != 0)
        return err_set(err, rc, "%s",
                       rc == ERR_DOCUMENTS ? "its policy or envelope is not available" : "it is malformed");

    struct document *envelopes[CHAIN_ENVELOPES_MAX];
    const struct chain_stage *stage = &chain->chain.stages[request->stage - 1];
    ret->policy = shelf_find_hash(shelf, DOCUMENT_POLICY, chain->chain.policy_hash);
    ret->until_ms = min_u64(request->until_ms, chain->expires_ms);
    for (; ret->member_count < stage->count; ret->member_count++)
        memcpy(ret->members[ret->member_count].node, stage->members[ret->member_count].node, sizeof(name_text));

    TRY(list_secrets(shelf, &chain->chain, envelopes, ret, err));
    if (mutant("DOCKET"))
        return 0;
    return check_request(shelf, request, chain, envelopes, ret, err);
}

static void add_request(struct inbox *d, const struct board_node *s, const struct msg_request *request)
{
    struct inbox_item new = {.member_count = 0}, *m = NULL;
    struct err why = {0};
    if (read_request(shelf_of(s->client), request, &new, &why) == 0) {
        m = find_or_add(d, &new, s->node);
        if (m == NULL)
            err_set(&why, ERR_STAGE, "that node is not a member of its stage, or there are too many requests");
    }
    if (m == NULL) {
        /* The check's own text for this case advises the workload. */
        const bool has_expired = why.code == ERR_EXPIRED && new.until_ms <= now_ms();
        err_set(&d->skipped, why.code, "skipped a request from %s: %s", s->node,
                has_expired ? "it has expired" : why.text);
        return;
    }

    struct inbox_member *member = member_of(m, s->node);
    if (!member->shows && request->caller.len > 0) /* so there is at most one report for each member */
        add_report(m, (size_t)(member - m->members), request->caller);
    member->shows = true;
    WORDS_COPY_BYTES(member->from, request->from);

    /* Take the latest, so that one member cannot make it expire. */
    m->until_ms = max_u64(m->until_ms, new.until_ms);
    m->is_awaited = m->is_awaited || request->is_awaited != 0;
}

static void add_standing(struct inbox *d, const struct board_node *s, const struct approval *a)
{
    struct inbox_item new = {.c.asked = *a, .until_ms = a->expires_ms, .is_awaited = true};
    new.policy = shelf_policy_in_force(shelf_of(s->client), bytes_str(a->policy));
    inbox_item_set_secret(&new, shelf_of(s->client), envelope_of(shelf_of(s->client), a));

    for (size_t i = 0; i < new.policy->policy.stage_count &&new.c.terms == NULL; i++) {
        const struct policy_stage *stage = &new.policy->policy.stages[i];
        const struct approvals_terms *terms = approvals_in(&stage->factors);
        if (terms != NULL && terms->standing_uses > 0 && str_equal(stage->name, a->stage) &&
            str_equal(terms->text, a->text))
            new.c.terms = terms;
    }

    for (; new.member_count < a->share_count; new.member_count++)
        memcpy(new.members[new.member_count].node, a->shares[new.member_count].node, sizeof(name_text));
    if (new.c.terms == NULL)
        return;

    struct inbox_item *m = find_or_add(d, &new, s->node);
    if (m == NULL)
        return;

    struct inbox_member *member = member_of(m, s->node);
    member->shows = true;
    for (size_t i = 0; i < s->board->board.uses.count; i++)
        if (bytes_equal(s->board->board.uses.at[i].standing, BYTES_OF(a->hash)))
            member->used = s->board->board.uses.at[i].count % (STANDING_USES_MAX + 1);
}

/* Self-approval cannot be checked here, because the requester is known only when the approval is used. */
static void add_to_standing(struct inbox_item *m, const struct document *status, const struct approval *a)
{
    if (!hash_equal(a->subject, m->c.asked.subject) || !str_equal(a->policy, m->c.asked.policy))
        return;
    if (a->kind == APPROVAL_WITHDRAWAL)
        m->tally.no = a;
    else if (a->kind == APPROVAL_STANDING && m->tally.count < APPROVALS_COUNT_MAX &&
             approver_by_key(m->c.terms->set, a->signer.public) != NULL &&
             !status_revokes(status, REVOKED_APPROVER, BYTES_OF(a->signer.public)))
        m->tally.yes[m->tally.count++] = a;
}

bool inbox_tally_has(const struct approval_tally *tally, const char *name)
{
    for (size_t i = 0; i < tally->count; i++)
        if (str_equal(tally->yes[i]->signer.name, name))
            return true;
    return false;
}

static const char *find_obstacle(const struct inbox_item *m, const struct document *status)
{
    if (m->me == NULL)
        return "you are not one of its approvers";
    if (m->tally.no != NULL)
        return inbox_item_is_standing(m) ? "it has been withdrawn" : "it has been refused";
    if (inbox_item_is_standing(m) && status_revokes(status, REVOKED_STANDING, BYTES_OF(m->c.asked.hash)))
        return "the status document revokes it";

    if (inbox_tally_has(&m->tally, m->me->key.name))
        return "you have approved it";
    if (m->tally.count >= m->c.terms->count)
        return "it has all its approvals";
    if (!inbox_item_is_standing(m) && approver_is_requester(m->c.terms->set, m->me, m->c.asked.device))
        return "it comes from one of your own workloads, so others must approve it";
    return NULL;
}

struct approval_tally inbox_tally(const struct inbox *d, const struct board_client *r, const struct inbox_item *m)
{
    struct approval_tally tally = {.count = 0};
    for (size_t i = 0; i < d->note_count; i++)
        if (d->notes[i]->kind != APPROVAL_STANDING)
            approval_tally_add(&m->c, shelf_last_status(shelf_of(r)), now_ms(), d->notes[i], &tally);
    return tally;
}

static void count_approvals(const struct inbox *d, const struct board_client *r, struct inbox_item *m)
{
    const struct document *status = shelf_last_status(shelf_of(r));
    if (inbox_item_is_standing(m))
        for (size_t i = 0; i < d->note_count; i++)
            add_to_standing(m, status, d->notes[i]);
    else
        m->tally = inbox_tally(d, r, m);

    m->me = approver_by_key(m->c.terms->set, r->user_key->signer.public);
    m->obstacle = find_obstacle(m, status);
}

static void add_board(struct inbox *d, struct board_node *s)
{
    const struct msg_board *board = &s->board->board;
    for (size_t i = 0; i < board->requests.count; i++)
        add_request(d, s, &board->requests.at[i]);
    for (size_t i = 0; i < board->notes.count; i++) {
        const struct approval *a = add_note(d, shelf_of(s->client), board->notes.at[i].text);
        if (a != NULL && a->kind == APPROVAL_STANDING)
            add_standing(d, s, a);
    }
    ended_list_add(&d->ended, s);
}

int inbox_fill(struct inbox *d, struct board_client *r, struct err *err)
{
    uint64_t now = loop_now_ms(r->loop);
    bool is_due = d->fetched_ms == 0 || now - d->fetched_ms > REFETCH_MS || d->skipped.code != 0;
    size_t asked = 0;
    inbox_done(d);
    if (is_due)
        d->fetched_ms = now;

    for (size_t i = 0; i < r->count; i++) {
        if (r->nodes[i]->board == NULL)
            continue;
        board_documents_fetch(r->nodes[i],
                              (is_due && asked < SOURCES) || shelf_fresh(shelf_of(r), now_ms(), NULL) != 0);
        asked++;
    }
    if (!d->is_for_draft)
        for (size_t i = 0; i < r->count; i++)
            fetch_envelopes_of_standing(r->nodes[i]);
    TRY(shelf_fresh(shelf_of(r), now_ms(), err));

    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->board != NULL)
            add_board(d, r->nodes[i]);
    for (size_t i = 0; i < d->count; i++)
        count_approvals(d, r, d->items[i]);
    return 0;
}

void inbox_add_ended(struct inbox *d, const struct board_client *r, const char *id)
{
    const size_t listed_count = d->count;
    for (size_t i = 0; i < d->ended.count; i++) {
        const struct ended_report *report = d->ended.at[i];
        if (!str_equal(report->id, id))
            continue;
        board_documents_fetch_for(report->source, report->request);
        add_request(d, report->source, report->request);
    }

    for (size_t i = listed_count; i < d->count; i++)
        count_approvals(d, r, d->items[i]);
}

void inbox_done(struct inbox *d)
{
    ended_list_done(&d->ended);
    for (size_t i = 0; i < d->count; i++)
        inbox_item_free(d->items[i]);
    for (size_t i = 0; i < d->note_count; i++)
        free(d->notes[i]);
    d->count = d->note_count = 0;
    d->skipped = (struct err){0};
}

const struct inbox_item *inbox_find_same(const struct inbox *d, const struct inbox_item *m)
{
    for (size_t i = 0; i < d->count; i++)
        if (inbox_item_is_same(d->items[i], m))
            return d->items[i];
    return NULL;
}

/* Returns how many items have an id that begins with `id`, and sets `ret` to the first. */
static size_t find_by_prefix(const struct inbox *d, const char *id, struct inbox_item **ret)
{
    size_t found = 0;
    for (size_t i = 0; i < d->count; i++) {
        if (strncmp(d->items[i]->id, id, strlen(id)) != 0)
            continue;
        if (found == 0)
            *ret = d->items[i];
        found++;
    }
    return found;
}

int inbox_find(const struct inbox *d, const char *id, struct inbox_item **ret, struct err *err)
{
    const size_t found = id[0] != '\0' ? find_by_prefix(d, id, ret) : 0;
    const struct ended_report *ended = ended_list_find(&d->ended, id);

    if (found == 0 && ended != NULL)
        return err_set(err, ERR_NOT_FOUND, "request %s has ended (%s according to %s), so an answer has no effect",
                       ended->id, walk_end_request_name(ended->ending), ended->node);
    if (found == 0)
        return err_set(err, ERR_NOT_FOUND,
                       "no request with the id %.32s is waiting for you: it may have expired, or its nodes may be "
                       "unreachable; `enfilade approve` lists the current ones",
                       id);
    if (found > 1)
        return err_set(err, ERR_USAGE, "%zu ids begin with %s: give a longer prefix", found, id);
    return 0;
}
