/* proof_make: collects a proof from the nodes, and verifies it before it saves it. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/audit/proof_commands.h"
#include "orchestrator/admin/ledger/coverage.h"
#include "orchestrator/admin/ledger/log_reader.h"
#include "orchestrator/admin/ledger/progress.h"
#include "orchestrator/admin/ledger/row_finder.h"
#include "proto/frame.h"
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct request {
    struct audit_given given; /* first, because audit_run passes its address on */
    uint64_t since_ms, until_ms;
    bool json;
};

struct source { /* of one log of the coverage */
    bool is_wanted;
    const struct roster_node *author;
    const struct client_node *holder; /* NULL if no node has it */
    struct message *subtrees;         /* with the confirmed checkpoint */
    uint64_t from, size;              /* the entries that remain to be copied */
};

struct making {
    const struct request *request;
    struct history history;
    struct coverage coverage;
    struct source sources[COVERAGE_LOGS_MAX];
    struct proof_policy policies[PROOF_ITEMS_MAX]; /* is_other: also if its text is not known */
    size_t policy_count;
    FILE *file;
    char path[PATH_MAX];          /* of that file, until it is renamed */
    uint8_t first_root[HASH_LEN]; /* its hash */
    uint64_t entry_count;         /* according to the heads that were written */
    struct proof *proof;

    size_t log; /* the one that is being copied */
    struct row_finder rows;
    const char *false_holder; /* of the last warning */
};

static int write_frame(const struct making *m, const struct message *frame, struct err *err)
{
    CLEANUP(buf_done) struct buf bytes;
    buf_init(&bytes, FRAME_HEADER + message_max(frame->type));
    TRY(frame_pack(frame, &bytes, err));
    return fwrite(bytes.p, 1, bytes.len, m->file) == bytes.len ? 0 : file_fault(m->path, errno, "written", err);
}

static int write_note(const struct making *m, struct bytes text, struct err *err)
{
    return write_frame(m, &(struct message){MESSAGE_DOCUMENTS, .documents.notes = {&(struct msg_note){text}, 1}}, err);
}

/* ---- heads */

/* Takes this node's copy if it is whole. */
static bool take_holder(void *source, const struct client_node *holder)
{
    struct source *s = source;
    struct message *subtrees = NULL;
    CLEANUP(log_reader_close) struct log_reader r = {holder, s->author, .range = &(struct merkle_range){0}};
    if (log_reader_open(&r, &(struct err){0}) != 0 || r.head.size == LOG_UNSIGNED || r.head.size == 0)
        return false;
    if (log_ask_time(holder, s->author->name, r.head.size - 1) == 0 ||
        log_ask_confirmed(holder, s->author->name, &subtrees) != 0)
        return false;

    message_free(s->subtrees);
    s->subtrees = subtrees;
    s->holder = holder;
    return true;
}

/* Returns an entry of [first, end) that is dated before the margin while the next one is not, or else `first`. */
static uint64_t find_start(const struct making *m, const struct source *s, uint64_t first, uint64_t end)
{
    while (end - first > 1) {
        const uint64_t middle = first + (end - first) / 2;
        if (log_ask_time(s->holder, s->author->name, middle) + PROOF_MARGIN_MS < m->request->since_ms)
            first = middle;
        else
            end = middle;
    }
    return first;
}

