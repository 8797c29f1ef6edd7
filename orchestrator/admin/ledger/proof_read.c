/* proof_read: reads the frames of a proof, and checks each against the signatures and hashes before it. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/ledger/cosign.h"
#include "common/ledger/subtrees.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/ledger/log_check.h"
#include "orchestrator/admin/ledger/proof.h"
#include "orchestrator/admin/ledger/row_parts.h"
#include "proto/frame.h"
#include <stdlib.h>

#define DOCUMENTS_BYTES_MAX ((size_t)64 << 20) /* of the roots and rosters together */

struct reading {
    struct proof *proof;
    FILE *file;
    struct frame_reader *frames;
    uint8_t block[16384];
    struct bytes unread;   /* in the block */
    struct message *frame; /* the next one to be taken; NULL at the end of the file */
    const struct proof_question *question;
    uint64_t entry_count;
    size_t document_bytes;
};

/* ---- the file */

static int read_header(struct reading *r, struct err *err)
{
    struct proof *p = r->proof;
    char line[160] = "", since[20], until[20], canonical[sizeof(line)];
    if (fgets(line, sizeof(line), r->file) == NULL && ferror(r->file))
        return err_set(err, ERR_IO, "it cannot be read");

    if (sscanf(line, "enfilade-proof/v1 %64s %19s %19s", p->policy, since, until) == 3) {
        p->since_ms = strtoull(since, NULL, 10);
        p->until_ms = strtoull(until, NULL, 10);
    }
    (void)snprintf(canonical, sizeof(canonical), PROOF_HEADER, p->policy, p->since_ms, p->until_ms);

    if (p->until_ms > 0 && strstr(line, "\r\n") != NULL)
        return err_set(err, ERR_FORMAT,
                       "its line ends were converted to CRLF. A proof is a binary file, so have it sent again, for "
                       "example in a zip archive");

    const bool has_period = p->since_ms < p->until_ms && p->until_ms <= PROOF_NO_END;
    if (!str_equal(line, canonical) || !name_ok(bytes_str(p->policy)) || !has_period)
        return err_set(err, ERR_FORMAT, "it is not a proof; `enfilade audit report --proof` makes one");
    return 0;
}

/* A proof that was made without an end can answer for any end that it covers. */
static int check_question(const struct proof *p, const struct proof_question *q, struct err *err)
{
    const bool is_open = p->until_ms == PROOF_NO_END;
    const bool has_policy = q->policy == NULL || str_equal(q->policy, p->policy);
    const bool has_since = q->since_ms == PROOF_NO_END || q->since_ms == p->since_ms;
    const bool has_until =
        q->until_ms == PROOF_NO_END || (is_open ? q->until_ms > p->since_ms : q->until_ms == p->until_ms);
    if ((has_policy && has_since && has_until) || mutant("PROOF_QUESTION"))
        return 0;

    return err_set(err, ERR_UNAVAILABLE,
                   "it is about the policy %s from %s until %s. Ask its maker for a proof of %s that you mean",
                   p->policy, time_text(p->since_ms).text, is_open ? "it was made" : time_text(p->until_ms).text,
                   has_policy ? "the period" : "the policy");
}

static bool is_allowed(void *, enum message_type type)
{
    return type == MESSAGE_DOCUMENTS || type == MESSAGE_ENTRIES || type == MESSAGE_SUBTREES || type == MESSAGE_SALTS;
}

static int advance(struct reading *r, struct err *err)
{
    message_free(r->frame);
    r->frame = NULL;
    while (r->frame == NULL) {
        if (r->unread.len == 0)
            r->unread = BYTES(r->block, fread(r->block, 1, sizeof(r->block), r->file));
        if (ferror(r->file))
            return err_set(err, ERR_IO, "it cannot be read");
        if (r->unread.len == 0)
            return frame_reader_idle(r->frames) ? 0 : err_set(err, ERR_FORMAT, "it ends within a frame");
        TRY(frame_reader_feed(r->frames, &r->unread, &r->frame, err));
    }
    return 0;
}

