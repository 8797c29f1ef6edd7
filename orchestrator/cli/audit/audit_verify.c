/* audit_verify: enfilade audit verify: exported ledgers recomputed, and every copy of a log compared with every other.
 *
 * A copy is whole, altered (exit 5, which no later error hides) or incomplete. A mirror's note
 * may briefly run ahead of its entries, so a missing end is read again before it is reported. An
 * incomplete copy accuses nobody and is not compared; if no copy is whole, that is exit 4. */
#include "common/ledger/entry.h"
#include "common/ledger/pruned.h"
#include "common/ledger/tiles.h"
#include "orchestrator/cli/audit/audit_trust.h"
#include "orchestrator/cli/audit/leaves.h"
#include "orchestrator/cli/audit/ledger_export.h"
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define READS_MAX 5 /* of a copy whose end is missing */
#define PAUSE_NS 200000000L

/* ---- one exported ledger */

struct verifying {
    const struct document *roster; /* NULL: policy files judge */
    struct audit_trust trust;
    struct json *json; /* NULL: plain */
    int exit_code;
    bool *silent; /* nodes of the configuration that did not answer: said once, and not asked again */
};

/* An altered ledger stays the verdict, whatever else went wrong; else the first thing that did. */
static void worse(struct verifying *v, int exit_code)
{
    if (v->exit_code == EXIT_DONE || exit_code == EXIT_INTEGRITY)
        v->exit_code = exit_code;
}

/* Whose log a folder holds: its checkpoint's origin. buf_done(ret_note), also after an error. */
static int log_owner(const struct verifying *v, const char *folder, struct buf *ret_note, const struct audit_log **ret,
                     struct err *err)
{
    char path[PATH_MAX];
    struct checkpoint c;
    int n = snprintf(path, sizeof(path), "%s/checkpoint", folder);
    if (n < 0 || (size_t)n >= sizeof(path))
        return err_set(err, ERR_USAGE, "path too long");
    TRY(file_read(path, NOTE_MAX, ret_note, err)); /* longer than any checkpoint: an altered one is judged */
    TRY(checkpoint_peek(buf_view(ret_note), &c, err));
    if (audit_trust_find(&v->trust, c.origin, ret, NULL) == 0)
        return 0;
    return err_set(err, ERR_NOT_FOUND, "%s: no %s has the log %s", folder,
                   v->roster != NULL ? "node of the roster" : "policy given here", c.origin);
}

/* The folder may have been exported anew between the two readings of its checkpoint. */
static int check_quorum(const struct audit_log *log, struct bytes note, const struct checkpoint *verified,
                        struct err *err)
{
    struct checkpoint c;
    unsigned count = 0;
    TRY(checkpoint_peek(note, &c, err));
    if (c.size != verified->size || memcmp(c.root, verified->root, HASH_LEN) != 0)
        return err_set(err, ERR_IO, "its checkpoint changed meanwhile: verify it again");
    return quorum_judge(&log->quorum, note, &count, err);
}

/* "1000 entries", or where a pruned log begins. */
static void print_count(uint64_t size, uint64_t minimum)
{
    if (minimum == 0)
        printf("%" PRIu64 " entries\n", size);
    else
        printf("%" PRIu64 " entries, from entry %" PRIu64 " on\n", size, minimum);
}

static void tell_verdict(struct verifying *v, const char *node, const struct tiles_report *r, const struct err *err)
{
    char stored[2 * HASH_LEN + 1], recomputed[2 * HASH_LEN + 1];
    const struct tiles_difference *d = &r->difference;
    hex_encode(BYTES_OF(d->stored), stored);
    hex_encode(BYTES_OF(d->recomputed), recomputed);
    if (v->json != NULL) {
        json_open(v->json, NULL, '{');
        json_text(v->json, "node", node);
        json_text(v->json, "result", enf_error_name(err->code));
        json_number(v->json, "entries", r->checkpoint.size);
        json_number(v->json, "minimum", r->minimum);
        json_hex(v->json, "root", BYTES_OF(r->checkpoint.root));
        if (err->code != 0)
            json_text(v->json, "text", err->text);
        if (r->is_difference) {
            json_number(v->json, "level", d->level);
            json_number(v->json, "index", d->index);
            json_text(v->json, "stored", stored);
            json_text(v->json, "recomputed", recomputed);
        }
        json_close(v->json, '}');
    } else if (err->code == 0) {
        printf("%s: ok, ", node);
        print_count(r->checkpoint.size, r->minimum);
    } else if (r->is_difference) {
        printf("%s: ALTERED: %s %" PRIu64 ": stored hash %s, recomputed %s\n", node,
               d->is_root      ? "root at size"
               : d->level == 0 ? "entry"
                               : "tree node",
               d->is_root ? r->checkpoint.size : d->index, stored, recomputed);
    } else {
        printf("%s: %s: %s\n", node, err->code == ERR_QUORUM ? "NOT CONFIRMED" : "BROKEN", err->text);
    }
}

