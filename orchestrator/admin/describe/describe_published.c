/* describe_published: uses a change's sentences, except for statuses and teams, which a change describes as edits. */
#include "orchestrator/admin/describe/describe_published.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "common/documents/lifetime.h"
#include "common/documents/revoked.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/change/change_team.h"
#include "orchestrator/admin/describe/describe_compared.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include "orchestrator/admin/describe/describe_policy.h"
#include "orchestrator/admin/describe/describe_readers.h"
#include "orchestrator/admin/publish/members.h"
#include "orchestrator/admin/remote/remote_secret.h"
#include <inttypes.h>

#define LOOKUPS_MAX 64u /* names of withdrawn secrets that are fetched for one status */

/* ---- statuses */

struct comparison { /* finds what `status` has and `other` lacks */
    const struct document *status, *other;
    struct remote *remote;
    const char *adverb;
    struct change_words *words;
    struct bytes removed_policies;
    size_t lookup_count;
};

static void add_row(const struct comparison *k, const char *verb, const char *kind, const char *name)
{
    change_words_add(k->words, WORDS_CHANGES, "The status %s %s %s %s.", k->adverb, verb, kind, name);
}

static int compare_device(void *arg, const char *id)
{
    const struct comparison *k = arg;
    if (status_revokes(k->other, REVOKED_DEVICE, bytes_str(id)))
        return 0;

    if (revoked_is_member_id(id))
        add_row(k, "revokes", "member", members_name_of(shelf_root(k->remote->shelf), id));
    else
        add_row(k, "revokes", revoked_is_hash_id(id) || revoked_is_policy_id(id) ? "the hash" : "workload", id);
    return 0;
}

static int compare_withdrawal(void *arg, const struct withdrawal *row)
{
    struct comparison *k = arg;
    uint64_t least = 0;
    TRY(revoked_least_generation(k->other, row->owner, row->envelope, &least, NULL));
    if (least >= row->least_generation)
        return 0;

    CLEANUP(remote_secret_done) struct remote_secret s = {.count = 0};
    if (k->lookup_count++ < LOOKUPS_MAX)
        (void)!remote_secret_get_latest(k->remote, row->owner, row->envelope, &s, NULL, &(struct err){0});
    const char *name = s.latest != NULL ? s.latest->envelope.secret_name : "";

    change_words_add(k->words, WORDS_CHANGES,
                     "The status %s withdraws the versions below %" PRIu64 " of %s with the id %s.", k->adverb,
                     row->least_generation, name[0] != '\0' ? name : "the secret",
                     hex_text(BYTES_OF(row->envelope)).text);
    return 0;
}

static void compare_revocation(struct comparison *k, const struct revocation *row)
{
    const bool is_node = row->kind == REVOKED_NODE;

    if (row->kind == REVOKED_DEVICE)
        (void)compare_device(k, row->id);
    else if (!status_revokes(k->other, row->kind, is_node ? bytes_str(row->id) : BYTES_OF(row->hash)))
        add_row(k, "revokes", revoked_kind_name(row->kind), is_node ? row->id : hex_text(BYTES_OF(row->hash)).text);
}

static void add_halt(const struct comparison *k, const struct halt *h, const char *name)
{
    bool is_removal = false;
    struct bytes policy;
    for (struct cursor c = {k->removed_policies}; cursor_line(&c, &policy) == 0;)
        is_removal |= bytes_is(policy, h->policy);

    if (is_removal)
        change_words_add(k->words, WORDS_CHANGES, "The policy %s was removed.", h->policy);
    else
        add_row(k, "has", "a halt of", name);
}

static int compare_lists(struct comparison k, struct err *err)
{
    const struct status *s = &k.status->status;
    for (size_t i = 0; i < s->halt_count; i++) {
        char name[NAME_MAX_LEN + 8];
        change_halt_name(&s->halts[i], name);
        if (!change_has_halt(k.other, name))
            add_halt(&k, &s->halts[i], name);
    }

    for (const struct status_entry *e = s->documents; e < s->documents + s->document_count; e++)
        if (status_find_entry(&k.other->status, e->type, bytes_str(e->name)) == NULL)
            add_row(&k, "lists", document_type_name(e->type), e->name);

    for (size_t i = 0; i < s->revocation_count; i++)
        compare_revocation(&k, &s->revocations[i]);
    for (size_t i = 0; i < s->withdrawal_count; i++)
        TRY(compare_withdrawal(&k, &s->withdrawals[i]));
    return revoked_each_in_parts(k.status, k.other, &(struct revoked_visits){compare_device, compare_withdrawal, &k},
                                 err);
}

static int describe_status(const struct document *before, const struct document *next, struct bytes removed,
                           struct remote *r, struct change_words *w, struct err *err)
{
    if (next->status.clock_resets != before->status.clock_resets)
        change_words_add(w, WORDS_CHANGES, "The clock was reset.");

    TRY(compare_lists((struct comparison){next, before, r, "now", w, removed, 0}, err));
    return compare_lists((struct comparison){before, next, r, "no longer", w, BYTES_NONE, 0}, err);
}

/* ---- teams */

const char *describe_published_member(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct note_key *found = change_team_find_key(root, key);
    return found != NULL ? found->name : NULL;
}