static bool is_next(const struct reading *r, enum message_type type)
{
    return r->frame != NULL && r->frame->type == type;
}

/* Returns the next frame's note if it has this type, and otherwise an empty one. */
static struct bytes next_note(const struct reading *r, enum document_type type)
{
    char line[32];
    const size_t len = (size_t)snprintf(line, sizeof(line), "enfilade: %s/v1\n", document_type_name(type));
    if (!is_next(r, MESSAGE_DOCUMENTS) || r->frame->documents.notes.count != 1)
        return BYTES_NONE;

    const struct bytes note = r->frame->documents.notes.at[0].text;
    return note.len > len && memcmp(note.p, line, len) == 0 ? note : BYTES_NONE;
}

/* ---- documents */

static int check_room(struct reading *r, size_t count, struct bytes note, struct err *err)
{
    r->document_bytes += note.len;
    if (count == PROOF_ITEMS_MAX || r->document_bytes > DOCUMENTS_BYTES_MAX)
        return err_set(err, ERR_UNAVAILABLE, "it has too many documents");
    return 0;
}

static int read_roots(struct reading *r, struct err *err)
{
    struct proof *p = r->proof;
    p->trusted_root = SIZE_MAX;
    for (struct bytes note; (note = next_note(r, DOCUMENT_ROOT)).len > 0;) {
        const struct document *before = p->trusted_root != SIZE_MAX ? p->roots[p->root_count - 1] : NULL;
        TRY(check_room(r, p->root_count, note, err));
        TRY(document_open(note, (struct document_trust){.root = before}, "a root", &p->roots[p->root_count], err));

        const struct document *root = p->roots[p->root_count++];
        if (before != NULL && root->version <= before->version)
            return err_set(err, ERR_ORDER, "its roots are out of order");
        if (before == NULL && (hash_equal(root->hash, r->question->root_hash) || mutant("PROOF_ROOT")))
            p->trusted_root = p->root_count - 1;
        if (p->trusted_root != SIZE_MAX && root->root.clock_resets > p->clock_resets)
            p->clock_resets = root->root.clock_resets;
        TRY(advance(r, err));
    }

    if (p->trusted_root == SIZE_MAX)
        return err_set(err, ERR_UNAVAILABLE,
                       "it has no root with that hash. Use the hashes that you got when the proof was made. If you "
                       "did, it is not a proof of that network");
    p->newest_root = p->root_count - 1;
    return 0;
}

static int add_roster(struct reading *r, struct bytes note, struct err *err)
{
    struct proof *p = r->proof;
    CLEANUP_POINTER(document_unref) struct document *roster = NULL;
    size_t judge = p->root_count;
    TRY(check_room(r, p->roster_count, note, err));
    while (roster == NULL && judge-- > 0)
        (void)!document_open(note, (struct document_trust){.root = p->roots[judge]}, "", &roster, NULL);
    if (roster == NULL)
        return err_set(err, ERR_SIGNATURE, "none of its roots verifies one of its rosters");

    p->is_ignored[p->roster_count] = judge < p->trusted_root;
    p->rosters[p->roster_count++] = document_ref(roster);
    if (judge < p->trusted_root)
        return 0;

    if (judge < p->newest_root)
        p->newest_root = judge;
    if (p->roster == NULL || p->is_pinned || roster->version >= p->roster->version)
        p->roster = roster;
    return 0;
}

static int read_rosters(struct reading *r, struct err *err)
{
    struct proof *p = r->proof;
    p->is_pinned = r->question->roster_hash != NULL;
    for (struct bytes note; (note = next_note(r, DOCUMENT_ROSTER)).len > 0;) {
        TRY(add_roster(r, note, err));
        TRY(advance(r, err));
    }
    if (p->roster == NULL)
        return err_set(err, ERR_UNAVAILABLE, "it has no roster that this root verifies; try an older root");

    if (p->is_pinned && !hash_equal(p->roster->hash, r->question->roster_hash) && !mutant("PROOF_ROSTER"))
        return err_set(err, ERR_UNAVAILABLE,
                       "its newest roster does not have that hash. Use the hashes that you got when the proof was "
                       "made. If you did, do not trust it, and ask for a new proof");
    return 0;
}