static int write_head(struct making *m, struct source *s, struct err *err)
{
    struct merkle_range range = {0};
    CLEANUP(log_reader_close) struct log_reader r = {s->holder, s->author, .range = &range};
    TRY(log_reader_open(&r, err));
    s->size = r.head.size;
    if (s->size == LOG_UNSIGNED || s->size <= r.minimum)
        return err_set(err, ERR_UNAVAILABLE, "%s no longer has the log of %s; try again", s->holder->node,
                       s->author->name);

    struct checkpoint c;
    struct bytes confirmed = s->subtrees->subtrees.confirmed;
    if (checkpoint_peek(confirmed, &c, NULL) != 0 || c.size <= r.minimum || c.size > s->size) {
        confirmed = BYTES_NONE;
        c.size = s->size;
    }
    s->from = find_start(m, s, r.minimum, c.size);
    TRY(proof_count_entries(s->size - s->from, &m->entry_count, err));
    TRY(log_reader_skip_to(&r, s->from, err));

    const struct bytes hashes = BYTES(range.hash, (size_t)range.count * HASH_LEN),
                       note = r.first_page->entries.checkpoint;
    TRY(write_frame(m, &(struct message){MESSAGE_ENTRIES, .entries = {s->from, .checkpoint = note}}, err));
    return write_frame(m, &(struct message){MESSAGE_SUBTREES, .subtrees = {hashes, .confirmed = confirmed}}, err);
}

/* ---- documents */

static int write_root(struct making *m, struct bytes note, struct err *err)
{
    if (bytes_is_zero(BYTES_OF(m->first_root)))
        (void)!note_hash(note, m->first_root, NULL);
    return write_note(m, note, err);
}

/* Writes the roots of the versions [*io_next, end) that this node has, and moves *io_next past them. */
static int write_older_roots(struct making *m, const struct client_node *node, uint64_t end, uint64_t *io_next,
                             struct err *err)
{
    for (uint64_t asked = 0; asked < *io_next && *io_next < end;) {
        name_text name;
        asked = *io_next;
        (void)snprintf(name, sizeof(name), "from-%" PRIu64, asked);
        struct msg_document_want want = {bytes_str("root"), .name = bytes_str(name)};
        CLEANUP_POINTER(message_free) struct message *page = node_access_documents(node, &want, 1);

        for (size_t i = 0; page != NULL && i < page->documents.notes.count; i++) {
            struct document_claim claim;
            const struct bytes note = page->documents.notes.at[i].text;
            if (document_peek(note, &claim, NULL) != 0 || claim.version < *io_next || claim.version >= end)
                break;
            TRY(write_root(m, note, err));
            *io_next = claim.version + 1;
        }
    }
    return 0;
}

/* The verifier may trust a root that is older than the one that this machine has pinned. */
static int write_roots(struct making *m, struct err *err)
{
    const struct loader *l = m->history.shelf;
    uint64_t next = 1;
    memset(m->first_root, 0, sizeof(m->first_root));
    for (size_t i = 0; next == 1 && i < l->config->node_count; i++)
        TRY(write_older_roots(m, &l->config->nodes[i], shelf_roots_at(l->shelf, 0)->version, &next, err));

    for (size_t i = 0; i < shelf_roots_count(l->shelf); i++)
        TRY(write_root(m, shelf_roots_at(l->shelf, i)->note, err));
    return 0;
}

/* Returns the newest roster that confirms the log, or else the newest that has its key. */
static const struct document *roster_for(const struct making *m, size_t log)
{
    const struct rosters *all = &m->history.rosters;
    const char *name = m->coverage.logs[log].name;
    for (size_t i = all->count; i-- > 0;)
        if (proof_is_confirmed(all->at[i], name, m->sources[log].subtrees->subtrees.confirmed))
            return all->at[i];
    return history_roster_of(&m->history, name);
}

/* A log shows the loss of its store by an entry for the roster of that day, so all since the period began are needed.
 */
static int write_rosters(const struct making *m, struct err *err)
{
    const struct document *of_log[COVERAGE_LOGS_MAX], *current = m->history.roster;
    size_t count = 0;
    for (size_t log = 0; log < m->coverage.keyed_count; log++)
        if (m->sources[log].holder != NULL)
            of_log[count++] = roster_for(m, log);

    const struct rosters *all = &m->history.rosters;
    for (size_t i = 0; i < all->count; i++) {
        const bool is_recent = i + 1 < all->count && all->at[i + 1]->issued_ms >= m->request->since_ms;
        bool is_needed = is_recent && all->at[i]->version < current->version;
        for (size_t k = 0; k < count; k++)
            is_needed |= of_log[k] == all->at[i];
        if (is_needed && !hash_equal(all->at[i]->hash, current->hash))
            TRY(write_note(m, all->at[i]->note, err));
    }
    return write_note(m, current->note, err);
}

