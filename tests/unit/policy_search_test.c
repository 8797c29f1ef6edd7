/* policy_search_test: the search against brute force, on random policies in a world small enough to try every workload.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/documents/document.h"
#include "common/evidence/tpm2/tpm2.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "common/factors/solver.h"
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MONDAY_MS UINT64_C(1764547200000) /* 2025-12-01T00:00:00Z */
#define SLOT_MS UINT64_C(21600000)        /* windows and offsets are multiples of six hours */
#define SLOTS 72
#define PEOPLE 3
#define PIECES 18 /* three values of PCR 1, two of PCR 2, three ages */
#define MASKS_MAX 4096
#define HEX(digit) "000000000000000000000000000000000000000000000000000000000000000" digit

static const struct span when = {MONDAY_MS, MONDAY_MS + SLOTS *SLOT_MS};
static const char *const hashes[] = {HEX("1"), HEX("2"), HEX("3")};
static const char *const affixes[] = {"", "a", "b", "aa", "ab", "ba", "bb"};
static unsigned long rounds = 800;

/* ---- random policies. Two versions draw the same numbers, but for one. */

struct dice {
    uint64_t seed, drawn, odd_one;
};

static unsigned roll(struct dice *d, unsigned sides)
{
    uint64_t x = (d->seed << 20) + d->drawn + (d->drawn == d->odd_one ? 77777 : 0);
    d->drawn++;
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9); /* SplitMix64's finaliser */
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return (unsigned)((x ^ x >> 31) % sides);
}

static void write_time(struct dice *d, struct buf *out)
{
    static const char *const days[] = {"mon", "tue, sun", "sat, sun", "mon, tue, wed, thu, fri, sat, sun"};
    unsigned from = roll(d, 4), to = (from + 1 + roll(d, 3)) % 4, which = roll(d, 4);
    buf_printf(out, "time: {days: [%s], from: \"%02u:00\", to: \"%02u:00\"%s}", days[which], 6 * from, 6 * to,
               roll(d, 2) != 0 ? ", zone: Far" : "");
}

static void write_pattern(struct dice *d, struct buf *out)
{
    const char *head = affixes[roll(d, 7)], *tail = affixes[roll(d, 7)];
    buf_printf(out, "\"%s%s%s\"", head, roll(d, 4) != 0 || head[0] == '\0' ? "*" : "", tail);
}

static void write_cidr(struct dice *d, struct buf *out)
{
    unsigned bits = roll(d, 4), first = roll(d, 8) >> (3 - bits) << (3 - bits);
    if (roll(d, 12) == 0)
        buf_str(out, "\"::/0\"");
    else
        buf_printf(out, "\"10.0.0.%u/%u\"", first, 29 + bits);
}

static void write_evidence(struct dice *d, struct buf *out)
{
    static const char *const ages[] = {"", "", "max_boot_age_s: 10, ", "max_boot_age_s: 100, "};
    unsigned age = roll(d, 4), one = roll(d, 3), two = roll(d, 3), second = roll(d, 4);
    buf_printf(out, "evidence: {format: tpm2, %spcrs: [{index: 1, values: [%s, %s]}", ages[age], hashes[one],
               hashes[two]);
    if (second < 2)
        buf_printf(out, ", {index: 2, values: [%s]}", hashes[second]);
    buf_str(out, "]}");
}

static void write_list(struct dice *d, const char *begin, void (*write)(struct dice *, struct buf *), struct buf *out)
{
    buf_str(out, begin);
    for (unsigned left = 1 + roll(d, 2); left > 0; left--) {
        write(d, out);
        buf_str(out, left > 1 ? ", " : "]}");
    }
}

