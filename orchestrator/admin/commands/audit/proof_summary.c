/* proof_summary: tells an outsider what a verified proof shows, before its list of walks. */
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/commands/audit/proof_commands.h"
#include <stdlib.h>

enum column { GRANTED, REFUSED, DENIED, POSSIBLE, PARTIAL, OUTSIDE, COLUMN_COUNT };

static const struct {
    const char *key, *words;
} columns[COLUMN_COUNT] = {
    {"granted", "granted"},
    {NULL, "refused"}, /* the JSON counts these as denied */
    {"denied", "denied by a node but possibly opened"},
    {"possible", "possibly opened"},
    {"partial", "not opened"},
    {"outside", "outside that period"},
};

struct total {
    const struct proof_walk *walk; /* one with the secret's name, if any has it */
    uint64_t counts[COLUMN_COUNT];
};

void proof_put_text(struct json *j, const char *key, struct bytes text)
{
    char copy[ENTRY_MAX];
    WORDS_COPY_BYTES(copy, text);
    json_text(j, key, text.len > 0 ? copy : NULL);
}

/* ---- totals */

static int by_total(const void *a, const void *b)
{
    const struct proof_walk *x = a, *y = b;
    const int order = bytes_compare(x->opened->total_key, y->opened->total_key);
    return order != 0 ? order : x->lacks_salt - y->lacks_salt;
}

/* With a gap, the proof may lack grants of a walk that seems refused. */
static enum column column_of(const struct proof *p, const struct proof_walk *w)
{
    if (w->is_denied)
        return w->ended.outcome == OUTCOME_REFUSED && w->ended.is_certain && p->gaps.len == 0 ? REFUSED : DENIED;
    if (w->is_all_but_last || !w->ended.is_certain)
        return POSSIBLE;
    return w->ended.outcome == OUTCOME_GRANTED ? GRANTED : PARTIAL;
}

static void put_total(const struct total *t, const struct msg_entry_details *d, struct json *j)
{
    json_open(j, NULL, '{');
    proof_put_text(j, "secret", d->name);
    json_hex(j, "secret_id", d->id);
    proof_put_text(j, "workload", d->device);
    json_flag(j, "lacks_salt", t->walk->lacks_salt);
    for (size_t i = 0; i < COLUMN_COUNT; i++)
        if (i != REFUSED)
            json_number(j, columns[i].key, t->counts[i] + (i == DENIED ? t->counts[REFUSED] : 0));
    json_close(j, '}');
}

static void write_total(const struct total *t, const struct msg_entry_details *d, struct buf *out)
{
    if (d->id.len == 0) {
        buf_str(out, "  Unknown workloads asked for unknown secrets");
    } else {
        buf_str(out, d->device.len > 0 ? "  Workload " : "  Unidentified guests");
        buf_printable(out, d->device);
        buf_str(out, d->name.len > 0 ? " asked for " : " asked for the unnamed secret ");
        buf_printable(out, d->name);
        buf_hex(out, d->name.len > 0 ? BYTES_NONE : d->id);
        buf_str(out, t->walk->lacks_salt ? " (one node could have lied about these names)" : "");
    }

    const size_t before = out->len;
    for (size_t i = 0; i < COLUMN_COUNT; i++)
        if (t->counts[i] > 0)
            buf_printf(out, "%s %" PRIu64 " %s", out->len == before ? ":" : ",", t->counts[i], columns[i].words);
    buf_str(out, "\n");
}

/* If the logs cover nothing, all walks count. */
static bool is_counted(const struct proof *p, const struct proof_walk *w)
{
    const bool covers_some = p->covered_since_ms < p->covered_until_ms;
    return !covers_some || (w->first_ms < p->covered_until_ms && w->time_ms >= p->covered_since_ms);
}

