/* oracle: sees every record, signature and confirmation of all nodes at once; the properties.
 *
 *   two       no two confirmed heads of one author that do not go together
 *   confirm   a confirmed head has the cosignatures of a quorum
 *   persist   no cosignature leaves before its head is recorded on the disk
 *   cosign    no mirror cosigns two roots at one size (over a disk of before: counted, models/quorum.pml says why)
 *   append    nothing is appended after a start before q mirrors answered
 *   resumes   nor below what was confirmed, whatever the disk says
 *   caught    nor below what a mirror that answered held, confirmed or not
 *   single    an honest author whose disk stays signs one log
 *   innocent  an honest author is not frozen
 *   evidence  at the end everybody honest has the proof of a fork that anybody honest could see
 *   whole     and holds all of every other log */
#include "tests/sim/gossip/world.h"
#include <assert.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

void oracle_open(struct world *w)
{
    w->oracle.confirmed = calloc(w->s.authors + 1, sizeof(*w->oracle.confirmed));
    w->oracle.confirms_of = calloc(w->s.authors + 1, sizeof(uint64_t));
    w->oracle.self_forked = calloc(w->s.authors + 1, sizeof(bool));
    assert(w->oracle.confirmed != NULL && w->oracle.confirms_of != NULL && w->oracle.self_forked != NULL);
}

void oracle_close(struct world *w)
{
    free(w->oracle.confirmed);
    free(w->oracle.confirms_of);
    free(w->oracle.self_forked);
    free(w->oracle.cosigned);
}

void violate(struct world *w, const char *property, const char *format, ...)
{
    struct oracle *o = &w->oracle;
    if (o->violations++ > 0)
        return;
    va_list args;
    (void)snprintf(o->property, sizeof(o->property), "%s", property);
    va_start(args, format);
    (void)vsnprintf(o->why, sizeof(o->why), format, args);
    va_end(args);
    world_trace(w, NOBODY, "violated %s: %s", o->property, o->why);
}

/* ---- cosignatures: (mirror, author, size) -> branch, open addressing; two words each, 0: free */

static uint64_t *slot_of(uint64_t *table, size_t cap, uint64_t key)
{
    size_t at = mix(key) & (cap - 1);
    while (table[2 * at] != 0 && table[2 * at] != key)
        at = (at + 1) & (cap - 1);
    return &table[2 * at];
}

static void grow(struct oracle *o)
{
    size_t cap = o->cosigned_cap == 0 ? 1024 : o->cosigned_cap * 2;
    uint64_t *table = calloc(cap * 2, sizeof(*table));
    assert(table != NULL);
    for (size_t i = 0; i < o->cosigned_cap; i++)
        if (o->cosigned[2 * i] != 0)
            memcpy(slot_of(table, cap, o->cosigned[2 * i]), &o->cosigned[2 * i], 2 * sizeof(*table));
    free(o->cosigned);
    o->cosigned = table;
    o->cosigned_cap = cap;
}

void oracle_cosigned(struct world *w, const struct node *n, uint32_t author, struct head h)
{
    struct oracle *o = &w->oracle;
    const struct hold *k = &n->disk.holds[author];
    struct head c = tree_canonical(&w->logs[author], h);
    world_trace(w, n->id, "cosign author=%u size=%llu root=%u", author, (unsigned long long)h.size, c.branch);
    if (k->cosigned.size < h.size || !tree_goes(&w->logs[author], k->cosigned, h))
        violate(w, "persist", "n%u cosigned %llu of n%u, and %llu is recorded", n->id, (unsigned long long)h.size,
                author, (unsigned long long)k->cosigned.size);
    if (2 * o->cosigned_count >= o->cosigned_cap)
        grow(o);
    uint64_t key = ((uint64_t)n->id << 48 | (uint64_t)author << 32 | h.size) + 1;
    uint64_t *at = slot_of(o->cosigned, o->cosigned_cap, key);
    if (at[0] == 0) {
        o->cosigned_count++;
        at[0] = key;
        at[1] = c.branch;
    } else if (at[1] != c.branch && n->set_back) {
        o->contradictions++;
    } else if (at[1] != c.branch) {
        violate(w, "cosign", "n%u cosigned two roots of n%u at %llu", n->id, author, (unsigned long long)h.size);
    }
}