static const struct proof_policy *find_policy(const struct proof *p, const uint8_t hash[HASH_LEN])
{
    for (size_t i = 0; i < p->policy_count; i++)
        if (memcmp(p->policies[i].hash, hash, HASH_LEN) == 0)
            return &p->policies[i];
    return NULL;
}

static int add_policy(struct proof *p, struct bytes text, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (p->policy_count == PROOF_ITEMS_MAX)
        return err_set(err, ERR_UNAVAILABLE, "it has too many policies");
    TRY(document_parse(text, "a policy", &d, err));

    struct proof_policy *added = &p->policies[p->policy_count++];
    *added = (struct proof_policy){.is_other = !str_equal(d->name, p->policy),
                                   .need = walk_end_fewest_grants(&d->policy, 0),
                                   .need_but_last = walk_end_fewest_grants(&d->policy, 1)};
    added->lifetime_ms = d->policy.chain_lifetime_ms + UINT64_C(2) * CLOCK_SKEW_MS;
    sha256(text, added->hash);

    for (size_t i = 0; i < d->policy.template_count; i++)
        for (size_t k = 0; k < d->policy.templates[i].stage_count; k++)
            added->has_local_stage |= d->policy.templates[i].stages[k].audit == AUDIT_LOCAL;
    p->has_local_stage |= !added->is_other && added->has_local_stage;
    return 0;
}

/* ---- heads */

static const struct roster_node *author_in(const struct document *roster, const char *name)
{
    const struct roster_node *node = roster_find(roster, bytes_str(name));
    return node != NULL && (node->roles & NODE_HSM) != 0 ? node : NULL;
}

/* The rosters that listed a former node may have been signed by administrators who have left too. */
static int find_former_key(const struct document *roster, const char *name, struct note_key *ret, struct err *err)
{
    char origin[NOTE_NAME_MAX + 1];
    (void)snprintf(origin, sizeof(origin), "%s/%s/log", roster->network, name);
    for (size_t i = roster->roster.former_count; i-- > 0;)
        if (str_equal(roster->roster.former[i].name, name))
            return note_key_make(origin, roster->roster.former[i].log_key, ret);

    return err_set(err, ERR_UNAVAILABLE,
                   "no roster that this root verifies has the key of the log of %s; try an older root", name);
}

static int find_key(const struct proof *p, const char *name, struct note_key *ret, struct err *err)
{
    const struct note_key *key = NULL;
    for (size_t i = 0; i < p->roster_count; i++) {
        const struct roster_node *node = p->is_ignored[i] ? NULL : author_in(p->rosters[i], name);
        if (node != NULL && key != NULL && memcmp(key->public, node->log.public, sizeof(key->public)) != 0)
            return err_set(err, ERR_UNAVAILABLE, "its rosters give %s two different logs", name);
        if (node != NULL)
            key = &node->log;
    }

    if (key == NULL)
        return find_former_key(p->roster, name, ret, err);
    *ret = *key;
    return 0;
}

bool proof_is_confirmed(const struct document *roster, const char *node, struct bytes note)
{
    const struct roster_node *author = author_in(roster, node);
    struct mirrors mirrors;
    struct checkpoint checkpoint;
    mirrors.count = roster_mirrors(roster, bytes_str(node), mirrors.key);
    return author != NULL && checkpoint_confirmed(note, &author->log, &mirrors, &checkpoint, NULL) == 0;
}

