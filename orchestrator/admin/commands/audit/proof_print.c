/* proof_print: prints the summary, the gaps and the walks of a verified proof. */
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/commands/audit/proof_commands.h"
#include "orchestrator/admin/ledger/row_parts.h"
#include <stdlib.h>

#define ROW_MAX ((size_t)64 << 20)

/* ---- one walk */

static const char *outcome_name(const struct proof_walk *w)
{
    if (w->is_all_but_last)
        return "all-but-last";
    if (!w->ended.is_certain)
        return "unknown";
    return w->ended.outcome == OUTCOME_GRANTED ? "granted" : "partial";
}

/* A list of names has a NUL after each, and no name twice. */
static void add_name(struct buf *names, struct bytes name)
{
    const size_t before = names->len;
    buf_printable(names, name);
    buf_u8(names, 0);
    for (size_t at = 0; buf_ok(names) && at < before; at += strlen((char *)names->p + at) + 1) {
        if (str_equal((char *)names->p + at, (char *)names->p + before)) {
            names->len = before;
            return;
        }
    }
}

static void put_names(struct json *j, const char *key, const struct buf *names)
{
    json_open(j, key, '[');
    for (size_t at = 0; at < names->len; at += strlen((char *)names->p + at) + 1)
        json_text(j, NULL, (char *)names->p + at);
    json_close(j, ']');
}

static void add_versions(struct bytes lines, struct json *j, struct buf *text)
{
    struct bytes line;
    json_open(j, "versions", '[');
    for (struct cursor rest = {lines}; cursor_line(&rest, &line) == 0;) {
        proof_put_text(j, NULL, line);
        buf_printf(text, "        NODES DIFFER; unproven, according to %.*s\n", PRINTF_BYTES(line));
    }
    json_close(j, ']');
}

/* What one node says about a walk. Its approvers are not proven, because the texts that they signed are private. */
static int add_grant(const struct proof_walk *w, const struct proof_event *e, struct buf *approvers, struct json *j,
                     struct buf *text, struct err *err)
{
    const bool is_opened = e->details.len > 0 && hash_equal(e->opened, w->opened->opened);
    json_open(j, NULL, '{');
    json_text(j, "node", e->log->name);
    json_number(j, "time_ms", e->time_ms);
    json_flag(j, "opened", is_opened);
    buf_printf(text, "    according to %s%s", e->log->name, is_opened ? "" : " (without this secret and workload)");

    CLEANUP_POINTER(message_free) struct message *m = NULL;
    if (e->entry.len > 0)
        TRY(entry_parse(e->entry, &m, err));
    json_open(j, "approvers", '[');
    for (size_t i = 0; m != NULL && i < m->entry.approvers.count; i++) {
        const struct bytes name = m->entry.approvers.at[i].name;
        add_name(approvers, name);
        proof_put_text(j, NULL, name);
        if (name.len > 0)
            buf_str(text, i == 0 ? ", approved by " : " and ");
        buf_printable(text, name);
    }

    json_close(j, ']');
    buf_str(text, "\n");
    if (e->versions.len > 0)
        add_versions(e->versions, j, text);
    json_close(j, '}');
    return 0;
}

static void put_walk(const struct proof_walk *w, const struct msg_entry_details *d, struct json *j)
{
    json_text(j, "type", "walk");
    json_hex(j, "walk", BYTES_OF(w->first->walk_id));
    json_number(j, "time_ms", w->time_ms);
    json_number(j, "first_ms", w->first_ms);
    json_text(j, "outcome", outcome_name(w));
    json_flag(j, "denied", w->is_denied);
    json_flag(j, "lacks_salt", w->lacks_salt);
    json_hex(j, "policy_hash", BYTES_OF(w->first->policy_hash));

    proof_put_text(j, "secret", d->name);
    json_hex(j, "owner", d->owner);
    json_hex(j, "secret_id", d->id);
    proof_put_text(j, "workload", d->device);
    json_hex(j, "workload_key", d->device_key);

    json_open(j, "unproven", '{');
    json_number(j, "version", min_u64(d->version, INT64_MAX));
    proof_put_text(j, "subject", d->subject);
    proof_put_text(j, "address", d->address);
    json_open(j, "evidence", '[');
    for (size_t i = 0; i < d->evidence.count; i++)
        proof_put_text(j, NULL, d->evidence.at[i].text);
    json_close(j, ']');
    json_close(j, '}');
}

