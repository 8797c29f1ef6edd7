/* survey_losses: each function looks at one way to lose secrets. */
#include "orchestrator/admin/commands/status/survey_losses.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/documents/roster_successors.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/change/change_waiting.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/commands/status/survey_changes.h"
#include "orchestrator/admin/publish/members.h"
#include "orchestrator/admin/survey/survey_secrets.h"
#include "orchestrator/admin/versions/versions_incomplete.h"
#include "orchestrator/admin/versions/versions_lists.h"
#include <inttypes.h>

#define WITHDRAWN_SHOWN 32u /* each costs the download of its envelope */
#define WITHDRAWN_LIST "`enfilade secret list --all --removed`"

/* ---- a lost key. The root role can replace the keys of all other roles, but nobody can replace its own. */

static void find_missing_spare_key(struct survey *s)
{
    const struct root *root = &shelf_root(s->remote->shelf)->root;
    const struct role_keys *role = &root->role[ROLE_ROOT];
    if (role->count > role->threshold || root->is_founding || s->is_development)
        return;

    findings_add(s, FINDING_ADMINISTRATORS_NO_SPARE, NULL,
                 "the root role needs %u of %zu keys, so one lost key would end all changes that it must sign: nobody "
                 "could replace a key or lift a halt any more. For a spare key, have another person connect. The "
                 "administrators then run `enfilade add --admins NAME`",
                 role->threshold, role->count);
}

/* ---- former operators */

static void find_former_readers(struct survey *s)
{
    struct access_names names = {.count = 0};
    for (size_t i = 0; i < s->secret_count; i++)
        if (s->secrets[i].opens_for_former_operators)
            access_names_add(&names, s->secrets[i].name);
    if (names.count == 0 || s->is_development)
        return;

    findings_add(s, FINDING_ACCESS_FORMER_OPERATORS, NULL,
                 "former operators alone could open %zu secret%s with the shares that their nodes had: %s. `enfilade "
                 "secret show NAME --full` names them. A reseal keeps the value, so an owner changes each value at its "
                 "source, and runs `enfilade secret put NAME`",
                 names.count, description_plural(names.count), access_names_describe(&names).text);
}

/* ---- former administrators */

static bool was_administrator(const struct shelf *shelf, const char *name)
{
    for (size_t i = 0; i < shelf_roots_count(shelf); i++) {
        const struct root *root = &shelf_roots_at(shelf, i)->root;
        for (size_t k = 0; !root->is_founding && k < root->role[ROLE_ROOT].count; k++)
            if (members_has_name(&root->role[ROLE_ROOT].keys[k], name))
                return true;
    }
    return false;
}

static const struct survey_node *successor_of(const struct survey *s, const char *name)
{
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        if (n->state != SURVEY_REVOKED && roster_successors_has(&s->roster->roster, name, n->entry->name))
            return n;
    return NULL;
}

static void warn_of_operator(struct survey *s, const struct roster_node *node)
{
    const struct survey_node *successor = successor_of(s, node->name);
    if (successor != NULL) {
        struct description advice = {"`enfilade repair` moves its shares"};
        if (s->changes_error.code == 0 && change_waiting_successor(&s->changes, node->name) == NULL)
            advice = survey_changes_unfinished_advice(node->name, successor->entry->name);
        findings_add(s, FINDING_NODE_OPERATOR_LEFT, NULL,
                     "the former administrator %s still operates %s, whose replacement has begun. %s", node->operator_,
                     node->name, advice.text);
        return;
    }

    const struct role_keys *signers = &shelf_root(s->remote->shelf)->root.role[ROLE_STATUS];
    bool is_signer = false;
    for (size_t i = 0; i < signers->count; i++)
        is_signer |= members_has_name(&signers->keys[i], node->name);

    const bool is_hsm = (node->roles & NODE_HSM) != 0;
    findings_add(s, FINDING_NODE_OPERATOR_LEFT, NULL,
                 "the former administrator %s still operates %s. Have a new %s join%s. The administrators then run "
                 "`enfilade add --replace %s=NEW --nodes NEW=OPERATOR%s`%s. If that person stays as its operator, %s "
                 "runs `enfilade connect INVITATION`. The administrators give its line to `enfilade add --auditors "
                 "%s`, which lets that key read all logs",
                 node->operator_, node->name, is_hsm ? "HSM node" : "configuration server",
                 is_signer ? " with --status-key" : "", node->name, is_signer ? " --signers NEW" : "",
                 is_hsm ? " and `enfilade repair`" : "", node->operator_, node->operator_);
}

static void find_removed_operators(struct survey *s)
{
    const struct shelf *shelf = s->remote->shelf;
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
        const char *name = n->entry->operator_;
        if (n->state != SURVEY_REVOKED && was_administrator(shelf, name) &&
            !access_people_root_has(&shelf_root(shelf)->root, name))
            warn_of_operator(s, n->entry);
    }
}

/* ---- versions that are not current */

struct incomplete {
    struct survey *survey;
    struct description example; /* the first that can be repaired, or else the first */
    bool is_repairable;
};

