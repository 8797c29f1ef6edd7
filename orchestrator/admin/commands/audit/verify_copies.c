/* verify_copies: verifies every copy of one log, and compares each with the first.
 *
 * A copy is complete, altered or incomplete. An altered copy gives exit code 5, which no later error overrides. A
 * mirror's checkpoint can be ahead of its entries for a moment, so a copy whose end is missing is read again before
 * it is reported. An incomplete copy proves no misbehaviour and is not compared. If no copy is complete, the exit
 * code is 4. */
#include "common/base/value_text.h"
#include "common/ledger/pruned.h"
#include "orchestrator/admin/commands/audit/leaves.h"
#include "orchestrator/admin/commands/audit/verifying.h"
#include "orchestrator/admin/ledger/log_reader.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/admin/ledger/progress.h"
#include <string.h>
#include <time.h>

#define READS_MAX 5 /* of a copy whose end is missing */
#define PAUSE_NS 200000000L

struct copies {
    struct verify_state *verified;
    struct coverage *coverage;
    const struct roster_node *author;
    bool is_alone;            /* only one copy is read, so nothing is compared */
    struct merkle_range base; /* covers the entries of the first copy that precede `leaves` */
    struct leaves leaves;
    uint64_t leaf_count;
    const char *first;   /* the node that holds the first copy; NULL if there is none yet */
    bool has_incomplete; /* some node returned fewer entries than are signed */
};

struct reading {
    struct copies *copies;
    char name[2 * NAME_MAX_LEN + 16];
    struct log_reader copy;
    struct tiles_place place;
    struct verify_resume resumed;
    bool has_begun, has_met; /* has_met: it has reached an entry that the first copy has too */
    uint64_t signed_size;    /* according to the checkpoint that came with the copy */
    bool incomplete;         /* it has fewer entries than that, or no checkpoint */
    bool differs, differs_before;
    uint64_t index; /* where it differs */
    uint8_t here[HASH_LEN], there[HASH_LEN];
};

/* Entries that were pruned or skipped are compared by their subtree hashes. */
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
    r->differs = !hash_equal(r->there, leaf);
    if (r->differs) {
        r->index = index;
        memcpy(r->here, leaf, HASH_LEN);
    }
    return 0;
}

/* Call it when r->place covers one more entry. */
static void save_progress(struct reading *r)
{
    if (r->copy.head.size != LOG_UNSIGNED && !r->differs && !r->differs_before)
        verify_resume_step(&r->resumed, &r->place, r->copy.head.size);
}

static int read_leaf(void *arg, uint64_t index, struct bytes entry, struct err *err)
{
    struct reading *r = arg;
    if (r->has_begun) {
        save_progress(r);
    } else {
        verify_resume_begin(&r->resumed, &r->place, r->copy.minimum);
        if (r->resumed.from == 0)
            r->place.said = 0;
        r->has_begun = true;
    }

    progress_report("verifying", r->name, index, r->copy.head.size);
    coverage_add_entry(r->copies->coverage, entry);
    if (!r->copies->is_alone)
        TRY(compare_leaf(r, index, r->copy.leaf, err));
    return pruned_said(entry, &r->place.said, err);
}

static int check_copy(struct reading *r, struct err *err)
{
    const struct copies *o = r->copies;
    struct err why = {0};
    TRY(log_reader_open(&r->copy, err));
    const int rc = log_reader_finish(&r->copy, &why);

    if (r->differs) {
        return err_set(err, ERR_INTEGRITY, "entry %" PRIu64 " differs from the copy at %s: leaf hash %s here, %s there",
                       r->index, o->first, hex_text(BYTES_OF(r->here)).text, hex_text(BYTES_OF(r->there)).text);
    }

    const bool is_signed = r->copy.head.size != LOG_UNSIGNED;
    r->signed_size = is_signed ? r->copy.head.size : 0;
    r->incomplete = r->copy.is_incomplete && (is_signed || r->place.range.size > 0);
    if (r->copy.is_incomplete)
        return 0;

    const bool has_skipped = o->verified->skipped > 0 || r->resumed.from > 0;
    if (rc != 0)
        return err_set(err, rc, "%s%s", why.text, rc == ERR_INTEGRITY && has_skipped ? "; --all names the entry" : "");

    /* Without this check, a node could hide its older entries by claiming that they were pruned. */
    if (r->copy.minimum > r->place.said)
        return err_set(err, ERR_INTEGRITY,
                       "entries 0 to %" PRIu64 " are missing, and no PRUNE entry of this log accounts for them",
                       r->copy.minimum - 1);
    if (r->differs_before)
        return err_set(err, ERR_INTEGRITY, "its first %" PRIu64 " entries differ from the copy at %s", r->index,
                       o->first);

    if (r->has_begun)
        save_progress(r);
    return verify_resume_finish(&r->resumed, r->copy.first_page->entries.checkpoint, r->copy.minimum, err);
}

