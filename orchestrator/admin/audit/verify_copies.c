/* verify_copies: the same log as several nodes hold it: each copy recomputed, and compared with the first.
 *
 * A copy is whole, altered (exit 5, which no later error hides) or incomplete. A mirror's note
 * may briefly run ahead of its entries, so a missing end is read again before it is reported. An
 * incomplete copy accuses nobody and is not compared; if no copy is whole, that is exit 4. */
#include "common/ledger/pruned.h"
#include "orchestrator/admin/audit/leaves.h"
#include "orchestrator/admin/audit/progress.h"
#include "orchestrator/admin/audit/verifying.h"
#include <string.h>
#include <time.h>

#define READS_MAX 5 /* of a copy whose end is missing */
#define PAUSE_NS 200000000L

struct copies {
    struct verify_state *verified;
    struct coverage *coverage;
    const struct roster_node *author;
    bool is_alone;            /* nothing is compared with the one copy that is read */
    struct merkle_range base; /* of the copy that was read first: all before `leaves` */
    struct leaves leaves;
    uint64_t leaf_count;
    const char *first; /* who holds that one; NULL: none yet */
    bool some;         /* somebody gave less of it than is signed */
};

struct reading {
    struct copies *copies;
    char name[2 * NAME_MAX_LEN + 16];
    struct audit_copy copy;
    struct tiles_place place;
    struct verify_resume resumed;
    bool has_begun, has_met; /* met: it has come to an entry that the first copy has too */
    uint64_t signed_size;    /* by the newest note that came along */
    bool incomplete;         /* fewer entries than that, or none of them signed: nothing is known of them */
    bool differs, differs_before;
    uint64_t index; /* where */
    uint8_t here[HASH_LEN], there[HASH_LEN];
};

/* Of what was pruned or not read again, the hashes are compared. */
static void compare_before(struct reading *r)
{
    struct copies *c = r->copies;
    struct merkle_range first = c->base;
    r->has_met = true;
    while (first.size < r->place.range.size)
        merkle_range_append(&first, c->leaves.at[first.size - c->base.size], NULL, NULL);
    r->differs_before = memcmp(first.hash, r->place.range.hash, (size_t)first.count * HASH_LEN) != 0;
    r->index = first.size;
}

static int compare_leaf(struct reading *r, uint64_t index, const uint8_t leaf[HASH_LEN], struct err *err)
{
    struct copies *c = r->copies;
    if (c->leaf_count == 0)
        c->base = r->place.range;
    if (index < c->base.size || index - c->base.size > c->leaf_count || r->differs)
        return 0; /* the root covers it */
    if (!r->has_met)
        compare_before(r);
    if (index - c->base.size == c->leaf_count) { /* further than any copy before */
        TRY(leaves_reserve(&c->leaves, c->leaf_count + 1, err));
        memcpy(c->leaves.at[c->leaf_count++], leaf, HASH_LEN);
        return 0;
    }
    memcpy(r->there, c->leaves.at[index - c->base.size], HASH_LEN);
    r->differs = memcmp(r->there, leaf, HASH_LEN) != 0;
    if (r->differs) {
        r->index = index;
        memcpy(r->here, leaf, HASH_LEN);
    }
    return 0;
}

static int read_leaf(void *arg, uint64_t index, struct bytes entry, struct err *err)
{
    struct reading *r = arg;
    uint8_t leaf[HASH_LEN];
    if (!r->has_begun) {
        verify_resume_begin(&r->resumed, &r->place, r->copy.minimum);
        r->place.said = r->resumed.from > 0 ? r->place.said : 0;
        r->has_begun = true;
    }
    merkle_leaf(entry, leaf);
    coverage_add_entry(r->copies->coverage, entry);
    if (!r->copies->is_alone)
        TRY(compare_leaf(r, index, leaf, err));
    merkle_range_append(&r->place.range, leaf, NULL, NULL);
    TRY(pruned_said(entry, &r->place.said, err));
    if (r->copy.note.len > 0 && !r->differs && !r->differs_before)
        verify_resume_step(&r->resumed, &r->place, r->copy.size);
    progress_report("verifying", r->name, index, r->copy.size);
    return 0;
}

static int judge_copy(struct reading *r, struct err *err)
{
    struct checkpoint c = {.size = 0};
    uint8_t root[HASH_LEN];
    char a[2 * HASH_LEN + 1], b[2 * HASH_LEN + 1];
    const struct copies *o = r->copies;
    const struct bytes note = buf_view(&r->copy.note);
    if (r->differs) {
        hex_encode(BYTES_OF(r->there), a);
        hex_encode(BYTES_OF(r->here), b);
        return err_set(err, ERR_INTEGRITY, "entry %" PRIu64 " is not what %s holds: leaf hash %s here, %s there",
                       r->index, o->first, b, a);
    }
    if (note.len > 0)
        TRY(checkpoint_open(note, &o->author->log, &c, err));
    r->signed_size = c.size;
    r->incomplete = note.len > 0 ? r->place.range.size < c.size : r->place.range.size > 0;
    if (r->incomplete || note.len == 0)
        return 0;
    merkle_range_root(&r->place.range, root);
    hex_encode(BYTES_OF(c.root), a);
    hex_encode(BYTES_OF(root), b);
    if (memcmp(root, c.root, HASH_LEN) != 0)
        return err_set(err, ERR_INTEGRITY, "root at size %" PRIu64 ": signed %s, recomputed %s%s", c.size, a, b,
                       o->verified->skipped > 0 || r->resumed.from > 0 ? "; --all names the entry" : "");
    if (r->copy.minimum > r->place.said)
        return err_set(err, ERR_INTEGRITY,
                       "entries 0 to %" PRIu64 " are missing, and no PRUNE entry of this log says so",
                       r->copy.minimum - 1);
    if (r->differs_before)
        return err_set(err, ERR_INTEGRITY, "its first %" PRIu64 " entries are not those that %s holds", r->index,
                       o->first);
    return verify_resume_finish(&r->resumed, note, r->copy.minimum, err);
}

