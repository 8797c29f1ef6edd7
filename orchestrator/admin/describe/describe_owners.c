/* describe_owners: compares the prefixes of two roots, and finds the secrets whose names get another owner.
 *
 * A workload asks for a name under the key of the owner with the longest prefix. A secret that its owner has stored
 * therefore closes when that prefix goes away, or when a longer one goes to another key. */
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include "orchestrator/admin/versions/versions.h"
#include "orchestrator/cli/shell_word.h"
#include <inttypes.h>
#include <string.h>

#define SECRETS_SHOWN 10u

struct comparison {
    const struct document *before, *next, *status;
    struct change_words *words;
    size_t moved_count, closed_count;
    uint8_t last_closed[ENVELOPE_ID_LEN]; /* the versions of a secret follow each other */
    struct access_names former;           /* secrets under a new prefix that an earlier owner of it has stored */
};

static struct access_names owners_of(const struct document *root, const struct root_owner *o)
{
    const struct note_key *holders[TEAM_MEMBERS_MAX];
    const size_t count = team_members(&root->root, o, TEAM_HOLDER, holders);
    struct access_names names = {.count = 0};
    for (size_t i = 0; i < count; i++)
        access_names_add(&names, change_key_name(root->network, holders[i]));
    return names;
}

/* A prefix keeps its first key as long as one of its owners stays, so a second owner avoids all of this. */
static void describe_takeover(const struct comparison *k, const struct root_owner *old, const struct root_owner *o)
{
    const struct access_names former = owners_of(k->before, old), next = owners_of(k->next, o);
    const char *successor = next.at[0];
    for (size_t i = 0; i < former.count && i < ACCESS_NAMES_SHOWN; i++)
        if (str_equal(former.at[i], successor)) /* a team cannot have two keys of one name */
            successor = "NAME";

    change_words_add(k->words, WORDS_STOPS,
                     "No owner of %s* stays. Nobody can then change the policy of its stored secrets, so a new kernel "
                     "or the loss of an approver closes them. The new owner cannot read them, and must put each again. "
                     "A signing key cannot be put again, so the new owner must make a new one.",
                     o->prefix);
    change_words_add(k->words, WORDS_STOPS,
                     "While %s can still sign, avoid that: the administrators first add another owner with `enfilade "
                     "add --team %s=%s`, and then repeat this change.",
                     former.count == 1 ? former.at[0] : "one of the owners", o->prefix, shell_word(successor).text);
    change_words_add(k->words, WORDS_AFTERWARDS,
                     "First, %s runs `enfilade secret put NAME` for each secret of %s*. A workload can still open a "
                     "value that nobody else knows.",
                     next.at[0], o->prefix);
}

static void describe_team(const struct comparison *k, const struct root_owner *o)
{
    const struct root_owner *old = root_find_prefix(&k->before->root, o->prefix);
    const bool keeps_key = root_owner_has_key(old, o->key.public);
    if (old != NULL && !keeps_key && !k->before->root.is_founding)
        describe_takeover(k, old, o);

    const struct access_names owners = owners_of(k->next, o);
    if (owners.count == 1 && (!keeps_key || owners_of(k->before, old).count > 1))
        change_words_add(k->words, WORDS_WARNINGS,
                         "%s is the only owner of %s*. If that key is lost, each value must be put again. `enfilade "
                         "add --team %s=NAME` adds a second.",
                         owners.at[0], o->prefix, o->prefix);
}

static void describe_move(struct comparison *k, const char *prefix)
{
    const struct root_owner *was = root_owner_of(&k->before->root, prefix), *is = root_owner_of(&k->next->root, prefix);
    if (was == NULL || root_owner_has_key(is, was->key.public))
        return;

    k->moved_count++;
    if (is == NULL)
        change_words_add(k->words, WORDS_WEAKER,
                         "The names %s* are taken from %s, and have no owner afterwards. Existing workloads pin that "
                         "key, and go on opening its secrets until `enfilade enroll` runs there. To make the nodes "
                         "refuse them, also run `enfilade remove policy/NAME --force` with the secrets' policy.",
                         prefix, describe_key(k->next, &was->key).text);
    else
        change_words_add(k->words, WORDS_WEAKER,
                         "The names %s* are taken from %s, and %s decides what workloads get under them. Workloads "
                         "that pin the old key go on reading its secrets.",
                         prefix, describe_key(k->next, &was->key).text, change_key_name(k->next->network, &is->key));
}

static void describe_prefixes(struct comparison *k)
{
    const struct root *a = &k->before->root, *b = &k->next->root;
    for (size_t i = 0; i < a->owner_count; i++) {
        if (root_find_prefix(&k->next->root, a->owners[i].prefix) != NULL)
            continue;
        change_words_add(k->words, WORDS_CHANGES, "%s no longer owns the names %s*.",
                         describe_key(k->next, &a->owners[i].key).text, a->owners[i].prefix);
        describe_move(k, a->owners[i].prefix);
    }

    for (size_t i = 0; i < b->owner_count; i++) {
        const struct root_owner *o = &b->owners[i], *old = root_find_prefix(&k->before->root, o->prefix);
        describe_team(k, o);
        if (root_owner_has_key(old, o->key.public) && str_equal(old->key.name, o->key.name))
            continue;
        change_words_add(k->words, WORDS_CHANGES, "The names %s* belong to %s.", o->prefix,
                         describe_key(k->next, &o->key).text);
        describe_move(k, o->prefix);
    }
}