/* Each factor has numbers of its own, so that a change in one leaves its neighbours as they are. */
static void write_factor(struct dice *all, unsigned place, bool *has_approvals, struct buf *out)
{
    struct dice d = {all->seed, (uint64_t)place * 12, all->odd_one};
    unsigned kind = place == 0 ? 8 : roll(&d, place < 4 ? 12 : 8), count = 2 + roll(&d, 2);
    buf_str(out, "{");
    if (kind >= 8) {
        buf_printf(out, "at_least: {count: %u, of: [", roll(&d, 2) != 0 ? count : 1 + roll(&d, count));
        for (unsigned i = 1; i <= count; i++) {
            write_factor(all, 3 * place + i, has_approvals, out);
            buf_str(out, i < count ? ", " : "]}");
        }
    } else if (kind == 0) {
        write_time(&d, out);
    } else if (kind == 1) {
        write_list(&d, "network: {cidrs: [", write_cidr, out);
    } else if (kind == 2 || kind == 3) {
        write_list(&d, "device_name: {patterns: [", write_pattern, out);
    } else if (kind == 4) {
        buf_printf(out, "device_ca: {sha256: [%s]}", hashes[roll(&d, 2)]);
    } else if (kind == 5 && !*has_approvals) {
        buf_printf(out, "approvals: {count: %u, of: people, text: t, within_s: 1}", 1 + roll(&d, 2));
        *has_approvals = true;
    } else if (kind == 5) {
        buf_str(out, "device: enrolled");
    } else {
        write_evidence(&d, out);
    }
    buf_str(out, "}");
}

static void write_key(unsigned person, struct buf *out)
{
    struct note_key key = {.name = {(char)('p' + person)}, .public = {(uint8_t)(person + 1)}};
    note_key_text(&key, out);
}

static struct document *make_policy(uint64_t seed, uint64_t odd_one)
{
    struct dice d = {seed, 160, odd_one};
    struct document *policy = NULL;
    struct err err = {.code = 0};
    struct buf out;
    unsigned left_out = roll(&d, 5);
    buf_init(&out, DOCUMENT_MAX);
    buf_str(
        &out,
        "enfilade: policy/v1\nnetwork: n\nname: p\nversion: 1\nissued: 2025-12-01T00:00:00Z\n"
        "expires: 2025-12-19T00:00:00Z\noperations: [o]\nchain_lifetime_s: 60\n"
        "zones: [{name: Far, until: 2025-12-19T00:00:00Z, offsets: [{since: 2025-12-01T00:00:00Z, utc: \"+06:00\"},\n"
        "  {since: 2025-12-10T06:00:00Z, utc: \"-12:00\"}]}]\nowners: [");
    write_key(0, &out);
    buf_str(&out, "]\napprovers:\n  - name: people\n    people:\n");
    for (unsigned i = 0; i < PEOPLE; i++) {
        unsigned own = roll(&d, 12);
        if (i == left_out)
            continue;
        buf_str(&out, "      - key: ");
        write_key(i, &out);
        buf_printf(&out, "\n%s", own == 0 ? "        devices: [ab]\n" : own == 1 ? "        devices: [a, ab]\n" : "");
    }
    buf_str(&out, "stages:\n  - name: s\n    need: 1\n    audit: local\n    factors: ");
    write_factor(&d, 0, &(bool){false}, &out);
    buf_str(&out, "\n");
    if (document_parse(buf_view(&out), "random", &policy, &err) != 0)
        fail_msg("%s\n%s", err.text, buf_cstr(&out));
    buf_done(&out);
    return policy;
}

/* ---- brute force: the judges are asked about every value of each fact. Leaves of the second tree count from 32. */

struct masks { /* different ones */
    uint64_t at[MASKS_MAX];
    size_t count;
};

static bool is_too_large; /* for brute force: the round does not count */

static void add(struct masks *to, uint64_t mask)
{
    is_too_large |= to->count == MASKS_MAX;
    if (is_too_large)
        return;
    for (size_t i = 0; i < to->count; i++)
        if (to->at[i] == mask)
            return;
    to->at[to->count++] = mask;
}