/* Writes text to `out` if j is NULL. */
static int add_totals(struct proof *p, struct json *j, struct buf *out, struct err *err)
{
    bool has_refused = false;
    qsort(p->walks, p->walk_count, sizeof(*p->walks), by_total);
    for (const struct proof_walk *w = p->walks, *end = w + p->walk_count; w < end;) {
        struct total total = {.walk = w};
        for (; w < end && by_total(total.walk, w) == 0; w++) {
            total.counts[is_counted(p, w) ? column_of(p, w) : OUTSIDE]++;
            if (w->opened->has_name)
                total.walk = w;
        }

        CLEANUP_POINTER(message_free) struct message *m = NULL;
        TRY(message_unpack(MESSAGE_ENTRY_DETAILS, total.walk->opened->details, &m, err));
        if (j != NULL)
            put_total(&total, &m->entry_details, j);
        else
            write_total(&total, &m->entry_details, out);
        has_refused |= total.counts[REFUSED] > 0;
    }

    if (j == NULL && has_refused)
        buf_str(
            out,
            "A refused walk opened nothing in that period, unless a node released its share without logging that.\n");
    return 0;
}

/* ---- the first lines */

static void write_verdict(const struct proof *p, struct buf *out)
{
    const bool covers_some = p->covered_since_ms < p->covered_until_ms;
    size_t count = 0;
    for (const struct proof_walk *w = p->walks; w < p->walks + p->walk_count; w++)
        count += is_counted(p, w);

    buf_printf(out, "%s: %zu %s under the policy %s of %s", p->gaps.len == 0 ? "Complete" : "INCOMPLETE", count,
               count == 1 ? "walk" : "walks", p->policy, p->roster->network);
    if (covers_some)
        buf_printf(out, " from %s to %s\n", time_text(p->covered_since_ms).text, time_text(p->covered_until_ms).text);
    else
        buf_str(out, "\nThe logs cover no part of the period.\n");

    buf_str(out, "A walk is one attempt by a program, called a workload, to open a secret.\n"
                 "Attempts that every node refused are not listed.\n");
    if (count < p->walk_count)
        buf_printf(out, "The list includes %zu more from outside that period, where others may be missing.\n",
                   p->walk_count - count);
    if (p->unnamed_count > 0)
        buf_printf(
            out,
            "WARNING: The secret has no name in %zu of the walks, so it could be the one that you are asking about.\n",
            p->unnamed_count);
    if (!p->shows_policy)
        buf_str(out, "WARNING: This policy occurs in no entry of the period. It was not used, or it does not exist.\n");
    if (p->has_local_stage)
        buf_str(out, "The policy has a stage with `audit: local`, whose grants the proof does not cover.\n");
}

static bool has_joined_later(const struct proof *p, const char *node)
{
    for (const struct proof_log *log = p->logs; log < p->logs + p->head_count; log++)
        if (str_equal(log->name, node))
            return log->is_new && log->first_ms > p->since_ms;
    return true;
}

static int by_operator(const void *a, const void *b)
{
    const struct roster_node *x = *(const struct roster_node *const *)a, *y = *(const struct roster_node *const *)b;
    const int order = strcmp(x->operator_, y->operator_);
    return order != 0 ? order : strcmp(x->name, y->name);
}

static bool is_mirror_in(const struct document *roster, const struct roster_node *node)
{
    const struct roster_node *same = roster_find(roster, bytes_str(node->name));
    return same != NULL && (same->roles & NODE_MIRROR) != 0 && str_equal(same->operator_, node->operator_);
}

static void write_former_mirrors(const struct proof *p, struct buf *out)
{
    const size_t before = out->len;
    for (size_t i = 0; i < p->roster_count; i++) {
        const struct roster *roster = &p->rosters[i]->roster;
        for (const struct roster_node *n = roster->nodes; n < roster->nodes + roster->count; n++) {
            bool is_listed = (n->roles & NODE_MIRROR) == 0 || is_mirror_in(p->roster, n);
            for (size_t k = i; k-- > 0 && !is_listed;)
                is_listed = is_mirror_in(p->rosters[k], n);
            if (!is_listed)
                buf_printf(out, "%s %s (operator %s)",
                           out->len == before ? "    The proof's earlier rosters also list" : ",", n->name,
                           n->operator_);
        }
    }
    buf_str(out, out->len > before ? ".\n" : "");
}

