/* survey_teams: compares the stored secrets with the root's owners, and with the times of their deletion. */
#include "orchestrator/admin/commands/status/survey_teams.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/value_text.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/change/change_team.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/remote/remote_old_workloads.h"
#include "orchestrator/admin/versions/versions_lists.h"
#include <stdlib.h>
#include <string.h>

/* ---- sole owners */

static void find_sole_owners(struct survey *s)
{
    const struct root *root = &shelf_root(s->remote->shelf)->root;
    const char *first = NULL;
    struct description prefixes = {""};
    for (const struct root_owner *o = root->owners; o != NULL && o < root->owners + root->owner_count; o++) {
        const struct note_key *holders[TEAM_MEMBERS_MAX];
        if (team_members(root, o, TEAM_HOLDER, holders) != 1)
            continue;

        first = first != NULL ? first : o->prefix;
        description_add(&prefixes, ", ", "%s* (%s)", o->prefix, change_key_name(s->remote->network, holders[0]));
    }

    if (first != NULL)
        findings_add(s, FINDING_PREFIX_SINGLE_OWNER, NULL,
                     "these names have only one owner: %s. If that key is lost, their policy cannot change, and each "
                     "value must be put again. The administrators and that owner add a second with `enfilade add "
                     "--team %s=NAME`",
                     prefixes.text, first);
}

/* ---- former owners */

struct name_list { /* A long list is spread over several warnings. */
    struct survey *survey;
    enum finding_name name;
    const char *prefix, *statement, *advice;
    struct description names;
};

static void flush_names(struct name_list *l)
{
    if (l->names.text[0] != '\0')
        findings_add(l->survey, l->name, NULL, "the names %s* have a new owner, but %s: %s. %s", l->prefix,
                     l->statement, l->names.text, l->advice);
    l->names.text[0] = '\0';
}

static void add_name(void *list, const char *name)
{
    struct name_list *l = list;
    if (strlen(l->names.text) > sizeof(l->names.text) - (size_t)2 * SECRET_NAME_MAX)
        flush_names(l);
    description_add(&l->names, ", ", "%s", name);
}

static int by_owner_and_id(const void *x, const void *y)
{
    const struct remote_envelope *a = x, *b = y;
    const int order = memcmp(a->owner, b->owner, sizeof(a->owner));
    return order != 0 ? order : memcmp(a->id, b->id, sizeof(a->id));
}

/* A secret that the new owner has removed again is still listed, by its record. */
static bool was_put(const struct survey *s, const struct remote_envelopes *all, const struct root_owner *owner,
                    const char *name)
{
    struct remote_envelope wanted = {};
    memcpy(wanted.owner, owner->key.public, sizeof(wanted.owner));
    secret_name_id(s->remote->network, owner->key.public, name, wanted.id);
    return all->count > 0 && bsearch(&wanted, all->at, all->count, sizeof(wanted), by_owner_and_id) != NULL;
}

/* Returns whether a former owner has a secret under this prefix. */
static bool find_former_secrets(struct survey *s, const struct remote_envelopes *all, const struct root_owner *owner)
{
    const struct root *root = &shelf_root(s->remote->shelf)->root;
    struct name_list missing = {s,
                                FINDING_SECRET_OF_FORMER_OWNER,
                                owner->prefix,
                                "only the former owner has a value for these secrets",
                                "The new owner runs `enfilade secret put NAME` for each, because a workload that "
                                "enrols again cannot open the former values",
                                {""}};
    bool has_any = false;
    for (size_t i = 0; i < s->secret_count; i++) {
        const struct envelope *e = &s->secrets[i].envelope->envelope;
        if (e->secret_name[0] == '\0' || secret_name_owner(owner, 1, e->secret_name) == NULL)
            continue;
        if (change_keys_include(&owner->key, 1, e->owner) ||
            secret_name_owner(root->owners, root->owner_count, e->secret_name) != owner)
            continue;

        has_any = true;
        if (!was_put(s, all, owner, e->secret_name))
            add_name(&missing, e->secret_name);
    }
    flush_names(&missing);
    return has_any;
}