static void combine(struct masks *all, const struct masks *more)
{
    static struct masks was;
    memcpy(was.at, all->at, all->count * sizeof(*all->at));
    was.count = all->count;
    all->count = 0;
    for (size_t i = 0; i < was.count * more->count; i++)
        add(all, was.at[i / more->count] | more->at[i % more->count]);
}

static const struct factor *leaves[2][FACTOR_LEAVES_MAX];
static size_t leaf_count[2];
static struct appraise_evidence pieces[PIECES];

/* Of the types whose names stand in `types`, each with a blank behind it. */
static uint64_t judged(const char *types, struct appraise_facts facts)
{
    static const uint8_t key[HASH_LEN];
    uint64_t met = 0;
    facts.device_key = key;
    for (size_t side = 0; side < 2; side++) {
        for (size_t i = 0; i < leaf_count[side]; i++) {
            const struct factor *f = leaves[side][i];
            const char *at = strstr(types, f->type->name);
            if (at != NULL && at[strlen(f->type->name)] == ' ' &&
                f->type->evaluate(f->terms, &facts, &(struct explanation){"", ""}) == 0)
                met |= UINT64_C(1) << (32 * side + i);
        }
    }
    return met;
}

static void add_device(struct masks *to, const char *id, const struct masks *shown)
{
    static const name_text people[] = {"p", "q", "r", "p", "q"};
    static struct masks own;
    struct device device = {.ak_hash = {1}};
    struct appraise_facts facts = {.device = id[0] != '\0' ? &device : NULL};
    (void)snprintf(device.id, sizeof(device.id), "%s", id);
    uint64_t named = judged("device device_name ", facts);
    own.count = 0;
    for (size_t i = 0; i < (size_t)PEOPLE * (PEOPLE + 1); i++) { /* every subset is a run in the ring */
        facts.approvers = people + i % PEOPLE;
        facts.approver_count = i / PEOPLE;
        add(&own, named | judged("approvals ", facts));
    }
    if (facts.device != NULL)
        combine(&own, shown);
    for (size_t i = 0; i < own.count; i++)
        add(to, own.at[i]);
}

/* is_one_machine: it shows one piece, else any of them together. */
static void find_workloads(bool is_one_machine, struct masks *all)
{
    static struct masks shown, some;
    struct device enrolled = {.id = "x", .ak_hash = {1}};
    shown.count = all->count = 0;
    add(&shown, 0);
    for (size_t i = 0; i < PIECES; i++) {
        uint64_t met = judged(
            "evidence ", (struct appraise_facts){.device = &enrolled, .evidence = &pieces[i], .evidence_count = 1});
        for (size_t j = is_one_machine ? 1 : shown.count; j-- > 0;)
            add(&shown, shown.at[j] | met);
    }
    for (size_t i = 0; i < (size_t)7 * 7 * 2; i++) {
        char id[8];
        (void)snprintf(id, sizeof(id), "%s%s%s", affixes[i % 7], i >= 49 ? "c" : "", affixes[i / 7 % 7]);
        add_device(all, id, &shown);
    }
    some.count = 0;
    for (uint64_t slot = 0; slot < SLOTS; slot++)
        add(&some, judged("time ", (struct appraise_facts){.now_ms = MONDAY_MS + slot * SLOT_MS + 1000}));
    combine(all, &some);
    some.count = 0;
    for (uint8_t last = 0; last <= 8; last++)
        add(&some, judged("network ", (struct appraise_facts){.address = {[10] = 0xff, 0xff, 10, 0, 0, last}}));
    combine(all, &some);
    some.count = 0;
    for (uint8_t last = 1; last <= 3; last++)
        add(&some, judged("device_ca ", (struct appraise_facts){.device_ca = (const uint8_t[HASH_LEN]){[31] = last}}));
    combine(all, &some);
}

static bool holds(const struct factor *f, uint64_t met, size_t side)
{
    unsigned count = 0;
    for (size_t i = 0; i < leaf_count[side]; i++)
        if (leaves[side][i] == f)
            return (met >> (32 * side + i) & 1) != 0;
    for (size_t i = 0; i < f->child_count; i++)
        count += holds(&f->children[i], met, side);
    return count >= f->at_least;
}