static void write_mirrors(const struct proof *p, struct buf *out)
{
    const struct roster *roster = &p->roster->roster;
    const struct roster_node *mirrors[PROOF_ITEMS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < roster->count; i++)
        if ((roster->nodes[i].roles & NODE_MIRROR) != 0)
            mirrors[count++] = &roster->nodes[i];
    qsort((void *)mirrors, count, sizeof(const struct roster_node *), by_operator);

    buf_printf(out, "To hide a walk, a third of %sthese nodes would have to lie:",
               count > COMMITTEE_MAX ? "a committee of 16 of " : "");
    bool has_later = false;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !str_equal(mirrors[i]->operator_, mirrors[i - 1]->operator_))
            buf_printf(out, "\n  operator %s:", mirrors[i]->operator_);
        const bool is_later = has_joined_later(p, mirrors[i]->name);
        buf_printf(out, " %s%s", mirrors[i]->name, is_later ? "*" : "");
        has_later |= is_later;
    }
    buf_str(out, "\n");
    if (!has_later)
        return;

    buf_str(out, "  * It joined after the period began. For the time before, you also trust the nodes of that time.\n");
    write_former_mirrors(p, out);
}

static void write_trust(const struct proof *p, struct buf *out)
{
    if (p->is_pinned)
        write_mirrors(p, out);
    else
        buf_str(out, "WARNING: Without --roster, you trust not only the nodes, but also the administrators and all "
                     "former nodes.\n");

    buf_printf(out, "This trusts root version %" PRIu64 " of %s, which should have been in force after the period.\n",
               p->roots[p->trusted_root]->version, time_text(p->roots[p->trusted_root]->issued_ms).text);
}

static void put_summary(const struct proof *p, struct json *j)
{
    json_text(j, "type", "proof");
    json_text(j, "network", p->roster->network);
    json_text(j, "policy", p->policy);
    json_number(j, "since_ms", p->since_ms);
    if (p->until_ms == PROOF_NO_END)
        json_text(j, "until_ms", NULL);
    else
        json_number(j, "until_ms", p->until_ms);

    json_number(j, "covered_since_ms", min_u64(p->covered_since_ms, INT64_MAX));
    json_number(j, "covered_until_ms", min_u64(p->covered_until_ms, INT64_MAX));
    json_flag(j, "complete", p->gaps.len == 0);
    json_flag(j, "audit_local", p->has_local_stage);
    json_number(j, "trusted_root", p->roots[p->trusted_root]->version);
    json_number(j, "trusted_root_ms", p->roots[p->trusted_root]->issued_ms);
    json_number(j, "oldest_root", p->roots[0]->version);
    json_number(j, "newest_root", p->roots[p->newest_root]->version);
    json_number(j, "walks", p->walk_count);
    json_number(j, "unnamed", p->unnamed_count);
    json_flag(j, "policy_occurs", p->shows_policy);
    json_hex(j, "roster", BYTES_OF(p->roster->hash));
    json_flag(j, "roster_pinned", p->is_pinned);

    json_open(j, "logs", '[');
    for (size_t i = 0; i < p->head_count; i++)
        json_text(j, NULL, p->logs[i].name);
    json_close(j, ']');
}

int proof_summary(struct proof *p, bool json, bool with_trust, struct buf *out, struct err *err)
{
    if (!json) {
        write_verdict(p, out);
        if (with_trust)
            write_trust(p, out);
        buf_str(out, p->walk_count > 0 ? "\nTotals:\n" : "");
        return add_totals(p, NULL, out, err);
    }

    buf_str(out, "[");
    struct json j = json_begin(out);
    put_summary(p, &j);

    json_open(&j, "totals", '[');
    TRY(add_totals(p, &j, out, err));
    json_close(&j, ']');
    json_close(&j, '}');
    return 0;
}