static void write_walk(const struct proof_walk *w, const struct msg_entry_details *d, struct buf *out)
{
    buf_printf(out, "%s to %s  %-12s  ", time_text(w->first_ms).text, time_text(w->time_ms).text, outcome_name(w));
    if (d->id.len == 0) {
        buf_str(out, "its secret and workload are not known");
    } else {
        buf_printable(out, d->name);
        buf_hex(out, d->name.len == 0 ? d->id : BYTES_NONE);
        buf_str(out, d->name.len == 0 ? " (name not given)" : "");
        buf_str(out, d->device.len > 0 ? " for workload " : " for a guest with the key ");
        buf_printable(out, d->device);
        buf_hex(out, d->device.len == 0 ? d->device_key : BYTES_NONE);
    }

    buf_str(out, w->is_denied ? "; a node also logged a denial\n" : "\n");
    if (d->id.len == 0)
        return;

    buf_printf(out, "    unproven: version %" PRIu64, d->version);
    row_parts_describe_caller(d, out);
    buf_str(out, "\n");
}

static int print_walk(const struct proof_walk *w, bool json, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(message_unpack(MESSAGE_ENTRY_DETAILS, w->opened->details, &m, err));

    CLEANUP(buf_done) struct buf nodes, approvers, row, text;
    buf_init(&nodes, ROW_MAX);
    buf_init(&approvers, ROW_MAX);
    buf_init(&row, ROW_MAX);
    buf_init(&text, ROW_MAX);

    buf_str(&row, ",\n");
    struct json j = json_begin(&row);
    put_walk(w, &m->entry_details, &j);
    write_walk(w, &m->entry_details, &text);

    json_open(&j, "grants", '[');
    for (const struct proof_event *e = w->first; e < w->end; e++) {
        if (!e->is_grant)
            continue;
        add_name(&nodes, bytes_str(e->log->name));
        TRY(add_grant(w, e, &approvers, &j, &text, err));
    }
    json_close(&j, ']');
    if (!buf_ok(&nodes) || !buf_ok(&approvers))
        return err_nomem(err);

    put_names(&j, "nodes", &nodes);
    put_names(&j, "approvers", &approvers);
    json_close(&j, '}');

    const struct buf *out = json ? &row : &text;
    if (!buf_ok(out))
        return err_nomem(err);
    (void)fwrite(out->p, 1, out->len, stdout);
    return 0;
}

/* ---- the whole proof */

static int by_time(const void *a, const void *b)
{
    const struct proof_walk *x = a, *y = b;
    return x->time_ms != y->time_ms ? (x->time_ms > y->time_ms) - (x->time_ms < y->time_ms)
                                    : (x->opened > y->opened) - (x->opened < y->opened);
}

static void put_gap(const struct proof_gap *gap, struct buf *out)
{
    buf_str(out, ",\n");
    struct json j = json_begin(out);
    json_text(&j, "type", "gap");
    json_text(&j, "gap", gap->kind);
    json_text(&j, "node", gap->node);
    json_text(&j, "text", gap->text);
    json_close(&j, '}');
}

int proof_print(struct proof *p, bool with_walks, bool json, struct err *err)
{
    CLEANUP(buf_done) struct buf out;
    buf_init(&out, PROOF_BYTES_MAX);
    TRY(proof_summary(p, json, with_walks, &out, err));
    if (with_walks && !json && p->walk_count > 0)
        buf_str(&out, "\nEach walk follows. One that is marked `all-but-last` passed all checks but the last, and may "
                      "have opened its secret.\n"
                      "So may one that is marked `unknown`, but not a `partial` one. The proof's maker could have "
                      "changed what is `unproven`.\n");

    for (size_t at = 0; at < p->gaps.len; at += sizeof(struct proof_gap)) {
        const struct proof_gap *gap = (const struct proof_gap *)(p->gaps.p + at);
        (void)fprintf(stderr, "enfilade: MISSING: %s\n", gap->text);
        if (json)
            put_gap(gap, &out);
    }
    if (!buf_ok(&out))
        return err_nomem(err);
    (void)fwrite(out.p, 1, out.len, stdout);

    qsort(p->walks, p->walk_count, sizeof(*p->walks), by_time);
    for (size_t i = 0; with_walks && i < p->walk_count; i++)
        TRY(print_walk(&p->walks[i], json, err));
    if (json)
        printf("]\n");
    if (fflush(stdout) != 0 || ferror(stdout))
        return err_set(err, ERR_IO, "the list could not be written to standard output");

    if (p->disputed_count > 0) {
        (void)fprintf(stderr,
                      "enfilade: ALTERED: the nodes had different details for %" PRIu64
                      " grants. `audit verify` lists each version with the nodes that had it\n",
                      p->disputed_count);
        return EXIT_INTEGRITY;
    }
    return p->gaps.len > 0 ? EXIT_UNAVAILABLE : EXIT_DONE;
}