static void find_former_owners(struct survey *s, const struct remote_envelopes *all)
{
    const struct root *root = &shelf_root(s->remote->shelf)->root;
    for (size_t i = 0; i < root->owner_count; i++) {
        if (!find_former_secrets(s, all, &root->owners[i]))
            continue;

        struct name_list l = {s,
                              FINDING_WORKLOAD_OPENS_FORMER_VALUES,
                              root->owners[i].prefix,
                              "these workloads still open the former owner's values",
                              "Once the new owner has put every secret, run `enfilade enroll` there, which closes the "
                              "former values for them. Then restart the programs that open those secrets",
                              {""}};
        struct err why = {.code = 0};
        if (remote_old_workloads_each_of_former_owner(s->remote, l.prefix, add_name, &l, &why) != 0)
            findings_add(s, FINDING_REPORT_INCOMPLETE, NULL,
                         "it is unknown who opens the former owner's values of %s*: %s", l.prefix, why.text);
        flush_names(&l);
    }
}

/* ---- removed secrets */

static const char *signer_of(const struct document *root, const struct document *record)
{
    const struct note_key *key = change_team_find_key(&root->root, team_signature_of(record).key);
    return key != NULL ? change_key_name(root->network, key) : "its owner";
}

static void note_deletion(struct survey *s, const struct document *record, uint64_t delete_ms, bool is_whole)
{
    const char *name = record->record.secret_name[0] != '\0' ? record->record.secret_name : record->name;
    const char *signer = signer_of(shelf_root(s->remote->shelf), record);
    const struct value_text time = time_text(delete_ms);
    findings_add_with(s, (struct finding){.name = FINDING_SECRET_DELETION_NEAR, .subject = name, .cause = signer},
                      "the nodes will delete %s%s, which %s has removed, at %s. Until then, a holder can run `enfilade "
                      "secret restore %s`",
                      is_whole ? "" : "versions of ", name, signer, time.text, name);
}

static void find_deletions(struct survey *s, const struct remote_envelopes *all)
{
    size_t omitted_count = 0;
    for (size_t i = 0; i < all->count;) {
        const struct remote_envelope *first = &all->at[i];
        uint64_t delete_ms = UINT64_MAX;
        bool is_whole = true;
        for (; i < all->count && remote_batches_is_same_secret(first, &all->at[i]); i++) {
            is_whole &= all->at[i].access != SECRET_READABLE;
            if (all->at[i].access != SECRET_READABLE && all->at[i].delete_ms != 0 && all->at[i].delete_ms < delete_ms)
                delete_ms = all->at[i].delete_ms;
        }

        const struct document *record = remote_envelopes_record(all, first->owner, first->id);
        if (record == NULL || record->record.destroys || delete_ms > s->now_ms + WEEK_MS)
            continue;
        if (s->finding_count < SURVEY_FINDINGS_MAX / 2)
            note_deletion(s, record, delete_ms, is_whole);
        else
            omitted_count++;
    }

    if (omitted_count > 0)
        findings_add(s, FINDING_SECRET_DELETION_NEAR, NULL,
                     "the nodes will delete %zu more within a week; see `enfilade secret list --removed --all`",
                     omitted_count);
}

static bool is_deleted_soon(const void *survey, const struct remote_envelope *e)
{
    const struct survey *s = survey;
    return e->delete_ms != 0 && e->delete_ms <= s->now_ms + WEEK_MS;
}

static int find_all(struct survey *s, struct err *err)
{
    CLEANUP(remote_envelopes_done) struct remote_envelopes all = {0};
    TRY(versions_lists_claims(&(struct versions_query){.remote = s->remote}, &all, err));
    find_former_owners(s, &all);

    TRY(remote_envelopes_select(s->remote, &all, is_deleted_soon, s, err));
    find_deletions(s, &all);
    return 0;
}

void survey_teams_find(struct survey *s)
{
    if (s->sync_error.code != 0 || s->secrets_error.code != 0 || s->status == NULL)
        return;

    if (!s->is_development)
        find_sole_owners(s);

    struct err why = {.code = 0};
    if (find_all(s, &why) != 0)
        findings_add(s, FINDING_REPORT_INCOMPLETE, NULL, "the removed secrets could not be listed: %s", why.text);
}