/* Writes the text of this policy if a node has it. */
static int write_text(struct making *m, struct proof_policy *policy, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *answer = NULL;
    const struct bytes note = history_fetch_note(&m->history, NULL, DOCUMENT_POLICY, policy->hash, &answer);
    struct document_claim claim;
    struct bytes text;
    if (note.len == 0 || document_peek(note, &claim, NULL) != 0 || claim.type != DOCUMENT_POLICY ||
        note_text(note, &text, NULL) != 0)
        return 0;

    policy->is_other = !str_equal(claim.name, m->request->given.policy);
    return write_note(m, text, err);
}

/* Writes a policy's text before its first entry. Without the text, its commitments are not opened. */
static int write_policy(struct making *m, const uint8_t hash[HASH_LEN], bool *ret_is_wanted, struct err *err)
{
    struct proof_policy *policy = m->policies;
    while (policy < m->policies + m->policy_count && memcmp(policy->hash, hash, HASH_LEN) != 0)
        policy++;
    if (policy == m->policies + PROOF_ITEMS_MAX)
        return 0;

    if (policy == m->policies + m->policy_count) {
        m->policy_count++;
        policy->is_other = true;
        memcpy(policy->hash, hash, HASH_LEN);
        TRY(write_text(m, policy, err));
    }
    *ret_is_wanted = !policy->is_other;
    return 0;
}

/* ---- entries */

static int write_entry(void *arg, uint64_t index, struct bytes entry, struct err *err)
{
    struct making *m = arg;
    CLEANUP_POINTER(message_free) struct message *parsed = NULL;
    TRY(entry_parse(entry, &parsed, err));
    progress_report("copying the log of", m->coverage.logs[m->log].name, index, m->sources[m->log].size);
    m->sources[m->log].from = index + 1;

    const struct msg_entry *e = &parsed->entry;
    const struct request *q = m->request;
    bool is_wanted = false;
    if (e->policy_hash.len > 0 && e->time_ms < q->until_ms + PROOF_MARGIN_MS)
        TRY(write_policy(m, e->policy_hash.p, &is_wanted, err));
    TRY(write_frame(
        m, &(struct message){MESSAGE_ENTRIES, .entries = {index, .entries = {&(struct msg_entry_bytes){entry}, 1}}},
        err));

    const bool is_in_period = e->time_ms >= q->since_ms && e->time_ms < q->until_ms;
    if (!is_wanted || !is_in_period || !entry_is_grant(e))
        return 0;

    struct found_row found;
    row_finder_find(&m->rows, e, ROW_DETAILS | ROW_NAME, &found);
    if (found.false_holder != NULL && m->false_holder != found.false_holder)
        (void)fprintf(stderr, "enfilade: warning: %s has sent names that do not match the logs\n", found.false_holder);
    if (found.false_holder != NULL)
        m->false_holder = found.false_holder;
    if ((found.row.parts & ROW_DETAILS) == 0)
        return 0;

    /* No approver's text is shown. There are several rows only if the holders differ. */
    const size_t count = found.version_count > 1 ? found.version_count : 1;
    struct msg_salt shown[ROW_VERSIONS_MAX] = {{index, found.row.views.salt, .details = found.row.views.details}};
    for (size_t i = 0; count > 1 && i < count; i++)
        shown[i] = (struct msg_salt){index, found.row.views.salt, .details = found.versions[i].packed,
                                     .holders = bytes_str(found.versions[i].holders)};
    return write_frame(m, &(struct message){MESSAGE_SALTS, .salts.salts = {shown, count}}, err);
}

