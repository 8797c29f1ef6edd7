/* change_leaver: fetches all versions of a team's secrets once, and selects those that the leaver has signed. */
#include "orchestrator/admin/change/change_leaver.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include "common/documents/policy_owners.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/policy_prefix.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/versions/versions_lists.h"
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

struct search {
    struct remote *remote;
    const struct document *next;
    const struct team_line *removal;
    struct leaver_team *team;
    struct leaver_documents *found;
    int rc;
    struct err *err;
};

static bool counts_now(struct search *s, const struct team_signature *signature, const char *name)
{
    struct err why = {.code = 0};
    const int rc = shelf_team_check_signature(s->remote->shelf, signature, &why);
    if (rc == ERR_DOCUMENTS)
        s->rc = err_set(s->err, rc, "%s: %.300s", name, why.text);
    return rc == 0;
}

static void add(struct search *s, struct leaver_document d, const uint8_t hash[HASH_LEN], const char *name)
{
    memcpy(d.hash, hash, HASH_LEN);
    WORDS_COPY(d.name, name);
    buf_put(&s->found->memory, BYTES(&d, sizeof(d)));
}

static bool is_decided(struct search *s, const struct team_signature *signature, const char *name)
{
    return memcmp(signature->key, s->removal->key.public, ED25519_PUBLIC_LEN) == 0 &&
           shelf_team_find_removal(s->next, signature) == s->removal && counts_now(s, signature, name);
}

/* A signature counts for all of the signer's prefixes with one first key, so each list would have all their policies.
 */
static enum leaver_kind kind_of_policy(const struct search *s, const struct document *d)
{
    const struct policy_prefix claim = policy_prefix_of(d);
    const bool is_of_other =
        claim.is_claimed && json_object_get(s->team->shared_policies, d->name) == NULL &&
        !str_starts_with(s->removal->prefix, claim.text) &&
        team_find_removal(s->next, s->removal->team, claim.text, s->removal->key.public) != s->removal;
    return is_of_other ? LEAVER_OTHER_POLICY : LEAVER_POLICY;
}

static void add_policy(void *arg, struct document *d)
{
    struct search *s = arg;
    const struct team_line *removal = s->removal;
    struct team_signature signature = {removal->team, removal->prefix, TEAM_FIRST_KEY, removal->team, d->hash};
    if (d->type != DOCUMENT_POLICY || d != shelf_policy_in_force(s->remote->shelf, bytes_str(d->name)))
        return;

    bool has_signed = policy_owners_first_key_has_signed(d, removal->team) && is_decided(s, &signature, d->name);
    signature.role = TEAM_HOLDER;
    for (size_t i = 0; i < d->policy.holder_count && !has_signed; i++) {
        signature.key = d->policy.holders[i].key.public;
        has_signed = team_line_is_of(&d->policy.holders[i], removal->team, removal->prefix) &&
                     is_decided(s, &signature, d->name);
    }

    if (has_signed)
        add(s, (struct leaver_document){.kind = kind_of_policy(s, d)}, d->hash, d->name);
}

static const char *name_of(const struct document *d)
{
    const char *name = team_signature_of(d).name;
    return name[0] != '\0' ? name : d->name;
}