static void verify_folder(struct verifying *v, const char *folder)
{
    const struct audit_log *log = NULL;
    struct tiles_report *r = calloc(1, sizeof(*r));
    struct buf note = {0};
    struct bytes network, node;
    struct err err = {0};
    char name[NOTE_NAME_MAX + 1];
    if (r == NULL) {
        worse(v, EXIT_INTERNAL);
        return;
    }
    int rc = log_owner(v, folder, &note, &log, &err);
    if (rc == 0)
        rc = tiles_verify(folder, &log->log, NULL, NULL, r, &err);
    if (rc == 0 && log->demanded)
        rc = check_quorum(log, buf_view(&note), &r->checkpoint, &err);
    buf_done(&note);
    if (rc != 0 && err.code == 0)
        err_set(&err, rc, "%s", err_advice_text(rc));
    node = bytes_str(log != NULL ? log->log.name : "");
    (void)checkpoint_origin_split(node, &network, &node);
    (void)snprintf(name, sizeof(name), "%.*s", AUDIT_STR(node));
    tell_verdict(v, log != NULL ? name : folder, r, &err);
    if (rc != 0)
        worse(v, rc == ERR_IO || rc == ERR_NOT_FOUND || rc == ERR_CONFIG ? (int)err_exit(rc) : EXIT_INTEGRITY);
    free(r);
}

static void verify_node(struct verifying *v, const struct client_node *n)
{
    const char *tmp = getenv("TMPDIR");
    char folder[PATH_MAX];
    struct err err = {0};
    snprintf(folder, sizeof(folder), "%.4000s/enfilade-audit-XXXXXX", tmp != NULL ? tmp : "/tmp");
    if (mkdtemp(folder) == NULL) {
        fprintf(stderr, "enfilade: no folder for the export of %s\n", n->node);
        worse(v, EXIT_INTERNAL);
        return;
    }
    if (ledger_export(n, folder, "signed", &err) == 0) {
        verify_folder(v, folder);
    } else if (err.code != ERR_NOT_FOUND || n->config != NULL) { /* pruned: its copy is read below */
        struct tiles_report none = {.is_difference = false};
        tell_verdict(v, n->node, &none, &err);
        worse(v, (int)err_exit(err.code));
    }
    cli_remove_folder(folder);
}

/* ---- copies: the same log as several nodes hold it */

struct copies {
    const struct roster_node *author;
    struct leaves leaf; /* of the copy that was read first, from entry `base` on */
    uint64_t base, count;
    const char *first; /* who holds that one; NULL: none yet */
    bool some;         /* somebody gave less of it than is signed */
};

struct reading {
    struct copies *copies;
    struct merkle_range range;
    uint64_t minimum, said; /* the first entry that is there; where it says that it is pruned */
    uint64_t signed_size;   /* by the newest note that came along */
    bool incomplete;        /* fewer entries than that, or none of them signed: nothing is known of them */
    bool differs;
    uint64_t index; /* where */
    uint8_t here[HASH_LEN];
};

static int read_leaf(void *arg, uint64_t index, struct bytes entry, struct err *err)
{
    struct reading *r = arg;
    struct copies *c = r->copies;
    uint8_t leaf[HASH_LEN];
    if (r->range.size == index && r->minimum == UINT64_MAX)
        r->minimum = index;
    merkle_leaf(entry, leaf);
    merkle_range_append(&r->range, leaf, NULL, NULL);
    TRY(pruned_said(entry, &r->said, err));
    if (c->count == 0)
        c->base = c->count = index;
    if (index < c->base)
        return 0;            /* the root covers it */
    if (index == c->count) { /* further than any copy before */
        TRY(leaves_reserve(&c->leaf, index - c->base + 1, err));
        memcpy(c->leaf.at[index - c->base], leaf, HASH_LEN);
        c->count = index + 1;
    } else if (index < c->count && !r->differs && memcmp(c->leaf.at[index - c->base], leaf, HASH_LEN) != 0) {
        r->differs = true;
        r->index = index;
        memcpy(r->here, leaf, HASH_LEN);
    }
    return 0;
}

