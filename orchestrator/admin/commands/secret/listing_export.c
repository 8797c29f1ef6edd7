/* listing_export: `secret list --export`, which decides what an export takes, and names what it leaves out. */
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/commands/secret/listing_inside.h"
#include "orchestrator/admin/commands/secret/value.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/export_format.h"
#include <inttypes.h>
#include <string.h>

enum kind { KIND_KEYS, KIND_LARGE, KIND_OLDER, KIND_CLOSED, KIND_COUNT };

static const char *const kind_names[KIND_COUNT] = {"keys", "large", "older", "closed"};

struct omissions {
    bool is_allowed[KIND_COUNT], is_found[KIND_COUNT];
};

static int parse_kinds(const char *text, struct omissions *ret, struct err *err)
{
    while (text != NULL) {
        const struct bytes word = BYTES(text, strcspn(text, ","));
        enum kind kind = 0;
        while (kind < KIND_COUNT && !bytes_is(word, kind_names[kind]))
            kind++;
        if (kind == KIND_COUNT)
            return err_set(err, ERR_USAGE, "--leave takes keys, large, older and closed, separated by commas");

        ret->is_allowed[kind] = true;
        text = text[word.len] == ',' ? text + word.len + 1 : NULL;
    }
    return 0;
}

int listing_check_export(const struct listing *l, struct err *err)
{
    if (l->left_kinds != NULL && !l->is_export)
        return err_set(err, ERR_USAGE, "--leave needs --export");
    if (l->is_export && (l->is_of_removed || l->options.json))
        return err_set(err, ERR_USAGE, "--export cannot be combined with --removed or --json");
    return parse_kinds(l->left_kinds, &(struct omissions){0}, err);
}

static void omit(struct omissions *o, enum kind kind, const char *name, uint64_t version, const char *why)
{
    o->is_found[kind] = true;
    (void)fprintf(stderr, "enfilade: not exported (%s): version %" PRIu64 " of %s %s\n", kind_names[kind], version,
                  name, why);
}

/* A reseal leaves versions behind that have the same value as the current one. The rows of a secret are adjacent. */
static size_t write_secret(const struct listing *l, const struct row *rows, struct omissions *o, struct buf *out)
{
    size_t count = 0;
    uint64_t current_origin = 0;
    for (; rows + count < l->rows + l->count && memcmp(rows[count].id, rows->id, sizeof(rows->id)) == 0; count++)
        if (rows[count].is_current)
            current_origin = rows[count].origin;

    for (const struct row *row = rows; row < rows + count; row++) {
        const bool is_expired = row->expires_ms <= now_ms();
        if (!row->is_current && (is_expired || row->origin == current_origin))
            continue;

        if (row->is_foreign)
            omit(o, KIND_CLOSED, row->name, row->version, "is not signed by the name's present owner");
        else if (row->is_token_key)
            omit(o, KIND_KEYS, row->name, row->version, "is a key that stays in an HSM");
        else if (!row->is_current)
            omit(o, KIND_OLDER, row->name, row->version, "is not the current one; `secret get --version` opens it");
        else if (is_expired)
            omit(o, KIND_CLOSED, row->name, row->version, "has expired");
        else if (row->size > VALUE_INLINE_MAX)
            omit(o, KIND_LARGE, row->name, row->version, "is too large for `secret import`; `secret get` opens it");
        else
            buf_printf(out, "%s %" PRIu64 " %" PRIu64 "\n", row->name, row->version, row->size);
    }
    return count;
}

static void omit_blocked(struct omissions *o, size_t count)
{
    o->is_found[KIND_CLOSED] = true;
    (void)fprintf(stderr,
                  "enfilade: not exported (closed): %zu secret%s that a status has withdrawn; `secret list --removed` "
                  "shows which\n",
                  count, description_plural(count));
}

static void note_other_owners(const struct listing *l)
{
    const struct document *root = shelf_root(l->remote->shelf);
    for (size_t i = 0; i < root->root.owner_count; i++) {
        const struct root_owner *o = &root->root.owners[i];
        const bool is_own = root_owner_has_key(o, team_of_key(root, o->prefix, l->remote->key->signer.public));
        if (!is_own && str_starts_with(o->prefix, l->prefix))
            (void)fprintf(stderr,
                          "enfilade: the list leaves out the names %s*, which have another owner; --all adds them\n",
                          o->prefix);
    }
}

static int check_omissions(const struct omissions *o, struct err *err)
{
    CLEANUP(buf_done) struct buf kinds;
    buf_init(&kinds, ERR_TEXT_MAX);
    bool is_refused = false;
    for (enum kind kind = 0; kind < KIND_COUNT; kind++) {
        if (o->is_found[kind])
            buf_printf(&kinds, "%s%s", kinds.len > 0 ? "," : "", kind_names[kind]);
        is_refused = is_refused || (o->is_found[kind] && !o->is_allowed[kind]);
    }

    if (!is_refused)
        return 0;
    return err_set(err, ERR_USAGE,
                   "the export would leave out what is named above. Save those in another way if you need them, and "
                   "give --leave %.*s",
                   PRINTF_BYTES(buf_view(&kinds)));
}

int listing_write_export(const struct listing *l, struct buf *out, struct err *err)
{
    struct omissions o = {0};
    TRY(parse_kinds(l->left_kinds, &o, err));

    for (size_t i = 0; i < l->count;)
        i += write_secret(l, &l->rows[i], &o, out);
    for (size_t i = 0; i < l->set_aside_count; i++)
        omit(&o, KIND_CLOSED, l->set_aside[i]->envelope.secret_name, l->set_aside[i]->version,
             "is set aside; `secret list` says how to adopt it");
    if (l->blocked_count > 0)
        omit_blocked(&o, l->blocked_count);
    if (!l->is_of_all_owners)
        note_other_owners(l);
    TRY(check_omissions(&o, err));

    if (out->len == 0)
        return err_set(err, ERR_NOT_FOUND, "there are no secrets to export under '%s'", l->prefix);
    buf_str(out, EXPORT_LIST_END "\n");
    return 0;
}