/* Returns the secret's newest row. The list has one owner, and is sorted by id. */
static size_t first_row(const struct remote_envelopes *list, const uint8_t id[ENVELOPE_ID_LEN])
{
    size_t low = 0, high = list->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (memcmp(list->at[middle].id, id, ENVELOPE_ID_LEN) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static int read_envelope(void *arg, struct document *d, struct err *err)
{
    struct search *s = arg;
    const struct remote_envelopes *list = &s->team->listed;
    size_t row = first_row(list, d->envelope.id);
    while (row < list->count && !hash_equal(list->at[row].hash, d->hash))
        row++;

    struct leaver_version *v = &s->team->versions[row];
    *v = (struct leaver_version){.issued_ms = d->issued_ms, .expires_ms = d->expires_ms};
    WORDS_COPY(v->name, name_of(d));
    WORDS_COPY(v->policy, d->envelope.policy_name);

    const struct team_signature signature = team_signature_of(d);
    const struct team_line *removal = shelf_team_find_removal(s->next, &signature);
    if (removal != NULL && counts_now(s, &signature, v->name))
        v->removal = removal;

    const struct policy_prefix claim = policy_prefix_of(shelf_policy_in_force(s->remote->shelf, bytes_str(v->policy)));
    if (!str_starts_with(signature.name, claim.text) &&
        json_object_set_new(s->team->shared_policies, v->policy, json_true()) != 0)
        return err_nomem(err);
    return s->rc;
}

static void free_team(struct leaver_team *team)
{
    remote_envelopes_done(&team->listed);
    json_decref(team->shared_policies);
    free(team->versions);
    free(team);
}

static int find_team(struct search *s, struct leaver_teams *teams)
{
    for (s->team = teams->first; s->team != NULL; s->team = s->team->next)
        if (memcmp(s->team->key, s->removal->team, ED25519_PUBLIC_LEN) == 0)
            return 0;

    struct leaver_team *t = s->team = alloc_zeroed(1, sizeof(*t));
    *t = (struct leaver_team){.shared_policies = json_object(), .next = teams->first};
    memcpy(t->key, s->removal->team, sizeof(t->key));

    const struct versions_query q = {s->remote, .owner = t->key};
    int rc = versions_lists_get(&q, &t->listed, s->err);
    t->versions = alloc_zeroed(t->listed.count + 1, sizeof(*t->versions));
    if (rc == 0)
        rc = versions_lists_fetch(&q, t->listed.at, t->listed.count, read_envelope, s, s->err);

    if (rc != 0)
        free_team(t);
    else
        teams->first = t;
    return rc;
}

static void add_version(struct search *s, size_t row)
{
    const struct remote_envelopes *list = &s->team->listed;
    const struct remote_envelope *e = &list->at[row];
    struct leaver_version *v = &s->team->versions[row];
    v->deed = LEAVER_NOTHING;
    if (v->removal != s->removal)
        return;

    const struct leaver_document d = {.kind =
                                          row == first_row(list, e->id) ? LEAVER_NEWEST_VERSION : LEAVER_OLDER_VERSION,
                                      .is_on_one_node = e->holder_count == 1 && s->remote->voter_count > 1,
                                      .version = v};
    add(s, d, e->hash, v->name);
    v->deed = e->origin == e->generation ? LEAVER_PUT : LEAVER_RESEALED;
}

/* The rows from `first` up to `end` are the copies of one version. */
static void mark_renewals(const struct search *s, size_t first, size_t end)
{
    struct leaver_version *v = s->team->versions;
    uint64_t issued_ms = UINT64_MAX, expires_ms = 0; /* of the other members' copies */
    for (size_t i = first; i < end; i++) {
        if (v[i].deed != LEAVER_NOTHING || v[i].name[0] == '\0')
            continue;
        issued_ms = min_u64(issued_ms, v[i].issued_ms);
        if (s->team->listed.at[i].holder_count >= s->remote->majority)
            expires_ms = max_u64(expires_ms, v[i].expires_ms);
    }

    for (size_t i = first; i < end; i++)
        if (v[i].deed != LEAVER_NOTHING && v[i].issued_ms > issued_ms)
            v[i].deed = v[i].expires_ms < expires_ms ? LEAVER_SHORTENED : LEAVER_RENEWED;
}

static void add_versions(struct search *s)
{
    const struct remote_envelopes *list = &s->team->listed;
    for (size_t i = 0; i < list->count; i++)
        add_version(s, i);

    for (size_t first = 0, end = 0; first < list->count; first = end) {
        while (end < list->count && remote_batches_is_same_secret(&list->at[first], &list->at[end]) &&
               list->at[first].generation == list->at[end].generation)
            end++;
        mark_renewals(s, first, end);
    }
}

static void add_records(struct search *s, const struct remote_envelopes *list)
{
    for (size_t i = 0; i < list->record_count; i++) {
        const struct document *d = list->records[i];
        const struct team_signature signature = team_signature_of(d);
        if (is_decided(s, &signature, name_of(d)))
            add(s, (struct leaver_document){.kind = LEAVER_RECORD}, d->hash, name_of(d));
    }
}

/* As a new owner, the leaver may have restored secrets of the teams that had the prefix before. */
static bool is_end_of_former_team(const struct team_line *line, const struct team_line *removal)
{
    return line->role == TEAM_REMOVED && memcmp(line->key.public, line->team, ED25519_PUBLIC_LEN) == 0 &&
           memcmp(line->team, removal->team, ED25519_PUBLIC_LEN) != 0 &&
           (team_line_covers(line, line->team, removal->prefix) ||
            team_line_covers(removal, removal->team, line->prefix));
}

static int compare_documents(const void *x, const void *y)
{
    const struct leaver_document *a = x, *b = y;
    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;

    const int order = strcmp(a->name, b->name);
    return order != 0 ? order : memcmp(a->hash, b->hash, HASH_LEN);
}

int change_leaver_find(struct remote *r, struct leaver_teams *teams, const struct document *next,
                       const struct team_line *removal, struct leaver_documents *ret, struct err *err)
{
    struct search s = {.remote = r, .next = next, .removal = removal, .found = ret, .err = err};
    *ret = (struct leaver_documents){.next = next, .removal = removal};
    buf_init(&ret->memory, REMOTE_ENVELOPES_PER_NODE_MAX * sizeof(*ret->at));

    TRY(find_team(&s, teams));
    ret->team = s.team;
    shelf_each(r->shelf, add_policy, &s);
    add_records(&s, &s.team->listed);
    add_versions(&s);
    for (const struct team_line *line = next->root.team_lines; line < removal; line++) {
        CLEANUP(remote_envelopes_done) struct remote_envelopes list = {0};
        if (is_end_of_former_team(line, removal))
            TRY(versions_lists_get(&(struct versions_query){r, .owner = line->team}, &list, err));
        add_records(&s, &list);
    }
    TRY(s.rc);
    if (!buf_ok(&ret->memory))
        return err_nomem(err);

    ret->at = (struct leaver_document *)(void *)ret->memory.p;
    ret->count = ret->memory.len / sizeof(*ret->at);
    if (ret->count > 0)
        qsort(ret->at, ret->count, sizeof(*ret->at), compare_documents);
    return 0;
}

void change_leaver_done(struct leaver_documents *list)
{
    buf_done(&list->memory);
}

void change_leaver_teams_done(struct leaver_teams *teams)
{
    while (teams->first != NULL) {
        struct leaver_team *t = teams->first;
        teams->first = t->next;
        free_team(t);
    }
}

bool change_leaver_has_signed(const struct leaver_documents *found, const struct document *record)
{
    if (record == NULL)
        return false;

    const struct team_signature signature = team_signature_of(record);
    return shelf_team_find_removal(found->next, &signature) == found->removal;
}

bool change_leaver_should_keep(const struct leaver_document *d)
{
    return d->version == NULL || d->version->deed != LEAVER_SHORTENED;
}