void describe_stranded_key(const struct document *d, struct change_words *w)
{
    const struct envelope *e = &d->envelope;
    if (e->key.use != KEY_USE_NONE)
        change_words_add(
            w, WORDS_SECRETS,
            "The %s key %s (version %" PRIu64 ") closes. It cannot move to another node, policy or owner%s, and stays "
            "in its HSM until the operator destroys it.",
            e->key.use == KEY_USE_SIGN ? "signing" : "decryption", e->secret_name[0] != '\0' ? e->secret_name : d->name,
            d->version, e->key.is_imported ? " unless you import it again" : "");
}

/* A layout may have secrets with and without a name. */
static bool may_lose_name(void *comparison, struct document *d)
{
    const struct comparison *k = comparison;
    const struct envelope *e = &d->envelope;
    return e->secret_name[0] == '\0' ||
           (root_owner_has_key(root_owner_of(&k->before->root, e->secret_name), e->owner) &&
            !root_owner_has_key(root_owner_of(&k->next->root, e->secret_name), e->owner));
}

/* An older version counts too, because workloads get it by its number, and it may be another signing key. */
static int check_version(void *comparison, const struct stored_version *v, struct err *)
{
    struct comparison *k = comparison;
    const struct envelope *e = &v->envelope->envelope;
    if (e->secret_name[0] == '\0' || v->state == VERSION_CLOSED || !may_lose_name(k, v->envelope))
        return 0;

    const bool is_first = k->closed_count == 0 || memcmp(k->last_closed, e->id, sizeof(e->id)) != 0;
    memcpy(k->last_closed, e->id, sizeof(e->id));
    k->closed_count += is_first;
    if (is_first && k->closed_count <= SECRETS_SHOWN)
        change_words_add(k->words, WORDS_SECRETS,
                         "Secret %s of %s closes for workloads that do not pin that key, because its name is taken "
                         "from its owner.",
                         e->secret_name,
                         change_key_name(k->before->network, &root_owner_of(&k->before->root, e->secret_name)->key));
    describe_stranded_key(v->envelope, k->words);
    return 0;
}

/* ---- a prefix that returns with another key */

static int collect_former(void *comparison, const struct stored_version *v, struct err *)
{
    struct comparison *k = comparison;
    const struct envelope *e = &v->envelope->envelope;
    const struct root_owner *was = root_owner_of(&k->before->root, e->secret_name);
    const struct root_owner *is = root_owner_of(&k->next->root, e->secret_name);

    const bool is_former = !root_owner_has_key(was, e->owner) && !root_owner_has_key(is, e->owner);
    if (e->secret_name[0] != '\0' && is_former && !status_lists_policy_halt(k->status, e->policy_name))
        access_names_add(&k->former, e->secret_name);
    return 0;
}

/* Workloads pin the key of a removed team until `enroll` runs there, which every new prefix requires. */
static void describe_return(struct comparison k, const struct root_owner *o, struct remote *r)
{
    const struct versions_query q = {r, .scope = VERSIONS_CURRENT, .prefix = o->prefix, .arg = &k};
    k.status = shelf_last_status(r->shelf);
    (void)!versions_each(&q, collect_former, &(struct err){0});
    if (k.former.count == 0)
        return;

    change_words_add(k.words, WORDS_SECRETS,
                     "The names %s* get another key than before, so a workload can no longer open %s once `enfilade "
                     "enroll` has run there.",
                     o->prefix, access_names_describe(&k.former).text);
    change_words_add(
        k.words, WORDS_AFTERWARDS,
        "Before any workload enrols again, %s runs `enfilade secret put NAME` for each former secret of %s* that is "
        "still needed. Until then, a workload that knows the former key can open the old value.",
        owners_of(k.next, o).at[0], o->prefix);
}

void describe_owners(const struct document *before, const struct document *next, struct remote *r,
                     struct change_words *w)
{
    struct comparison k = {.before = before, .next = next, .words = w};
    describe_prefixes(&k);
    for (size_t i = 0; r != NULL && !before->root.is_founding && i < next->root.owner_count; i++)
        if (root_find_prefix(&before->root, next->root.owners[i].prefix) == NULL)
            describe_return(k, &next->root.owners[i], r);
    if (k.moved_count == 0)
        return;

    const struct versions_query q = {r, .scope = VERSIONS_NOT_SET_ASIDE, .wants_layout = may_lose_name, .arg = &k};
    const bool is_checked = r != NULL && versions_each(&q, check_version, &(struct err){0}) == 0;
    w->takes_names |= !is_checked || k.closed_count > 0;
    if (!is_checked)
        change_words_add(w, WORDS_SECRETS,
                         "The secrets whose names are taken from their owner close. They could not be listed.");
    if (k.closed_count > SECRETS_SHOWN)
        change_words_add(w, WORDS_SECRETS, "%zu more secrets close for that reason.", k.closed_count - SECRETS_SHOWN);
}
