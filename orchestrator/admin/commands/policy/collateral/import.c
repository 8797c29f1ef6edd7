/* import: sends a file of collateral to one node in batches. */
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/collateral/collateral_file.h"
#include "orchestrator/admin/commands/policy/builds/build_file.h"
#include "orchestrator/admin/commands/policy/collateral/collateral.h"
#include <stdio.h>

#define NAMED_MAX 100u /* print this many refusals, and only count the rest */

struct visit_stats {
    size_t items, fresh, known, older, refused;
    int first_refusal;
};

int import_read(const char *path, struct buf *ret, struct err *err)
{
    struct err why = {0};
    TRY(file_read(path, COLLATERAL_SET_BYTES_MAX, ret, err));
    TRY(build_file_wrap(path, ret, err));

    struct cursor file = {buf_view(ret)};
    int rc = ret->len > 0 ? 0 : err_set(&why, ERR_FORMAT, "it is empty");
    while (rc == 0 && file.left.len > 0) {
        CLEANUP_POINTER(message_free) struct message *batch = NULL;
        rc = collateral_file_next_batch(&file, &batch, &why);
    }

    if (rc != 0)
        return err_set(
            err, rc == ERR_NOMEM ? rc : ERR_USAGE,
            "%s: not a collateral file: %s; use the output of `enfilade-collateral`, and copy it in binary mode", path,
            why.text);
    return 0;
}

static void report_refusal(const struct collateral_job *job, size_t item, int code, struct bytes text)
{
    if (job->json == NULL) {
        fprintf(stderr, "enfilade: %s: item %zu: %.*s\n", job->node, item, PRINTF_BYTES(text));
        return;
    }
    json_open(job->json, NULL, '{');
    json_number(job->json, "item", item);
    json_text(job->json, "error", err_name(code));
    json_bytes(job->json, "text", text);
    json_close(job->json, '}');
}

static void count(const struct collateral_job *job, const struct msg_collateral_outcome *o, struct visit_stats *t)
{
    int code = o->code != 0 ? err_from_wire((unsigned)o->code) : 0;
    t->items++;
    t->fresh += code == 0 && o->is_new != 0;
    t->known += code == 0 && o->is_new == 0;
    t->older += code == ERR_STALE;
    if (code == 0 || code == ERR_STALE)
        return;

    if (t->refused == 0)
        t->first_refusal = code;
    t->refused++;
    if (t->refused <= NAMED_MAX)
        report_refusal(job, t->items, code, o->text);
}

static int send_all(const struct collateral_job *job, struct visit_stats *t, struct err *err)
{
    for (struct cursor file = {job->file}; file.left.len > 0;) {
        CLEANUP_POINTER(message_free) struct message *batch = NULL, *answer = NULL;
        struct message m = {.type = MESSAGE_COLLATERAL};
        TRY(collateral_file_next_batch(&file, &batch, err));
        m.collateral = (struct msg_collateral){{batch->pieces.pieces.at, batch->pieces.pieces.count}};
        TRY(collateral_ask(job, &m, MESSAGE_COLLATERAL_TAKEN, &answer, err));

        for (size_t i = 0; i < answer->collateral_taken.outcomes.count; i++)
            count(job, &answer->collateral_taken.outcomes.at[i], t);
    }
    return 0;
}

int import_into(const struct collateral_job *job, struct err *err)
{
    struct visit_stats t = {0};
    if (job->json != NULL)
        json_open(job->json, "refusals", '[');

    int rc = send_all(job, &t, err);
    if (job->json != NULL) {
        json_close(job->json, ']');
        json_number(job->json, "new", t.fresh);
        json_number(job->json, "known", t.known);
        json_number(job->json, "older", t.older);
        json_number(job->json, "refused", t.refused);
    } else if (t.items > 0) {
        printf("%s: %zu new, %zu known, %zu older, %zu refused\n", job->node, t.fresh, t.known, t.older, t.refused);
    }

    if (rc == 0 && t.refused > 0)
        return err_set(err, t.first_refusal, "%zu of %zu items were refused", t.refused, t.items);
    return rc;
}