static int write_entries(struct making *m, struct err *err)
{
    const struct source *s = &m->sources[m->log];
    const char *name = m->coverage.logs[m->log].name;
    row_finder_done(&m->rows);
    row_finder_init(&m->rows, &m->history, name);
    m->rows.question.with_inputs = 0;

    TRY(log_ask_entries(s->holder, name, s->from, s->size, write_entry, m, err));
    if (s->from < s->size)
        return err_set(err, ERR_UNAVAILABLE, "%s did not send the whole log of %s; try again", s->holder->node, name);
    return 0;
}

/* All confirmed checkpoints are fetched before any head, so no confirmed entry names more of a log than its head. */
static int write_all(struct making *m, struct err *err)
{
    const struct request *q = m->request;
    const size_t count = m->coverage.keyed_count;
    for (size_t log = 0; log < count; log++)
        if (m->sources[log].is_wanted)
            log_reader_choose(m->history.shelf->config, m->sources[log].author, take_holder, &m->sources[log]);

    if (fseek(m->file, 0, SEEK_SET) != 0 || ftruncate(fileno(m->file), 0) != 0 ||
        fprintf(m->file, PROOF_HEADER, q->given.policy, q->since_ms, q->until_ms) < 0)
        return file_fault(m->path, errno, "written", err);
    TRY(write_roots(m, err));
    TRY(write_rosters(m, err));
    m->entry_count = 0;
    for (size_t log = 0; log < count; log++)
        if (m->sources[log].holder != NULL)
            TRY(write_head(m, &m->sources[log], err));

    m->policy_count = 0;
    for (m->log = 0; m->log < count; m->log++)
        if (m->sources[m->log].holder != NULL)
            TRY(write_entries(m, err));

    if (fflush(m->file) != 0 || fsync(fileno(m->file)) != 0 || fseek(m->file, 0, SEEK_SET) != 0)
        return file_fault(m->path, errno, "written", err);
    if (m->proof != NULL)
        proof_free(m->proof);
    m->proof = NULL;

    const struct proof_question question = {m->first_root, m->history.roster->hash, NULL, q->since_ms, q->until_ms};
    return proof_read(m->file, &question, cli_now_s_ms(), &m->proof, err);
}

/* ---- the command */

/* A roster is dated before it is published, so a node may have stayed for longer than the rosters say. */
static bool want_named_logs(struct making *m)
{
    assert(m->proof != NULL);
    bool has_more = false;
    for (size_t i = m->proof->head_count; i < m->proof->log_count; i++) {
        const struct covered_log *log = coverage_find(&m->coverage, bytes_str(m->proof->logs[i].name));
        if (log == NULL || log->author == NULL)
            continue;

        struct source *s = &m->sources[log - m->coverage.logs];
        has_more |= !s->is_wanted;
        s->is_wanted = true;
    }
    return has_more;
}

/* An empty list for a mistyped name would pass for a proof that nothing was opened. */
static bool is_known_policy(const struct making *m)
{
    for (size_t i = 0; i < m->policy_count; i++)
        if (!m->policies[i].is_other)
            return true;
    return status_find_entry(&m->history.status->status, DOCUMENT_POLICY, bytes_str(m->request->given.policy)) != NULL;
}

static int open_file(struct making *m, const char *path, struct err *err)
{
    struct stat old;
    if (lstat(path, &old) == 0 && !S_ISREG(old.st_mode))
        return err_set(err, ERR_USAGE, "--proof: %s is not a plain file", path);

    char made[PATH_MAX];
    if ((size_t)snprintf(made, sizeof(made), "%s.XXXXXX", path) >= sizeof(made))
        return file_fault(path, ENAMETOOLONG, "written", err);
    const int descriptor = mkstemp(made); /* its mode is 0600, because it names workloads and people */
    if (descriptor < 0)
        return file_fault(path, errno, "written", err);

    memcpy(m->path, made, sizeof(made));
    alloc_remove_on_exit(made);
    m->file = fdopen(descriptor, "w+b");
    if (m->file != NULL)
        return 0;
    (void)close(descriptor);
    return err_nomem(err);
}