/* Entries of branch 0 behind `from`, up to `to`, have got there now. */
static void measure(const struct world *w, struct lag *l, const struct log_tree *t, uint64_t from, uint64_t to)
{
    for (uint64_t i = from + 1; i <= to && i < t->signed_cap; i++) {
        if (t->signed_ms[i] == 0)
            continue;
        uint64_t ms = w->now - t->signed_ms[i];
        l->count[ms < LAG_MAX_MS ? ms : LAG_MAX_MS]++;
        l->total++;
        l->max = ms > l->max ? ms : l->max;
    }
}

void oracle_confirmed(struct world *w, uint32_t author, struct head h, const struct set *signed_by)
{
    struct oracle *o = &w->oracle;
    struct head *before = &o->confirmed[author];
    unsigned quorum, count = mirrors_in(w, author, signed_by, &quorum);
    world_trace(w, author, "confirm author=%u size=%llu root=%u", author, (unsigned long long)h.size,
                tree_canonical(&w->logs[author], h).branch);
    o->confirms++;
    o->confirms_of[author]++;
    if (count < quorum)
        violate(w, "confirm", "n%u calls %llu confirmed with %u cosignatures", author, (unsigned long long)h.size,
                count);
    if (!tree_goes(&w->logs[author], *before, h))
        violate(w, "two", "n%u has two confirmed heads, at %llu and %llu", author, (unsigned long long)before->size,
                (unsigned long long)h.size);
    measure(w, &w->confirm, &w->logs[author], before->size, h.size);
    if (h.size > before->size)
        *before = tree_canonical(&w->logs[author], h);
}

/* ---- authors */

static void check_resumes(struct world *w, const struct node *n, uint32_t author)
{
    struct head c = w->oracle.confirmed[author];
    if (n->disk.own.size < c.size || !tree_goes(&w->logs[author], n->disk.own, c))
        violate(w, "resumes", "n%u goes on at %llu, and %llu is confirmed", n->id, (unsigned long long)n->disk.own.size,
                (unsigned long long)c.size);
}

/* Nobody but the author can have had what comes after `own` on the branch that it leaves. */
static bool is_unheard(const struct world *w, uint32_t author, struct head own)
{
    for (uint32_t i = 0; i < w->s.nodes; i++) {
        struct head held = w->nodes[i].disk.holds[author].held;
        if (i != author && held.size > own.size && tree_goes(&w->logs[author], held, own))
            return false;
    }
    return true;
}

/* A second branch begins, and the first was signed beyond that. */
static void check_single(struct world *w, const struct node *n, uint32_t author)
{
    const struct log_tree *t = &w->logs[author];
    const struct branch *b = &t->branches[n->disk.own.branch];
    if (n->disk.own.branch == 0 || n->disk.own.size != b->fork || t->branches[b->parent].signed_to <= b->fork)
        return;
    w->oracle.self_forked[author] = true;
    w->oracle.self_forks++;
    w->oracle.unheard += is_unheard(w, author, n->disk.own);
    if (!n->set_back)
        violate(w, "single", "n%u continues its log a second time at %llu", n->id, (unsigned long long)b->fork);
}

void oracle_append(struct world *w, const struct node *n, uint32_t author)
{
    world_trace(w, n->id, "append size=%llu root=%u", (unsigned long long)n->disk.own.size + 1, n->disk.own.branch);
    if (!n->asked)
        violate(w, "append", "n%u appends before a quorum answered", n->id);
    check_resumes(w, n, author);
    check_single(w, n, author);
}

void oracle_ready(struct world *w, struct node *n)
{
    unsigned quorum, count = mirrors_in(w, n->id, &n->answered, &quorum);
    n->asked = count >= quorum;
    world_trace(w, n->id, "ready size=%llu root=%u", (unsigned long long)n->disk.own.size, n->disk.own.branch);
    if (!n->writes)
        return;
    check_resumes(w, n, n->id);
    if (n->disk.own.size < n->heard.size || !tree_goes(&w->logs[n->id], n->disk.own, n->heard))
        violate(w, "caught", "n%u goes on at %llu, and a mirror that answered holds %llu", n->id,
                (unsigned long long)n->disk.own.size, (unsigned long long)n->heard.size);
}