/* ---- the properties */

enum { MEETS, MEETS_BOTH, EXCEEDS, QUESTIONS };

static void ask_all(const struct factor *a, const struct factor *b, enum answer said[QUESTIONS], bool real[QUESTIONS])
{
    static struct masks all;
    struct hypothetical found;
    is_too_large = false;
    leaf_count[0] = factors_leaves(a, leaves[0]);
    leaf_count[1] = factors_leaves(b, leaves[1]);
    find_workloads(true, &all);
    for (size_t i = 0; i < all.count; i++) {
        real[MEETS] |= holds(a, all.at[i], 0);
        real[MEETS_BOTH] |= holds(a, all.at[i], 0) && holds(b, all.at[i], 1);
    }
    find_workloads(false, &all);
    for (size_t i = 0; i < all.count; i++)
        real[EXCEEDS] |= holds(a, all.at[i], 0) && !holds(b, all.at[i], 1);
    said[MEETS] = solver_can_meet(a, NULL, when);
    said[MEETS_BOTH] = solver_can_meet(a, b, when);
    said[EXCEEDS] = solver_admits_more(a, b, when, &found);
    hypothetical_done(&found);
}

static void answers_are_those_of_brute_force(void **state)
{
    unsigned long seen[QUESTIONS][3] = {{0}};
    (void)state;
    for (uint64_t seed = 1; seed <= rounds; seed++) {
        struct document *b = make_policy(seed, UINT64_MAX), *a = document_ref(b);
        for (uint64_t odd = seed * 7919; memcmp(a->hash, b->hash, HASH_LEN) == 0; odd += 37) {
            document_unref(a);
            a = seed % 4 == 0 ? make_policy(seed + odd, UINT64_MAX) : make_policy(seed, odd % 164);
        }
        enum answer said[QUESTIONS];
        bool real[QUESTIONS] = {false};
        ask_all(&a->policy.stages->factors, &b->policy.stages->factors, said, real);
        for (size_t q = 0; q < QUESTIONS && !is_too_large; q++) {
            bool may_doubt = q == EXCEEDS && evidence_is_asked(&a->policy.stages->factors, &tpm2_format);
            seen[q][said[q]]++;
            if (said[q] == ANSWER_UNKNOWN ? !may_doubt : (said[q] == ANSWER_YES) != real[q])
                fail_msg("seed %lu, question %zu: said %d, brute force %d\n%.*s%.*s", (unsigned long)seed, q, said[q],
                         real[q], (int)a->text.len, (const char *)a->text.p, (int)b->text.len, (const char *)b->text.p);
        }
        document_unref(a);
        document_unref(b);
    }
    for (size_t q = 0; q < QUESTIONS; q++) {
        print_message("question %zu: %lu no, %lu yes, %lu cannot tell\n", q, seen[q][0], seen[q][1], seen[q][2]);
        assert_true(seen[q][ANSWER_NO] > rounds / 50 && seen[q][ANSWER_YES] > rounds / 50);
        assert_true(seen[q][ANSWER_UNKNOWN] < rounds / 20);
    }
}

int main(int argc, char **argv)
{
    static const int ages[] = {5, 50, 500};
    const struct CMUnitTest tests[] = {cmocka_unit_test(answers_are_those_of_brute_force)};
    rounds = argc > 1 ? strtoul(argv[1], NULL, 10) : rounds;
    for (size_t i = 0; i < PIECES; i++) {
        json_t *fields = json_pack("{s{s{ssss}}si}", "pcrs", "sha256", "1", hashes[i % 3], "2", hashes[i / 3 % 2],
                                   "boot_age_s", ages[i / 6]);
        pieces[i] = (struct appraise_evidence){.format = &tpm2_format, .claims = {.fields = fields, .key_hash = {1}}};
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