static int make(struct making *m, struct loader *shelf, struct err *err)
{
    const struct audit_given *g = &m->request->given;
    TRY(history_load_with_names(shelf, true, &m->history, err));
    if (m->history.status == NULL)
        return err_set(err, ERR_USAGE, "a proof needs the network's status, and none is known here");

    coverage_init(&m->coverage, &m->history, &g->without);
    const uint64_t since_ms = m->request->since_ms - min_u64(m->request->since_ms, PROOF_MARGIN_MS);
    for (size_t i = 0; i < m->coverage.keyed_count; i++)
        m->sources[i] = (struct source){m->coverage.logs[i].left_ms >= since_ms, .author = m->coverage.logs[i].author};

    TRY(open_file(m, g->proof, err));
    do
        TRY(write_all(m, err));
    while (want_named_logs(m));
    if (!is_known_policy(m))
        return err_set(err, ERR_USAGE, "--policy: the network has no policy named '%s'", g->policy);

    if (rename(m->path, g->proof) != 0)
        return file_fault(g->proof, errno, "written", err);
    m->path[0] = '\0';
    return file_sync_folder(g->proof, err);
}

static void making_free(struct making *m)
{
    if (m->file != NULL)
        (void)fclose(m->file);
    if (m->path[0] != '\0')
        (void)unlink(m->path);
    if (m->proof != NULL)
        proof_free(m->proof);

    for (size_t i = 0; i < m->coverage.keyed_count; i++)
        message_free(m->sources[i].subtrees);
    row_finder_done(&m->rows);
    coverage_done(&m->coverage);
    history_done(&m->history);
    free(m);
}
DEFINE_CLEANUP_POINTER(struct making, making_free)

static void print_command(const struct proof *p, const char *path)
{
    printf("\nSaved. The outsider should now have the nodes' operators confirm both hashes with `enfilade network "
           "status --local`,\n"
           "and keep them with the proof. This command verifies it and lists the walks:\n"
           "  enfilade audit verify %s --policy %s --since %s --until %s --root %s --roster %s\n",
           path, p->policy, time_text(p->since_ms).text,
           time_text(p->until_ms != PROOF_NO_END ? p->until_ms : max_u64(p->covered_until_ms, p->since_ms + 1000)).text,
           hex_text(BYTES_OF(p->roots[p->root_count - 1]->hash)).text, hex_text(BYTES_OF(p->roster->hash)).text);
}

static int work(const struct audit_given *g, struct loader *shelf, struct json *, int *ret_exit, struct err *err)
{
    CLEANUP_POINTER(making_free) struct making *m = alloc_zeroed(1, sizeof(*m));
    m->request = (const struct request *)g;
    TRY(make(m, shelf, err));
    assert(m->proof != NULL);

    const int exit_code = proof_print(m->proof, false, m->request->json, err);
    if (exit_code < 0)
        return exit_code;
    *ret_exit = exit_code;

    if (!m->request->json)
        print_command(m->proof, g->proof);
    return 0;
}

int proof_make(const struct audit_given *g, uint64_t since_ms, uint64_t until_ms, struct err *err)
{
    if (g->proof == NULL || g->policy == NULL || g->since == NULL)
        return err_set(err, ERR_USAGE, "audit report: a proof needs --policy NAME, --since TIME and --proof FILE");
    TRY(cli_value(text_name(g->policy, "--policy", err), err));

    struct audit_given rest;
    memcpy(&rest, g, sizeof(rest));
    rest.config = rest.key = rest.proof = rest.policy = rest.since = rest.until = NULL;
    rest.json = false;
    if (!bytes_is_zero(BYTES(&rest, sizeof(rest))))
        return err_set(err, ERR_USAGE,
                       "audit report: a proof has all walks of its policy, so --proof takes no other filter, and "
                       "neither --out nor --offline");

    struct request request = {*g, since_ms, min_u64(until_ms, PROOF_NO_END), g->json};
    request.given.json = false; /* proof_print writes its own array */
    return audit_run(&request.given, (struct operands){0}, AUDIT_NEEDS_DOCUMENTS, work, err);
}
