/* request_summary: lists the secrets by name, under a heading for each owner and policy. */
#include "orchestrator/admin/commands/secret/recover/request_summary.h"
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/cli/shell_word.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define OWNER_TEXT_MAX (NOTE_NAME_MAX + 64u)

struct row {
    char name[SECRET_NAME_MAX + 1], owner[OWNER_TEXT_MAX];
    name_text network, policy, operation;
    uint64_t version;
    unsigned need;
};

struct summary {
    size_t count;
    struct arena *memory;
    struct row **order;
};

static int add_row(void *arg, const struct requested_envelope *e, struct err *err)
{
    struct summary *s = arg;
    const struct document *d = e->document;
    struct row *row = alloc_in(s->memory, 1, sizeof(*row));
    CLEANUP(buf_done) struct buf owner;
    buf_init(&owner, OWNER_TEXT_MAX);
    note_key_text(&e->owner, &owner);
    if (buf_cstr(&owner) == NULL)
        return err_nomem(err);

    *row = (struct row){.version = d->version, .need = d->envelope.recovery.need};
    WORDS_COPY(row->name, recovery_request_name_of(d));
    WORDS_COPY(row->owner, buf_cstr(&owner));
    WORDS_COPY(row->network, d->network);
    WORDS_COPY(row->policy, d->envelope.policy_name);
    WORDS_COPY(row->operation, d->envelope.operation);
    s->order[s->count++] = row;
    return 0;
}

static int compare_names(const void *left, const void *right)
{
    return strcmp((*(struct row *const *)left)->name, (*(struct row *const *)right)->name);
}

static int compare_headings(const struct row *a, const struct row *b)
{
    int order = strcmp(a->network, b->network);
    if (order == 0)
        order = strcmp(a->owner, b->owner);
    return order != 0 ? order : strcmp(a->policy, b->policy);
}

static int compare_rows(const void *left, const void *right)
{
    int order = compare_headings(*(struct row *const *)left, *(struct row *const *)right);
    return order != 0 ? order : compare_names(left, right);
}

/* Anybody can seal a value to the public recovery keys, under any name. */
static int sort(struct summary *s, struct err *err)
{
    qsort((void *)s->order, s->count, sizeof(struct row *), compare_names);
    for (size_t i = 1; i < s->count; i++)
        if (str_equal(s->order[i - 1]->name, s->order[i]->name))
            return err_set(
                err, ERR_USAGE, "two envelopes have the name %s: make the request with --owner %s or --owner %s",
                s->order[i]->name, shell_word(s->order[i - 1]->owner).text, shell_word(s->order[i]->owner).text);

    qsort((void *)s->order, s->count, sizeof(struct row *), compare_rows);
    return 0;
}

static void write_text(const struct recovery_request *r, const struct summary *s, const char *created, struct buf *out)
{
    buf_printf(out, "Request of %s to recover %zu secret%s\nThe requester's reason: %s\n", created, s->count,
               s->count == 1 ? "" : "s", r->reason);

    for (size_t i = 0; i < s->count; i++) {
        const struct row *row = s->order[i];
        if (i == 0 || compare_headings(s->order[i - 1], row) != 0)
            buf_printf(out, "\nNetwork %s, policy %s, owner %s\n", row->network, row->policy, row->owner);
        buf_printf(out, "  %s, version %" PRIu64 ", operation %s, needs %u\n", row->name, row->version, row->operation,
                   row->need);
    }

    buf_str(out,
            "\nWhoever has the request's key will read these secrets. No stage checks that, and no log records it.\n");
}

static void write_json(const struct recovery_request *r, const struct summary *s, const char *created, struct buf *out)
{
    struct json j = json_begin(out);
    json_text(&j, "fingerprint", r->fingerprint);
    json_text(&j, "created", created);
    json_text(&j, "reason", r->reason);
    json_flag(&j, "post_quantum", r->mlkem_len > 0);

    json_open(&j, "secrets", '[');
    for (size_t i = 0; i < s->count; i++) {
        const struct row *row = s->order[i];
        json_open(&j, NULL, '{');
        json_text(&j, "name", row->name);
        json_number(&j, "version", row->version);
        json_text(&j, "network", row->network);
        json_text(&j, "policy", row->policy);
        json_text(&j, "operation", row->operation);
        json_text(&j, "owner", row->owner);
        json_number(&j, "need", row->need);
        json_close(&j, '}');
    }
    json_close(&j, ']');
    json_end(&j);
}

int request_summary_print(const struct recovery_request *r, enum request_summary_form form, FILE *to, struct err *err)
{
    CLEANUP(arena_done) struct arena memory = {0};
    struct summary s = {.memory = &memory, .order = alloc_in(&memory, r->count, sizeof(struct row *))};

    TRY(recovery_request_each(r, add_row, &s, err));
    TRY(sort(&s, err));
    if (to == NULL)
        return 0;

    const struct value_text created = time_text(r->created_ms);
    CLEANUP(buf_done) struct buf out;
    buf_init(&out, RECOVERY_REQUEST_MAX);
    if (form == SUMMARY_JSON)
        write_json(r, &s, created.text, &out);
    else
        write_text(r, &s, created.text, &out);

    if (!buf_ok(&out) || fwrite(out.p, 1, out.len, to) != out.len || fflush(to) != 0)
        return err_set(err, ERR_IO, "the description could not be written");
    return 0;
}