static int judge_copy(struct reading *r, struct bytes note, struct err *err)
{
    struct checkpoint c = {.size = 0};
    uint8_t root[HASH_LEN];
    char a[2 * HASH_LEN + 1], b[2 * HASH_LEN + 1];
    const struct copies *o = r->copies;
    if (r->differs) {
        hex_encode(BYTES_OF(o->leaf.at[r->index - o->base]), a);
        hex_encode(BYTES_OF(r->here), b);
        return err_set(err, ERR_INTEGRITY, "entry %" PRIu64 " is not what %s holds: leaf hash %s here, %s there",
                       r->index, o->first, b, a);
    }
    if (note.len > 0)
        TRY(checkpoint_open(note, &o->author->log, &c, err));
    r->signed_size = c.size;
    r->incomplete = note.len > 0 ? r->range.size < c.size : r->range.size > 0;
    if (r->incomplete || note.len == 0)
        return 0;
    merkle_range_root(&r->range, root);
    if (memcmp(root, c.root, HASH_LEN) == 0)
        return r->minimum == UINT64_MAX || r->minimum <= r->said
                   ? 0
                   : err_set(err, ERR_INTEGRITY,
                             "entries 0 to %" PRIu64 " are missing, and no PRUNE entry of this log says so",
                             r->minimum - 1);
    hex_encode(BYTES_OF(c.root), a);
    hex_encode(BYTES_OF(root), b);
    return err_set(err, ERR_INTEGRITY, "root at size %" PRIu64 ": signed %s, recomputed %s", c.size, a, b);
}

static void tell_copy(struct verifying *v, const char *holder, const struct reading *r, const struct err *err)
{
    const struct copies *c = r->copies;
    uint64_t size = r->range.size, minimum = r->minimum == UINT64_MAX ? 0 : r->minimum;
    if (v->json != NULL) {
        json_open(v->json, NULL, '{');
        json_text(v->json, "node", c->author->name);
        json_text(v->json, "holder", holder);
        json_text(v->json, "result", err->code == 0 && r->incomplete ? "incomplete" : enf_error_name(err->code));
        json_number(v->json, "entries", size);
        json_number(v->json, "minimum", minimum);
        if (r->incomplete)
            json_number(v->json, "signed", r->signed_size);
        if (err->code != 0)
            json_text(v->json, "text", err->text);
        json_close(v->json, '}');
    } else if (err->code == 0 && r->incomplete) {
        printf("%s at %s: INCOMPLETE: %" PRIu64 " of %" PRIu64 " entries\n", c->author->name, holder, size,
               r->signed_size);
    } else if (err->code == 0) {
        printf("%s at %s: ok, ", c->author->name, holder);
        print_count(size, minimum);
    } else {
        printf("%s at %s: %s: %s\n", c->author->name, holder, err->code == ERR_INTEGRITY ? "ALTERED" : "NOT READ",
               err->text);
    }
}

static void tell_silent(struct verifying *v, const char *holder, const struct err *err)
{
    if (v->json == NULL) {
        printf("copies at %s: NOT READ: %s\n", holder, err->text);
        return;
    }
    json_open(v->json, NULL, '{');
    json_text(v->json, "holder", holder);
    json_text(v->json, "result", enf_error_name(err->code));
    json_text(v->json, "text", err->text);
    json_close(v->json, '}');
}

/* Reads and judges one copy. What does not hold, or not whole, is compared with nothing that comes after it. */
static int read_copy(struct copies *c, const struct client_node *holder, struct reading *r, struct err *err)
{
    struct buf note;
    uint64_t base = c->base, count = c->count;
    buf_init(&note, CHECKPOINT_MAX);
    int rc = audit_read(holder, c->author->name, read_leaf, r, &r->range, &note, err);
    if (rc == 0)
        rc = judge_copy(r, buf_view(&note), err);
    buf_done(&note);
    if (rc != 0 || r->incomplete) {
        c->base = base;
        c->count = count;
    } else if (c->first == NULL && r->range.size > 0) {
        c->first = holder->node;
    }
    return rc;
}