static int take_subtrees(const struct proof *p, struct proof_log *log, const struct note_key *key,
                         const struct msg_subtrees *s, struct err *err)
{
    struct checkpoint claimed = {0};
    if (s->confirmed.len > 0)
        TRY(checkpoint_open(s->confirmed, key, &claimed, err));

    /* The mirrors of any roster but the pinned one may be made up, or may have left. */
    for (size_t i = 0; i < p->roster_count && log->confirmed.size < claimed.size; i++) {
        const bool is_trusted =
            p->is_pinned && !mutant("PROOF_MIRRORS") ? p->rosters[i] == p->roster : !p->is_ignored[i];
        if ((is_trusted && proof_is_confirmed(p->rosters[i], log->name, s->confirmed)) || mutant("PROOF_QUORUM"))
            log->confirmed = claimed;
    }

    const uint64_t end = log->confirmed.size > 0 ? log->confirmed.size : log->head.size;
    const bool is_in_order = log->from < end && claimed.size <= log->head.size && log->head.size < MERKLE_SIZE_MAX;
    if (!is_in_order || !subtrees_append(&log->range, log->from, s->hashes))
        return err_set(err, ERR_INTEGRITY, "the sizes and hashes in the head of %s do not fit together", log->name);
    return 0;
}

int proof_count_entries(uint64_t count, uint64_t *io_total, struct err *err)
{
    if (count > PROOF_ENTRIES_MAX - *io_total)
        return err_set(err, ERR_UNAVAILABLE,
                       "a proof holds every entry from a day before its period until it is made, and these are more "
                       "than its limit of %u. Make it with a later --since, and use saved proofs for the time before",
                       PROOF_ENTRIES_MAX);
    *io_total += count;
    return 0;
}

static int read_head(struct reading *r, struct err *err)
{
    struct proof *p = r->proof;
    struct checkpoint claimed;
    struct bytes network, node;
    TRY(checkpoint_peek(r->frame->entries.checkpoint, &claimed, err));

    struct proof_log *log = NULL;
    if (checkpoint_origin_split(bytes_str(claimed.origin), &network, &node))
        log = proof_log_of(p, node);
    if (log == NULL || p->log_count != ++p->head_count)
        return err_set(err, ERR_FORMAT, "a log has two heads, or an invalid name");

    struct note_key key;
    TRY(find_key(p, log->name, &key, err));
    TRY(checkpoint_open(r->frame->entries.checkpoint, &key, &log->head, err));
    log->from = r->frame->entries.from;
    log->is_member = author_in(p->roster, log->name) != NULL;

    TRY(advance(r, err));
    if (!is_next(r, MESSAGE_SUBTREES))
        return err_set(err, ERR_FORMAT, "the head of %s is incomplete", log->name);
    TRY(take_subtrees(p, log, &key, &r->frame->subtrees, err));
    TRY(proof_count_entries(log->head.size - log->from, &r->entry_count, err));
    return advance(r, err);
}

/* ---- entries */

static int fail_full(struct err *err)
{
    return err_set(err, ERR_NOMEM, "its walks do not fit into memory; make proofs of shorter periods");
}

static int keep(struct proof *p, struct bytes data, struct bytes *ret, struct err *err)
{
    void *copy = arena_alloc(&p->memory, data.len, 1);
    if (copy == NULL)
        return fail_full(err);
    *ret = BYTES(memcpy(copy, data.p, data.len), data.len);
    return 0;
}

/* Free *ret_details also after an error. */
static int open_row(const struct proof *p, const struct msg_entry *e, const struct msg_salt *row,
                    struct message **ret_details, struct err *err)
{
    if (row->index != e->index)
        return err_set(err, ERR_FORMAT, "its salt is for another entry");

    TRY(message_unpack(MESSAGE_ENTRY_DETAILS, row->details, ret_details, err));
    const struct msg_entry_details *d = &(*ret_details)->entry_details;
    const bool has_lengths = row->salt.len == SALT_LEN && d->device_key.len == HASH_LEN;
    if (!(has_lengths && entry_row_details_fit(p->roster->network, e, row->salt, d)) && !mutant("PROOF_SALT"))
        return err_set(err, ERR_INTEGRITY, "it does not commit to the secret and the workload that the proof states");
    return 0;
}