static void note_incomplete(void *incomplete, const struct document *sample)
{
    struct incomplete *k = incomplete;
    const struct survey *s = k->survey;
    const struct envelope *e = &sample->envelope;
    const struct document *policy = shelf_policy_in_force(s->remote->shelf, bytes_str(e->policy_name));
    if (policy == NULL || status_lists_policy_halt(s->status, policy->name) || k->is_repairable)
        return;

    const char *node = versions_incomplete_find(sample, s->roster, s->status)->node;
    const struct tolerance_question q = {{s->roster, s->status, s->impact}, policy, .envelope = sample};
    const int margin = tolerance_of_envelope(&q, NULL).margin;
    k->is_repairable =
        margin >= 0 && policy->policy.repair.is_allowed && e->key.use == KEY_USE_NONE && successor_of(s, node) != NULL;
    if (!k->is_repairable && k->example.text[0] != '\0')
        return;

    k->example.text[0] = '\0';
    description_add(&k->example, "", "version %" PRIu64 " of %s lacks %s, and", sample->version,
                    e->secret_name[0] != '\0' ? e->secret_name : sample->name, node);
    if (margin < 0)
        description_add(&k->example, " ", "cannot be opened");
    else
        description_add(&k->example, " ", "tolerates %d node failure%s", margin, description_plural((size_t)margin));
}

/* While a current version lacks a member, its own finding leads to the repair of all. */
static void find_incomplete(struct survey *s)
{
    for (size_t i = 0; i < s->secret_count; i++)
        if (s->secrets[i].first_alike == &s->secrets[i] &&
            versions_incomplete_find(s->secrets[i].envelope, s->roster, s->status) != NULL)
            return;

    struct incomplete k = {.survey = s};
    versions_incomplete_each(s->remote, s->secrets_digest, note_incomplete, &k);
    if (k.example.text[0] == '\0')
        return;

    const struct finding finding = {FINDING_SECRET_OLDER_MEMBER_LOST,
                                    .state = k.is_repairable ? SURVEY_WARNING : SURVEY_OK};
    findings_add_with(s, finding, "older, withdrawn or removed versions have lost a member. For example, %s. %s",
                      k.example.text,
                      k.is_repairable ? "Run `enfilade repair`" : "`enfilade repair --dry-run` lists them");
}

/* ---- withdrawals */

/* A withdrawal is only a note if no owner could end the warning by removing the secret, as after that owner has left.
 */
static enum survey_state state_of_withdrawal(const struct survey *s, const uint8_t owner[ED25519_PUBLIC_LEN])
{
    const struct root *root = &shelf_root(s->remote->shelf)->root;
    for (size_t i = 0; i < root->owner_count; i++)
        if (change_keys_include(&root->owners[i].key, 1, owner))
            return SURVEY_WARNING;
    return SURVEY_OK;
}

static int add_withdrawn(void *survey, struct document *d, struct err *)
{
    struct survey *s = survey;
    const bool has_name = d->envelope.secret_name[0] != '\0';
    const char *name = has_name ? d->envelope.secret_name : d->name;
    const struct root_owner *owner = has_name ? root_owner_of(&shelf_root(s->remote->shelf)->root, name) : NULL;
    const bool has_new_owner = owner != NULL && !change_keys_include(&owner->key, 1, d->envelope.owner);
    const enum survey_state state = has_name && !has_new_owner ? state_of_withdrawal(s, d->envelope.owner) : SURVEY_OK;

    struct description advice = {""};
    if (state == SURVEY_WARNING)
        description_add(&advice, "", ". If it is no longer needed, its owner runs `enfilade secret rm %s`", name);

    s->withdrawn_count++;
    findings_add_with(s, (struct finding){.name = FINDING_SECRET_WITHDRAWN, .state = state, .subject = name},
                      "%s%s cannot be opened, because a status has withdrawn its current version %" PRIu64
                      ". The administrators undo that with `enfilade plan --lift-withdrawal %s --sign`%s",
                      name, has_new_owner ? " of a former owner" : "", d->version, name, advice.text);
    return 0;
}

static void count_further_withdrawn(struct survey *s, const struct remote_envelope *further, size_t count)
{
    enum survey_state state = SURVEY_OK;
    for (size_t i = 0; i < count && state == SURVEY_OK; i++)
        state = state_of_withdrawal(s, further[i].owner);

    s->withdrawn_count += count;
    findings_add_with(s, (struct finding){.name = FINDING_SECRET_WITHDRAWN, .state = state},
                      "a status has withdrawn %zu more secret%s; see " WITHDRAWN_LIST, count,
                      description_plural(count));
}

static int find_withdrawn(struct survey *s, struct err *err)
{
    CLEANUP(remote_envelopes_done) struct remote_envelopes list = {0};
    size_t older_count = 0;
    const struct versions_query q = {.remote = s->remote};
    TRY(versions_lists_withdrawn(&q, &list, &older_count, err));

    const size_t shown_count = min_size(list.count, WITHDRAWN_SHOWN);
    TRY(versions_lists_fetch(&q, list.at, shown_count, add_withdrawn, s, err));
    if (list.count > shown_count)
        count_further_withdrawn(s, list.at + shown_count, list.count - shown_count);

    if (older_count > 0)
        findings_add(s, FINDING_SECRET_OLDER_WITHDRAWN, NULL,
                     "a status has withdrawn older versions of %zu secret%s; see " WITHDRAWN_LIST, older_count,
                     description_plural(older_count));
    return 0;
}

void survey_losses_find(struct survey *s)
{
    find_missing_spare_key(s);
    find_former_readers(s);
    find_removed_operators(s);

    if (s->sync_error.code != 0 || s->secrets_error.code != 0)
        return;

    find_incomplete(s);
    struct err why = {.code = 0};
    if (find_withdrawn(s, &why) != 0)
        findings_add_with(s, (struct finding){.name = FINDING_REPORT_INCOMPLETE, .state = SURVEY_WARNING},
                          "it is unknown whether a status has withdrawn secrets: %s", why.text);
}