/* A mirror's newest note may run ahead of its entries for a moment: those that are on their way are waited for. */
static int read_patiently(struct copies *c, const struct client_node *holder, struct reading *ret, struct err *err)
{
    const struct timespec pause = {.tv_nsec = PAUSE_NS};
    for (unsigned reads = 1;; reads++) {
        *ret = (struct reading){.copies = c, .minimum = UINT64_MAX};
        int rc = read_copy(c, holder, ret, err);
        if (rc != 0 || !ret->incomplete || reads == READS_MAX) {
            c->some = c->some || (rc == 0 && ret->incomplete);
            return rc;
        }
        (void)nanosleep(&pause, NULL);
    }
}

static void verify_copy(struct verifying *v, const struct client_config *config, const struct client_node *holder,
                        struct copies *c)
{
    bool *silent = &v->silent[holder - config->nodes];
    if (*silent)
        return;
    struct reading r;
    struct err err = {0};
    int rc = read_patiently(c, holder, &r, &err);
    *silent = rc != 0 && rc != ERR_NOT_FOUND && err_exit(rc) != EXIT_INTEGRITY;
    if (*silent)
        tell_silent(v, holder->node, &err);
    else if (rc != ERR_NOT_FOUND) /* holds no logs: a configuration server, or nothing of this one yet */
        tell_copy(v, holder->node, &r, &err);
    if (rc != 0 && rc != ERR_NOT_FOUND)
        worse(v, (int)err_exit(rc));
}

/* The author's own copy first; a node that does not answer has no say. */
static void verify_copies(struct verifying *v, const struct client_config *config, const struct roster_node *author)
{
    struct copies c = {.author = author};
    const struct client_node *own = audit_node(config, author->name);
    if (own != NULL && own->control != NULL)
        verify_copy(v, config, own, &c);
    for (size_t i = 0; i < config->node_count; i++) {
        const struct client_node *n = &config->nodes[i];
        const struct roster_node *r = roster_find(v->roster, bytes_str(n->node));
        if (n != own && n->control != NULL && (r == NULL || (r->roles & NODE_MIRROR) != 0))
            verify_copy(v, config, n, &c);
    }
    if (c.first == NULL && c.some)
        worse(v, EXIT_UNAVAILABLE); /* nobody gave this log whole */
    leaves_done(&c.leaf);
}

static int verify_nodes(struct verifying *v, const struct client_config *config, struct err *err)
{
    v->silent = calloc(config->node_count + 1, sizeof(*v->silent));
    if (v->silent == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    for (size_t i = 0; i < config->node_count; i++) {
        const struct roster_node *r = roster_find(v->roster, bytes_str(config->nodes[i].node));
        if (r != NULL && (r->roles & NODE_HSM) == 0)
            continue; /* no ledger */
        verify_node(v, &config->nodes[i]);
    }
    for (size_t i = 0; i < v->roster->roster.count; i++)
        if ((v->roster->roster.nodes[i].roles & NODE_HSM) != 0)
            verify_copies(v, config, &v->roster->roster.nodes[i]);
    free(v->silent);
    return 0;
}

static int verify_work(const struct audit_given *g, struct cli_shelf *shelf, struct json *j, int *ret_exit,
                       struct err *err)
{
    struct verifying v = {.roster = g->policies.count == 0 ? audit_roster(shelf, err) : NULL, .json = j};
    if (g->policies.count > 0 && g->words.count == 0)
        return err_set(err, ERR_USAGE, "audit verify: --policy judges exported folders: name one");
    TRY(audit_trust_load(g, shelf, &v.trust, err));
    for (size_t i = 0; i < g->words.count; i++)
        verify_folder(&v, g->words.at[i]);
    int rc = g->words.count == 0 && v.roster != NULL ? verify_nodes(&v, shelf->config, err) : 0;
    audit_trust_done(&v.trust);
    *ret_exit = v.exit_code;
    return rc;
}

int audit_verify(int argc, char **argv)
{
    static const struct audit_frame frame = {
        0, CLI_LIST_MAX, "audit verify: name exported folders, or nothing", AUDIT_policies, true, true, verify_work};
    return audit_run(argc, argv, &frame);
}