static int read_versions(struct reading *r, const struct msg_entry *e, struct proof_event *event, struct err *err)
{
    CLEANUP(buf_done) struct buf lines;
    buf_init(&lines, (size_t)ROW_VERSIONS_MAX * ROW_DESCRIPTION_MAX);
    for (size_t i = 0; i < r->frame->salts.salts.count; i++) {
        const struct msg_salt *row = &r->frame->salts.salts.at[i];
        CLEANUP_POINTER(message_free) struct message *m = NULL;
        TRY(open_row(r->proof, e, row, &m, err));

        row_parts_describe_version(row->holders, &m->entry_details, &lines);
        buf_str(&lines, "\n");
    }

    r->proof->disputed_count++;
    return buf_ok(&lines) ? keep(r->proof, buf_view(&lines), &event->versions, err) : err_nomem(err);
}

static int read_salt(struct reading *r, const struct msg_entry *e, struct proof_event *event, struct err *err)
{
    const struct msg_salt *row = r->frame->salts.salts.at;
    const size_t count = r->frame->salts.salts.count;
    if (count == 0 || count > ROW_VERSIONS_MAX)
        return err_set(err, ERR_FORMAT, "it has %zu salts", count);
    if (count > 1)
        TRY(read_versions(r, e, event, err));

    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(open_row(r->proof, e, row, &m, err));
    const struct msg_entry_details *d = &m->entry_details;
    const struct message proven = {.type = MESSAGE_ENTRY_DETAILS,
                                   .entry_details = {.owner = d->owner, .id = d->id, .device = d->device}};
    CLEANUP(buf_done) struct buf packed;
    buf_init(&packed, row->details.len);
    TRY(message_pack(&proven, &packed, err));
    TRY(keep(r->proof, buf_view(&packed), &event->total_key, err));
    buf_put(&packed, d->device_key);
    if (!buf_ok(&packed))
        return err_nomem(err);
    sha256(buf_view(&packed), event->opened);
    event->has_name = d->name.len > 0;

    TRY(keep(r->proof, row->details, &event->details, err));
    return advance(r, err);
}

/* Keeps the entry if it counts, and moves past its frame and its salt. */
static int read_event(struct reading *r, struct proof_log *log, const struct msg_entry *e, struct err *err)
{
    struct proof *p = r->proof;
    const bool is_of_walk = e->walk_id.len > 0 && e->time_ms < p->until_ms + PROOF_MARGIN_MS;
    if (is_of_walk && e->type == ENTRY_DENY && e->policy_hash.len == 0)
        buf_put(&p->other_denials, e->walk_id);
    if (!is_of_walk || e->policy_hash.len == 0)
        return buf_ok(&p->other_denials) ? advance(r, err) : fail_full(err);

    struct proof_event event = {.index = e->index,
                                .time_ms = e->time_ms,
                                .is_grant = entry_is_grant(e),
                                .log = log,
                                .policy = find_policy(p, e->policy_hash.p)};
    if (event.policy != NULL ? event.policy->is_other : mutant("PROOF_POLICY"))
        return advance(r, err);

    p->shows_policy |= event.policy != NULL;
    memcpy(event.walk_id, e->walk_id.p, WALK_ID_LEN);
    memcpy(event.policy_hash, e->policy_hash.p, HASH_LEN);
    if (event.is_grant && e->approvers.count > 0)
        TRY(keep(p, r->frame->entries.entries.at[0].entry, &event.entry, err));
    TRY(advance(r, err));

    if (event.is_grant && e->time_ms >= p->since_ms && e->time_ms < p->until_ms) {
        event.is_in_period = e->time_ms < r->question->until_ms;
        p->missing_policies += event.is_in_period && event.policy == NULL;
        if (is_next(r, MESSAGE_SALTS))
            TRY(read_salt(r, e, &event, err));
    }

    buf_put(&p->events, BYTES(&event, sizeof(event)));
    return buf_ok(&p->events) ? 0 : fail_full(err);
}

static int read_policies(struct reading *r, struct err *err)
{
    for (struct bytes text; (text = next_note(r, DOCUMENT_POLICY)).len > 0;) {
        TRY(add_policy(r->proof, text, err));
        TRY(advance(r, err));
    }
    return 0;
}

