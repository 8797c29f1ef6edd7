/* listing_export: `secret list --export`, which decides what an export takes, and names what it leaves out. */
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/commands/secret/listing_inside.h"
#include "orchestrator/admin/commands/secret/put_policy.h"
#include "orchestrator/admin/commands/secret/value.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/export_format.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum kind { KIND_KEYS, KIND_LARGE, KIND_OLDER, KIND_CLOSED, KIND_RULES, KIND_COUNT };

static const char *const kind_names[KIND_COUNT] = {"keys", "large", "older", "closed", "rules"};

struct usual_rules {
    struct prefix_policies policies;
    const struct root_owner *prefix; /* or NULL */
    const char *policy;              /* NULL until the first secret is exported */
    const struct document *old;      /* the last policy that was found to be an old one of the prefix, or NULL */
};

struct omissions {
    bool is_allowed[KIND_COUNT], is_found[KIND_COUNT];
    struct usual_rules usual;
};

static int parse_kinds(const char *text, struct omissions *ret, struct err *err)
{
    while (text != NULL) {
        const struct bytes word = BYTES(text, strcspn(text, ","));
        enum kind kind = 0;
        while (kind < KIND_COUNT && !bytes_is(word, kind_names[kind]))
            kind++;
        if (kind == KIND_COUNT)
            return err_set(err, ERR_USAGE, "--leave takes keys, large, older, closed and rules, separated by commas");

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

/* ---- rules. An export has only names and values, so an import gives every secret the defaults of its prefix. */

/* A list may cover several prefixes, which the other network need not have. Its first secret then decides. */
static void find_usual_rules(const struct listing *l, const struct row *first, struct usual_rules *u)
{
    u->prefix = named_root_owner(l->remote, l->prefix);
    if (u->prefix == NULL)
        u->prefix = named_root_owner(l->remote, first->name);

    prefix_policies_open_with_halted(&u->policies, l->remote->shelf);
    const struct document *own = u->prefix != NULL ? prefix_policies_own(&u->policies, u->prefix) : NULL;
    if (own != NULL) {
        u->policy = own->name;
        return;
    }

    /* If a new name would need --policy, every policy is somebody's choice. */
    struct named n = {.name = first->name};
    memcpy(n.owner, first->owner, sizeof(n.owner));
    if (put_policy_default(l->remote, &n, &u->policy, NULL) != 0)
        u->policy = "";
}

/* The policy from before `add --fit` admits the same workloads as the one after it. */
static bool is_usual_policy(struct usual_rules *u, const struct document *policy)
{
    if (str_equal(policy->name, u->policy) || policy == u->old)
        return true;
    if (u->prefix == NULL || !prefix_policies_is_old(&u->policies, policy, u->prefix))
        return false;

    u->old = policy;
    return true;
}

static struct description find_lost_rules(struct usual_rules *u, const struct row *row)
{
    const struct document *d = prefix_policies_find(&u->policies, row->policy);
    struct description lost = {""};
    if (d == NULL || !is_usual_policy(u, d))
        description_add(&lost, ", ", "the policy %s", row->policy);
    if (d != NULL && put_policy_demands_approvals(&d->policy))
        description_add(&lost, ", ", "approvals");
    if (d != NULL && !str_equal(row->operation, d->policy.operations[0]))
        description_add(&lost, ", ", "the operation %s", row->operation);
    if (d != NULL && !str_equal(row->weakest, d->policy.templates[0].name))
        description_add(&lost, ", ", "the weakest template %s", row->weakest);
    if (row->is_special)
        description_add(&lost, ", ", "a pinned measurement");
    if (row->has_end_date)
        description_add(&lost, ", ", "the end date %s", time_text(row->expires_ms).text);
    return lost;
}

static void note_lost_rules(const struct listing *l, const struct row *row, struct omissions *o)
{
    if (o->usual.policy == NULL)
        find_usual_rules(l, row, &o->usual);

    const struct description lost = find_lost_rules(&o->usual, row);
    if (lost.text[0] == '\0')
        return;
    o->is_found[KIND_RULES] = true;
    (void)fprintf(stderr, "enfilade: not exported (rules): %s would lose %s\n", row->name, lost.text);
}

/* ---- versions */

static int compare_name(const void *name, const void *row)
{
    return strcmp(name, ((const struct row *)row)->name);
}

/* For a version of NAME that is a key of the bridge: does its second secret, NAME/ID, open? */
static bool has_key_copy(const struct listing *l, const struct row *row)
{
    char name[sizeof(row->name) + sizeof(row->bridge_key)];
    (void)snprintf(name, sizeof(name), "%s/%s", row->name, row->bridge_key);
    return bsearch(name, l->rows, l->count, sizeof(*l->rows), compare_name) != NULL;
}

static void write_row(const struct listing *l, const struct row *row, struct omissions *o, struct buf *out)
{
    note_lost_rules(l, row, o);
    buf_printf(out, "%s %" PRIu64 " %" PRIu64 "\n", row->name, row->version, row->size);
}

/* A reseal leaves versions behind that have the same value as the current one, and a rotation of a bridge's key leaves
 * one that has the same value as NAME/ID. The rows of a secret are adjacent. */
static size_t write_secret(const struct listing *l, const struct row *rows, struct omissions *o, struct buf *out)
{
    size_t count = 0;
    uint64_t current_origin = 0;
    for (; rows + count < l->rows + l->count && memcmp(rows[count].id, rows->id, sizeof(rows->id)) == 0; count++)
        if (rows[count].is_current)
            current_origin = rows[count].origin;

    for (const struct row *row = rows; row < rows + count; row++) {
        const bool is_expired = row->expires_ms <= now_ms();
        const bool is_bridge_key = row->bridge_key[0] != '\0', has_copy = is_bridge_key && has_key_copy(l, row);
        if (!row->is_current && (is_expired || row->origin == current_origin || has_copy))
            continue;

        if (row->is_foreign)
            omit(o, KIND_CLOSED, row->name, row->version, "is not signed by the name's present owner");
        else if (row->is_token_key)
            omit(o, KIND_KEYS, row->name, row->version, "is a key that stays in an HSM");
        else if (!row->is_current)
            omit(o, KIND_OLDER, row->name, row->version, "is not the current one; `secret get --version` opens it");
        else if (is_expired)
            omit(o, KIND_CLOSED, row->name, row->version, "has expired");
        else if (is_bridge_key && !has_copy)
            omit(o, KIND_CLOSED, row->name, row->version,
                 "is a key of enfilade-bridge whose second secret is closed; `secret list --removed` shows it");
        else if (row->size > VALUE_INLINE_MAX)
            omit(o, KIND_LARGE, row->name, row->version, "is too large for `secret import`; `secret get` opens it");
        else
            write_row(l, row, o, out);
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

    const char *about_rules = "With `rules`, those secrets are exported, and after an import they open without these "
                              "rules unless you set them again. ";
    return err_set(err, ERR_USAGE,
                   "the export would leave out what is named above. %sSave in another way what you need, and give "
                   "--leave %.*s",
                   o->is_found[KIND_RULES] ? about_rules : "", PRINTF_BYTES(buf_view(&kinds)));
}

int listing_write_export(const struct listing *l, struct buf *out, struct err *err)
{
    struct omissions o = {0};
    TRY(parse_kinds(l->left_kinds, &o, err));

    for (size_t i = 0; i < l->count;)
        i += write_secret(l, &l->rows[i], &o, out);
    prefix_policies_done(&o.usual.policies);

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