/* A change only appends lines, but a root that was written by hand can also replace grants. */
static void compare_teams(const struct document *root, const struct root *other, const char *adverb,
                          struct change_words *w)
{
    for (size_t i = 0; i < root->root.team_line_count; i++) {
        const struct team_line *line = &root->root.team_lines[i];
        if (i < other->team_line_count && team_lines_are_same(line, &other->team_lines[i]))
            continue;

        const bool is_granted = line->has_grant && team_grant_is_valid(root, line);
        const char *granter = is_granted ? describe_published_member(&root->root, line->granter) : NULL;
        change_words_add(w, WORDS_CHANGES, "The team of the names %s* %s lists %s as %s%s%s.", line->prefix, adverb,
                         describe_key(root, &line->key).text, team_role_name(line->role),
                         granter != NULL ? ", with the signature of " : "", granter != NULL ? granter : "");
    }
}

/* ---- policies */

/* The nodes keep no earlier inventories or statuses, so the readers are those that the two versions name. */
static void describe_access_of(const struct prefix_policies *labels, const struct change_document *d,
                               struct change_words *w)
{
    const struct description secrets = printed_text("what %s protects", policy_label(labels, d->next->name).text);
    const struct readers_versions versions = {.before.policy = d->before != NULL ? &d->before->policy : NULL,
                                              .after.policy = &d->next->policy,
                                              .secrets = secrets.text};
    if (describe_readers(&versions, w) && d->before != NULL)
        change_words_add(w, WORDS_WEAKER, "More workloads can open %s.", secrets.text);

    struct compared_policy p = {.version = {d->before, d->next}, .has_new_rules = true};
    const struct compared both = {.in_force = {*labels, *labels}, .policies = &p, .policy_count = 1};
    json_auto_t *stricter = json_object();
    describe_approvers(&both, &p, w);
    describe_evidence(&both, &p, w);
    describe_stricter(&both, stricter, w);
    json_decref(p.entries[BEFORE]);
    json_decref(p.entries[AFTER]);
}

static int describe_published_policy(const struct change_document *d, const struct shelf *shelf, struct change_words *w,
                                     struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies labels = {};
    describe_policy_open_labels(shelf, d->next, &labels);
    describe_policy_claim(d->before, d->next, w);
    if (d->before == NULL || !policy_body_is_same(d->before->text, d->next->text))
        describe_access_of(&labels, d, w);

    if (d->before == NULL)
        return describe_policy_in_full(d->next, "it is new", w, err);
    return bytes_equal(d->before->text, d->next->text) ? 0 : describe_policy_rules(&labels, d, w, err);
}

/* ---- all types */

static void describe_lifetime(uint64_t before_ms, uint64_t next_ms, struct change_words *w)
{
    if (next_ms > before_ms + HOUR_MS || before_ms > next_ms + HOUR_MS)
        change_words_add(w, WORDS_CHANGES, "Its lifetime is %s than before.",
                         next_ms > before_ms ? "longer" : "shorter");
}

int describe_published(const struct change_document *d, const struct shelf *shelf, struct bytes removed,
                       struct remote *r, struct change_words *w, struct err *err)
{
    const struct document *before = d->before, *next = d->next;
    w->is_brief = w->is_published = true;
    if (next->type == DOCUMENT_POLICY)
        return describe_published_policy(d, shelf, w, err);
    if (before == NULL)
        return err_set(err, ERR_DOCUMENTS, "no earlier version was saved");

    describe_lifetime(lifetime_of(before), lifetime_of(next), w);
    if (next->type == DOCUMENT_STATUS)
        return describe_status(before, next, removed, r, w, err);
    if (next->type == DOCUMENT_ROSTER)
        return describe_roster(NULL, d, w, err);
    if (next->type == DOCUMENT_INVENTORY)
        return describe_inventory(NULL, d, w, err);

    describe_root(before, next, NULL, w);
    compare_teams(before, &next->root, "no longer", w);
    compare_teams(next, &before->root, "now", w);
    return 0;
}

const struct buf *describe_published_join(struct change_words *w)
{
    /* The other sections advise those who are about to sign. */
    static const struct {
        enum words_section section;
        const char *label;
    } printed[] = {{WORDS_ACCESS, ""}, {WORDS_STRONGER, "Stricter: "}, {WORDS_WEAKER, "Weaker: "}, {WORDS_CHANGES, ""}};

    struct buf all = {.max = w->lines[WORDS_CHANGES].max};
    for (size_t i = 0; i < COUNT_OF(printed); i++) {
        const struct buf *lines = &w->lines[printed[i].section];
        struct bytes line;
        for (struct cursor c = {buf_view(lines)}; cursor_line(&c, &line) == 0;)
            buf_printf(&all, "%s%.*s\n", printed[i].label, PRINTF_BYTES(line));
        all.failed |= !buf_ok(lines);
    }

    buf_done(&w->lines[WORDS_CHANGES]);
    w->lines[WORDS_CHANGES] = all;
    return &w->lines[WORDS_CHANGES];
}

bool describe_published_gap(const struct document *before, uint64_t last, const struct document *next,
                            struct change_words *w)
{
    if (before == NULL)
        return next->version != last + 1;

    const bool is_next_root =
        next->type == DOCUMENT_ROOT && next->version == change_team_root_version(&before->root, last, &next->root);
    if (hash_equal(before->hash, next->hash) || is_next_root || next->version == last + 1)
        return false;

    change_words_add(w, WORDS_CHANGES,
                     "This is the combined difference since version %" PRIu64
                     ". Versions in between may have had other rules and signers.",
                     before->version);
    return true;
}