static int read_entry(struct reading *r, struct proof_log *log, struct err *err)
{
    TRY(read_policies(r, err));
    if (!is_next(r, MESSAGE_ENTRIES) || r->frame->entries.entries.count != 1)
        return err_set(err, ERR_FORMAT, "it is missing");

    CLEANUP_POINTER(message_free) struct message *m = NULL;
    const struct bytes bytes = r->frame->entries.entries.at[0].entry;
    TRY(entry_parse(bytes, &m, err));
    if (r->frame->entries.from != log->range.size || m->entry.index != log->range.size)
        return err_set(err, ERR_INTEGRITY, "another entry stands in its place");

    uint8_t leaf[HASH_LEN], root[HASH_LEN];
    merkle_leaf(bytes, leaf);
    merkle_range_append(&log->range, leaf, NULL, NULL);
    merkle_range_root(&log->range, root);
    buf_put(&r->proof->tree_roots, BYTES_OF(root));
    if (log->range.size == log->confirmed.size)
        TRY(log_check_range(&log->range, &log->confirmed, err));
    if (log->range.size == log->head.size)
        TRY(log_check_range(&log->range, &log->head, err));

    TRY(proof_logs_add(r->proof, log, &m->entry, err));
    return read_event(r, log, &m->entry, err);
}

static int read_all(struct reading *r, struct err *err)
{
    struct proof *p = r->proof;
    TRY(read_header(r, err));
    TRY(check_question(p, r->question, err));
    TRY(advance(r, err));
    TRY(read_roots(r, err));
    TRY(read_rosters(r, err));

    while (is_next(r, MESSAGE_ENTRIES) && r->frame->entries.entries.count == 0)
        TRY(read_head(r, err));

    for (struct proof_log *log = p->logs; log < p->logs + p->head_count; log++) {
        log->roots_at = p->tree_roots.len;
        for (uint64_t index = log->from; index < log->head.size; index++) {
            const int rc = read_entry(r, log, err);
            if (rc != 0)
                return err_wrap(err, rc, "entry %" PRIu64 " of %s", index, log->name);
        }
    }

    p->until_ms = min_u64(p->until_ms, r->question->until_ms);
    return r->frame == NULL ? 0 : err_set(err, ERR_ORDER, "it has a frame that does not belong there");
}

int proof_read(FILE *file, const struct proof_question *q, uint64_t now_ms, struct proof **ret, struct err *err)
{
    struct proof *p = alloc_zeroed(1, sizeof(*p));
    p->memory.max = PROOF_BYTES_MAX;
    buf_init(&p->events, PROOF_BYTES_MAX);
    buf_init(&p->other_denials, PROOF_BYTES_MAX);
    buf_init(&p->gaps, PROOF_BYTES_MAX);
    buf_init(&p->last_items, PROOF_BYTES_MAX);
    buf_init(&p->mentions, PROOF_BYTES_MAX);
    buf_init(&p->tree_roots, PROOF_BYTES_MAX);

    struct reading r = {.proof = p, .file = file, .question = q};
    int rc = frame_reader_new(is_allowed, NULL, &r.frames) == 0 ? read_all(&r, err) : err_nomem(err);
    message_free(r.frame);
    frame_reader_free(r.frames);

    if (rc == 0)
        rc = proof_logs_judge(p, now_ms, err);
    if (rc == 0) {
        *ret = p;
        return 0;
    }

    /* The documents' parsers have errors for which another command would blame the user. */
    proof_free(p);
    const bool is_altered = rc != ERR_UNAVAILABLE && rc != ERR_IO && rc != ERR_NOMEM;
    return is_altered ? err_wrap(err, ERR_INTEGRITY, "the proof does not verify") : rc;
}

void proof_free(struct proof *p)
{
    for (size_t i = 0; i < p->root_count; i++)
        document_unref(p->roots[i]);
    for (size_t i = 0; i < p->roster_count; i++)
        document_unref(p->rosters[i]);

    free(p->walks);
    buf_done(&p->events);
    buf_done(&p->other_denials);
    buf_done(&p->gaps);
    buf_done(&p->last_items);
    buf_done(&p->mentions);
    buf_done(&p->tree_roots);
    arena_done(&p->memory);
    free(p);
}