/* Reads and judges one copy. What does not hold, or not whole, is compared with nothing that comes after it. */
static int read_copy(struct copies *c, const struct client_node *holder, struct reading *r, struct err *err)
{
    const uint64_t count = c->leaf_count;
    *r = (struct reading){.copies = c, .copy.range = &r->place.range};
    (void)snprintf(r->name, sizeof(r->name), "%s%s%s", c->author->name, c->is_alone ? "" : " at ",
                   c->is_alone ? "" : holder->node);
    verify_resume_open(&r->resumed, c->verified, &c->author->log, r->name, &r->place);
    int rc = audit_read(holder, c->author->name, read_leaf, r, &r->copy, err);
    if (rc == 0)
        rc = judge_copy(r, err);
    buf_done(&r->copy.note);
    if (rc != 0 && err_exit(rc) == EXIT_INTEGRITY)
        verify_resume_forget(&r->resumed);
    if (rc != 0 || r->incomplete)
        c->leaf_count = count;
    else if (c->first == NULL && r->place.range.size > 0)
        c->first = holder->node;
    if (rc == 0 && !r->incomplete && r->signed_size > 0)
        coverage_mark_read(c->coverage, c->author->name, r->signed_size);
    return rc;
}

bool verify_running(struct verifying *v, const struct client_node *node, const struct roster_node *author,
                    struct tiles_report *ret)
{
    struct copies c = {.verified = &v->verified, .coverage = &v->coverage, .author = author, .is_alone = true};
    struct reading r;
    struct err err = {0};
    if (read_copy(&c, node, &r, &err) != 0 || r.incomplete || r.signed_size == 0)
        return false;
    *ret =
        (struct tiles_report){.checkpoint.size = r.signed_size, .minimum = r.copy.minimum, .resumed = r.resumed.from};
    merkle_range_root(&r.place.range, ret->checkpoint.root);
    return true;
}

static void tell_copy(struct verifying *v, const char *holder, const struct reading *r, const struct err *err)
{
    const struct copies *c = r->copies;
    uint64_t size = r->place.range.size, minimum = r->copy.minimum;
    if (v->json != NULL) {
        json_open(v->json, NULL, '{');
        json_text(v->json, "node", c->author->name);
        json_text(v->json, "holder", holder);
        json_text(v->json, "result", err->code == 0 && r->incomplete ? "incomplete" : enf_error_name(err->code));
        json_number(v->json, "entries", size);
        json_number(v->json, "minimum", minimum);
        if (r->resumed.from > 0)
            json_number(v->json, "resumed", r->resumed.from);
        if (r->incomplete)
            json_number(v->json, "signed", r->signed_size);
        if (err->code != 0)
            json_text(v->json, "text", err->text);
        json_close(v->json, '}');
    } else if (err->code == 0 && r->incomplete) {
        (void)fprintf(v->out, "%s at %s: INCOMPLETE: %" PRIu64 " of %" PRIu64 " entries\n", c->author->name, holder,
                      size, r->signed_size);
    } else if (err->code == 0) {
        (void)fprintf(v->out, "%s at %s: ok, ", c->author->name, holder);
        verifying_print_count(v->out, size, minimum);
    } else {
        (void)fprintf(v->out, "%s at %s: %s: %s\n", c->author->name, holder,
                      err->code == ERR_INTEGRITY ? "ALTERED" : "NOT READ", err->text);
    }
}

static void tell_silent(struct verifying *v, const char *holder, const struct err *err)
{
    if (v->json == NULL) {
        (void)fprintf(v->out, "copies at %s: NOT READ: %s\n", holder, err->text);
        return;
    }
    json_open(v->json, NULL, '{');
    json_text(v->json, "holder", holder);
    json_text(v->json, "result", enf_error_name(err->code));
    json_text(v->json, "text", err->text);
    json_close(v->json, '}');
}

/* A mirror's newest note may run ahead of its entries for a moment: those that are on their way are waited for. */
static int read_patiently(struct copies *c, const struct client_node *holder, struct reading *ret, struct err *err)
{
    const struct timespec pause = {.tv_nsec = PAUSE_NS};
    for (unsigned reads = 1;; reads++) {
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
        verifying_worse(v, (int)err_exit(rc));
}

/* The author's own copy first; a node that does not answer has no say. */
void verify_copies(struct verifying *v, const struct client_config *config, const struct roster_node *author)
{
    struct copies c = {.verified = &v->verified, .coverage = &v->coverage, .author = author};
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
        verifying_worse(v, EXIT_UNAVAILABLE); /* nobody gave this log whole */
    leaves_done(&c.leaves);
}