/* Reads and verifies one copy. Later copies are not compared with one that is altered or incomplete. */
static int read_copy(struct copies *c, const struct client_node *holder, struct reading *r, struct err *err)
{
    const uint64_t count = c->leaf_count;
    *r = (struct reading){.copies = c, .copy = {holder, c->author, &r->place.range, read_leaf, .arg = r}};
    (void)snprintf(r->name, sizeof(r->name), "%s%s%s", c->author->name, c->is_alone ? "" : " at ",
                   c->is_alone ? "" : holder->node);
    verify_resume_open(&r->resumed, c->verified, &c->author->log, r->name, &r->place);

    const int rc = check_copy(r, err);
    log_reader_close(&r->copy);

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

static void print_copy(struct verifying *v, const char *holder, const struct reading *r, const struct err *err)
{
    const struct copies *c = r->copies;
    uint64_t size = r->place.range.size, minimum = r->copy.minimum;
    if (v->json != NULL) {
        json_open(v->json, NULL, '{');
        json_text(v->json, "node", c->author->name);
        json_text(v->json, "holder", holder);
        json_text(v->json, "result", err->code == 0 && r->incomplete ? "incomplete" : err_name(err->code));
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
        v->incomplete_count++;
        (void)fprintf(v->out, "%s at %s: INCOMPLETE: %" PRIu64 " of %" PRIu64 " entries\n", c->author->name, holder,
                      size, r->signed_size);
    } else if (err->code == 0) {
        v->intact_count++;
        v->is_pruned |= minimum > 0;
        (void)fprintf(v->out, "%s at %s: ok, ", c->author->name, holder);
        verifying_print_count(v->out, size, minimum);
    } else {
        (void)fprintf(v->out, "%s at %s: %s: %s\n", c->author->name, holder,
                      err->code == ERR_INTEGRITY ? "ALTERED" : "NOT READ", err->text);
    }
}

static void print_unreachable(struct verifying *v, const char *holder, const struct err *err)
{
    if (v->json == NULL) {
        (void)fprintf(v->out, "copies at %s: NOT READ: %s\n", holder, err->text);
        return;
    }
    json_open(v->json, NULL, '{');
    json_text(v->json, "holder", holder);
    json_text(v->json, "result", err_name(err->code));
    json_text(v->json, "text", err->text);
    json_close(v->json, '}');
}

/* Retries briefly, because a mirror's checkpoint can be ahead of its entries for a moment. */
static int read_with_retries(struct copies *c, const struct client_node *holder, struct reading *ret, struct err *err)
{
    const struct timespec pause = {.tv_nsec = PAUSE_NS};
    for (unsigned reads = 1;; reads++) {
        int rc = read_copy(c, holder, ret, err);
        if (rc != 0 || !ret->incomplete || reads == READS_MAX) {
            c->has_incomplete = c->has_incomplete || (rc == 0 && ret->incomplete);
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
    int rc = read_with_retries(c, holder, &r, &err);

    *silent = rc != 0 && rc != ERR_NOT_FOUND && err_exit(rc) != EXIT_INTEGRITY;
    if (*silent)
        print_unreachable(v, holder->node, &err);
    else if (rc != ERR_NOT_FOUND) /* ERR_NOT_FOUND: a configuration server, or a node with no copy yet */
        print_copy(v, holder->node, &r, &err);

    if (rc != 0 && rc != ERR_NOT_FOUND)
        verifying_worse(v, (int)err_exit(rc));
}

/* Reads the author's own copy first. A node that does not answer is skipped. */
void verify_copies(struct verifying *v, const struct client_config *config, const struct roster_node *author)
{
    struct copies c = {.verified = &v->verified, .coverage = &v->coverage, .author = author};
    const struct client_node *own = node_access_find(config, author->name);
    if (own != NULL && node_access_exists(own))
        verify_copy(v, config, own, &c);

    for (size_t i = 0; i < config->node_count; i++) {
        const struct client_node *n = &config->nodes[i];
        const struct roster_node *r = roster_find(v->roster, bytes_str(n->node));
        bool may_be_mirror = r == NULL || (r->roles & NODE_MIRROR) != 0;
        if (n != own && node_access_exists(n) && may_be_mirror)
            verify_copy(v, config, n, &c);
    }

    if (c.first == NULL && c.has_incomplete)
        verifying_worse(v, EXIT_UNAVAILABLE); /* no node returned a complete copy */
    leaves_done(&c.leaves);
}