void oracle_signed(struct world *w, const struct node *n, uint32_t author, struct head h)
{
    struct log_tree *t = &w->logs[author];
    struct branch *b = &t->branches[tree_canonical(t, h).branch];
    (void)n;
    b->signed_to = h.size > b->signed_to ? h.size : b->signed_to;
    world_trace(w, author, "sign author=%u size=%llu root=%u", author, (unsigned long long)h.size,
                tree_canonical(t, h).branch);
    while (t->signed_cap <= h.size) {
        t->signed_ms = realloc(t->signed_ms, 2 * t->signed_cap * sizeof(uint64_t));
        assert(t->signed_ms != NULL);
        memset(t->signed_ms + t->signed_cap, 0, t->signed_cap * sizeof(uint64_t));
        t->signed_cap *= 2;
    }
    for (uint64_t i = h.size; i > 0 && t->signed_ms[i] == 0 && h.branch == 0; i--) {
        t->signed_ms[i] = w->now;
        w->entries++;
    }
}

void oracle_stored(struct world *w, uint32_t author, uint64_t from, uint64_t to)
{
    measure(w, &w->lag, &w->logs[author], from, to);
}

void oracle_frozen(struct world *w, const struct node *n, uint32_t author)
{
    world_trace(w, n->id, "frozen author=%u", author);
    if (w->nodes[author].kind != FORKER && !w->oracle.self_forked[author])
        violate(w, "innocent", "n%u froze n%u, who did nothing", n->id, author);
}

/* ---- the end */

static bool counts(const struct node *n)
{
    return n->up && n->kind == HONEST;
}

static struct head held_by(const struct node *n, uint32_t author)
{
    return author == n->id ? n->disk.own : n->disk.holds[author].held;
}

/* Two honest nodes hold what does not go together, or one has a proof. */
static bool is_visible(const struct world *w, uint32_t author)
{
    const struct node *first = NULL;
    for (uint32_t i = 0; i < w->s.nodes; i++) {
        const struct node *n = &w->nodes[i];
        if (!counts(n) || (held_by(n, author).size == 0 && !n->disk.holds[author].frozen))
            continue;
        if (n->disk.holds[author].frozen ||
            (first != NULL && !tree_goes(&w->logs[author], held_by(first, author), held_by(n, author))))
            return true;
        if (first == NULL || held_by(n, author).size > held_by(first, author).size)
            first = n;
    }
    return false;
}

/* ret: NOBODY, or the first honest node that lacks something of this author. */
static uint32_t lacking(const struct world *w, uint32_t author, bool *ret_evidence)
{
    uint64_t most = 0;
    *ret_evidence = w->logs[author].count > 1 && is_visible(w, author);
    for (uint32_t i = 0; i < w->s.nodes; i++)
        if (counts(&w->nodes[i]) && held_by(&w->nodes[i], author).size > most)
            most = held_by(&w->nodes[i], author).size;
    for (uint32_t i = 0; i < w->s.nodes; i++) {
        const struct node *n = &w->nodes[i];
        bool has = *ret_evidence ? n->disk.holds[author].frozen : held_by(n, author).size == most;
        if (counts(n) && !has)
            return i;
    }
    return NOBODY;
}

bool world_is_whole(struct world *w)
{
    bool evidence;
    for (uint32_t a = 0; a < w->s.authors; a++)
        if (lacking(w, a, &evidence) != NOBODY)
            return false;
    return true;
}

void oracle_end(struct world *w)
{
    for (uint32_t a = 0; a < w->s.authors; a++) {
        bool evidence;
        uint32_t who = lacking(w, a, &evidence);
        if (who != NOBODY && evidence)
            violate(w, "evidence", "n%u has no proof that n%u forked", who, a);
        else if (who != NOBODY)
            violate(w, "whole", "n%u holds %llu of n%u, others more", who,
                    (unsigned long long)held_by(&w->nodes[who], a).size, a);
    }
}
