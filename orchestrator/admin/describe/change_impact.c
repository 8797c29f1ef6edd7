/* change_impact: puts the guard's findings, and the repairs that it has predicted, into sentences. */
#include "orchestrator/admin/describe/change_impact.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/succession.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/change/change_repair.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include "orchestrator/admin/versions/versions_lists.h"
#include "orchestrator/cli/description.h"
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define REBUILT "a repair has rebuilt the missing share"

struct describing {
    const struct change *change;
    struct change_words *words;
    struct buf *list; /* NULL unless the versions that close are collected */
    const struct shelf *live;
    struct change_repairs repairs;
    json_t *reduced;   /* {EFFECT: {SECRET: {VERSION: true}}}, for a grouped description */
    json_t *abandoned; /* {POLICY: {PREFIX: true}}, for the stored values of policies that keep no reader */
    size_t unread_count, closed_count, removed_count, reduced_count, spared_count;
    size_t unlisted_count;
    size_t reduced_removed_count; /* these are not named, so that they cannot hide the versions that are in use */
};

/* ---- one version */

static struct description name_secret(const struct guard_version *v)
{
    const struct document *d = v->envelope;
    return printed_text("%s of %s", printed_secret(d),
                        v->owner != NULL ? change_key_name(d->network, v->owner) : "a former owner");
}

/* Adds the line "Secret shop/db of frank WHAT (version 2)." */
__attribute__((format(printf, 4, 5))) static void add_line(struct change_words *w, enum words_section section,
                                                           const struct guard_version *v, const char *format, ...)
{
    char what[2 * ERR_TEXT_MAX];
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(what, sizeof(what), format, ap);
    va_end(ap);

    change_words_add(w, section, "Secret %s %s (version %" PRIu64 ").", name_secret(v).text, what,
                     v->envelope->version);
}

static int predict_repair(void *arg, const struct guard_version *v, const struct chain_world *w,
                          const struct document **ret, struct err *err)
{
    struct describing *k = arg;
    struct err why = {0};
    TRY(change_repair_predict(&k->repairs, w, ret, &why, err));
    if (why.code != 0 && k->repairs.impossible_count <= GUARD_NAMED_MAX)
        add_line(k->words, WORDS_REPAIR, v, "cannot be repaired: %s", why.text);
    return 0;
}

static void describe_closing(struct describing *k, const struct guard_version *v)
{
    k->unlisted_count += !change_guard_allows(k->change, v->envelope);
    if (k->list != NULL)
        change_guard_list_add(k->list, v->envelope);
    k->closed_count++;
    if (k->closed_count <= GUARD_NAMED_MAX)
        add_line(k->words, WORDS_SECRETS, v, "%s%s: %s", v->effect == IMPACT_UNVERIFIED ? "may close" : "closes",
                 v->effect == IMPACT_OUTAGE ? " until more nodes serve" : "", v->why.text);
    if (v->effect == IMPACT_CLOSED)
        describe_stranded_key(v->envelope, k->words);
}

/* This needs no option, because a stolen workload must go at once, and another reader can be added later. */
static void describe_unread(struct describing *k, const struct guard_version *v)
{
    k->unread_count++;
    if (k->unread_count <= GUARD_NAMED_MAX)
        add_line(k->words, WORDS_SECRETS, v, "closes: %s", v->why.text);
    if (v->readers != READERS_ALL_LEAVE)
        return;

    const struct envelope *e = &v->envelope->envelope;
    const struct root_owner *o = root_owner_of(&shelf_root(k->live)->root, e->secret_name);
    const char *prefix = o != NULL && o->prefix[0] != '\0' ? o->prefix : "some secrets";
    json_auto_t *part = json_pack("{s{sb}}", e->policy_name, prefix, true);
    k->words->lines[WORDS_SECRETS].failed |= json_object_update_recursive(k->abandoned, part) != 0;
}

static void describe_reduced(struct describing *k, const struct guard_version *v, int margin, const char *remedy)
{
    k->reduced_count++;
    if (k->reduced_count > GUARD_NAMED_MAX)
        return;

    struct description effect = {""};
    if (margin < v->failures.before)
        description_add(&effect, "", "tolerates %d node failures instead of %d, until %s", margin, v->failures.before,
                        remedy);
    else
        description_add(&effect, "", "tolerates %d node failure%s, and lacks a member until %s", margin,
                        margin == 1 ? "" : "s", remedy);
    if (!k->words->is_grouped) {
        add_line(k->words, WORDS_SECRETS, v, "%s", effect.text);
        return;
    }

    const struct description version = printed_text("%" PRIu64, v->envelope->version);
    json_auto_t *part = json_pack("{s{s{sb}}}", effect.text, name_secret(v).text, version.text, true);
    k->words->lines[WORDS_SECRETS].failed |= json_object_update_recursive(k->reduced, part) != 0;
}

static bool loses_mirrors(const struct guard_version *v)
{
    return v->failures.after >= 0 && v->failures.after < v->failures.now;
}

/* With --skip-repair, no repair was predicted, but one may be possible once the old node has left. */
static bool can_rebuild(struct describing *k, const struct document *envelope)
{
    const struct chain_world w = {shelf_policy_in_force(k->live, bytes_str(envelope->envelope.policy_name)), envelope,
                                  change_last_roster(k->change), shelf_last_status(k->live)};
    const struct document *repaired = NULL;
    struct err why = {0};
    return k->words->skips_repair && w.policy != NULL &&
           change_repair_predict(&k->repairs, &w, &repaired, &why, NULL) == 0 && why.code == 0 && repaired != envelope;
}

static const char *remedy_for_lost_member(struct describing *k, const struct guard_version *v)
{
    if (can_rebuild(k, v->envelope))
        return REBUILT;
    if (v->envelope->envelope.key.use != KEY_USE_NONE)
        return "its owner puts the key's lines again, with one from any node that gets the key";
    return v->is_removed ? "its owner restores and reseals it" : "its owner reseals it";
}

static void describe_version(void *arg, const struct guard_version *v)
{
    struct describing *k = arg;
    if (v->effect == IMPACT_NONE && v->readers != READERS_REMAIN) {
        describe_unread(k, v);
        return;
    }

    if (v->is_removed && v->effect == IMPACT_NONE && !k->words->skips_repair) {
        k->reduced_removed_count += v->loses_member && v->failures.after < v->failures.before;
        return;
    }

    if (v->may_close && v->effect != IMPACT_NONE) {
        k->removed_count++;
        if (k->removed_count <= GUARD_NAMED_MAX)
            add_line(k->words, WORDS_SECRETS, v,
                     "has a removed or withdrawn version that can no longer be restored afterwards: %s", v->why.text);
    } else if (v->effect != IMPACT_NONE) {
        describe_closing(k, v);
    } else if (change_guard_lists(k->change, v->envelope)) {
        k->spared_count++;
        if (k->spared_count <= GUARD_NAMED_MAX)
            add_line(k->words, WORDS_SECRETS, v, "would stay open now, but the change allows it to close");
    } else if (v->margin_now >= 0 && v->margin_after < 0) { /* it lacks only mirrors now, so the guard is silent */
        k->words->outage_count++;
        k->closed_count++;
        if (k->closed_count <= GUARD_NAMED_MAX)
            add_line(k->words, WORDS_SECRETS, v, "closes for good, unless members that are down come back");
    } else if (v->loses_member && v->margin_after >= 0) {
        describe_reduced(k, v, v->failures.after, remedy_for_lost_member(k, v));
    } else if (v->margin_unrepaired >= 0 && v->margin_unrepaired < v->margin_before) {
        describe_reduced(k, v, v->failures.unrepaired, REBUILT);
    } else if (loses_mirrors(v)) {
        describe_reduced(k, v, v->failures.after, "its members have more mirrors");
    }
}

/* Secrets that stay open are named or counted if they lose a member, get repaired, or may close. */
static bool wants_versions(void *arg, const struct guard_version *sample)
{
    const struct describing *k = arg;
    const struct envelope *e = &sample->envelope->envelope;
    for (const struct envelope_stage *s = e->stages; s < e->stages + e->stage_count; s++)
        for (size_t i = 0; i < s->count; i++)
            if (change_repair_successor(k->change, s->members[i].node) != NULL)
                return true;
    return sample->loses_member || loses_mirrors(sample) || change_guard_list_count(k->change) > 0;
}

/* ---- the whole change */

static void count_others(struct change_words *w, enum words_section section, size_t count, const char *what)
{
    if (count > GUARD_NAMED_MAX)
        change_words_add(w, section, "%zu more versions %s.", count - GUARD_NAMED_MAX, what);
}

static struct description list_versions(json_t *versions)
{
    struct description numbers = {""};
    for (EACH_MEMBER(i, versions))
        description_add(&numbers, ", ", "%s", json_object_iter_key(i));
    return printed_text("version%s %s", description_plural(json_object_size(versions)), numbers.text);
}

static void describe_effect(const char *effect, json_t *secrets, struct change_words *w)
{
    if (json_object_size(secrets) == 1) {
        void *only = json_object_iter(secrets);
        change_words_add(w, WORDS_SECRETS, "Secret %s %s (%s).", json_object_iter_key(only), effect,
                         list_versions(json_object_iter_value(only)).text);
        return;
    }

    CLEANUP(buf_done) struct buf list = {.max = DOCUMENT_MAX};
    for (EACH_MEMBER(i, secrets))
        buf_printf(&list, "%s%s (%s)", list.len > 0 ? ", " : "", json_object_iter_key(i),
                   list_versions(json_object_iter_value(i)).text);
    change_words_add(w, WORDS_SECRETS, "Each of these secrets %s: %.*s.", effect, PRINTF_BYTES(list));
    w->lines[WORDS_SECRETS].failed |= !buf_ok(&list);
}

static void describe_abandoned(const struct describing *k)
{
    CLEANUP(prefix_policies_done) struct prefix_policies policies;
    prefix_policies_open(&policies, k->live);
    for (EACH_MEMBER(i, k->abandoned)) {
        const char *name = json_object_iter_key(i);
        const struct document *policy = prefix_policies_find(&policies, name);
        struct description advice = {};
        if (policy != NULL && !readers_include_unenrolled(&(struct admission_question){.policy = &policy->policy}))
            advice = printed_text(" `enfilade add --workloads NAME --for %s` adds one.",
                                  prefix_policies_target(&policies, policy).text);

        if (advice.text[0] != '\0' && change_has_edit(k->change, CHANGE_REVOKE_DEVICE, NULL))
            description_add(&advice, " ", "Status reports an outage meanwhile, and says how to end it without one.");

        json_auto_t *prefixes = change_words_list(json_object_iter_value(i), ", ");
        change_words_add(k->words, WORDS_SECRETS,
                         "The stored values of %s (policy %s) become unavailable, because no workload is left that can "
                         "open them.%s",
                         prefixes != NULL ? json_string_value(prefixes) : "some secrets", name, advice.text);
    }
}

static void describe_rest(const struct describing *k, const struct guard_report *report)
{
    struct change_words *w = k->words;
    count_others(w, WORDS_SECRETS, k->unread_count, "lose their last reader");
    if (json_object_size(k->abandoned) > 0)
        describe_abandoned(k);
    if (report->unlisted.code != 0)
        change_words_add(w, WORDS_SECRETS, "The secrets that lose their last reader could not be listed: %s.",
                         report->unlisted.text);

    for (EACH_MEMBER(i, k->reduced))
        describe_effect(json_object_iter_key(i), json_object_iter_value(i), w);
    count_others(w, WORDS_SECRETS, k->closed_count, "close");
    count_others(w, WORDS_SECRETS, k->removed_count, "can no longer be restored");
    count_others(w, WORDS_SECRETS, k->spared_count, "are allowed to close");
    count_others(w, WORDS_SECRETS, k->reduced_count, "lose redundancy");
    if (k->reduced_removed_count > 0)
        change_words_add(
            w, WORDS_SECRETS,
            "Removed or withdrawn versions that would tolerate fewer node failures if they were restored: %zu.",
            k->reduced_removed_count);
    count_others(w, WORDS_REPAIR, k->repairs.impossible_count, "cannot be repaired");
    change_repair_describe(&k->repairs, w);

    struct bytes line;
    for (struct cursor c = {buf_view(&report->lines[GUARD_NETWORK].text)}; cursor_line(&c, &line) == 0;)
        change_words_add(w, WORDS_SECRETS, "Warning: %.*s.", PRINTF_BYTES(line));
    if (k->unlisted_count > 0)
        change_words_add(w, WORDS_SECRETS,
                         "The change does not list %zu of the versions that close, so the signer service would wait.",
                         k->unlisted_count);
    if (report->is_offline && k->change->restore_since_ms == 0) /* restore_losses reads the backups */
        change_words_add(w, WORDS_SECRETS,
                         "Without a connection, only the secrets on this machine were checked, and no HSM.");

    w->outage_count += report->count;
    w->is_unchecked = report->unknown.code != 0;
}

static void describe_list(const struct change *c, struct change_words *w)
{
    if (change_guard_list_count(c) > 0)
        change_words_add(w, WORDS_SECRETS, "Versions that the change allows to close: %zu.",
                         change_guard_list_count(c));
    else if (c->may_close.len > 0 && change_guard_allows_earlier(c))
        change_words_add(w, WORDS_SECRETS, "The change allows every version to close that was stored before it.");
}

static void describe_early_removals(const struct change *c, size_t phases_done, const struct shelf *live,
                                    struct change_words *w)
{
    if (!change_repair_is_allowed(live))
        return;

    const struct roster *roster = &change_roster(c, phases_done)->roster;
    for (const struct roster_node *n = roster->nodes; n < roster->nodes + roster->count; n++)
        if (change_repair_removes_early(c, n) &&
            !status_revokes(shelf_last_status(live), REVOKED_NODE, bytes_str(n->name)))
            change_words_add(w, WORDS_SECRETS,
                             "Node %s did not answer, so it is removed and revoked at once, before its shares have "
                             "moved, and cannot start again. To wait for it instead, do not sign, and run `enfilade "
                             "node start` on %s. Once it serves, the proposer runs their command again.",
                             n->name, n->name);
}

/* Only a node with shares waits for its successor. Nobody should keep a revoked one. */
static void describe_replaced_servers(const struct document *before, const struct document *after,
                                      const struct shelf *live, struct change_words *w)
{
    bool adds_node = false;
    for (const struct roster_node *n = after->roster.nodes; n < after->roster.nodes + after->roster.count; n++)
        adds_node |= (n->roles & NODE_HSM) == 0 && roster_find(before, bytes_str(n->name)) == NULL;

    for (const struct roster_node *n = before->roster.nodes;
         adds_node && n < before->roster.nodes + before->roster.count; n++) {
        if ((n->roles & NODE_HSM) != 0 || roster_find(after, bytes_str(n->name)) != NULL)
            continue;

        struct description advice = {""};
        if (!status_revokes(shelf_last_status(live), REVOKED_NODE, bytes_str(n->name)))
            description_add(&advice, "",
                            " If %s still works, add the new one first, and run `enfilade remove %s` once that serves.",
                            n->name, n->name);
        change_words_add(w, WORDS_WARNINGS,
                         "Node %s leaves at once, with any signer that it runs, even if the new server never starts.%s",
                         n->name, advice.text);
    }
}

static bool is_new_mirror(const struct document *before, const struct roster_node *n)
{
    return (n->roles & NODE_MIRROR) != 0 && roster_find(before, bytes_str(n->name)) == NULL;
}

/* Adds the new mirrors to `names` if they raise a quorum, and returns how many it has added. */
static size_t add_new_mirrors(const struct document *before, const struct document *after, struct description *names)
{
    struct description all = *names;
    struct note_key mirrors[ROSTER_MIRRORS_MAX];
    size_t new_count = 0, count = 0;
    for (const struct roster_node *n = after->roster.nodes; n < after->roster.nodes + after->roster.count; n++) {
        if (!is_new_mirror(before, n))
            continue;
        description_add(&all, ", ", "%s", n->name);
        count = roster_mirrors(after, bytes_str(n->name), mirrors);
        new_count++;
    }

    const size_t old_count = count - min_size(count, new_count);
    const bool raises_quorum =
        committee_quorum(count) > committee_quorum(old_count) ||
        committee_quorum_for(AUDIT_MAJORITY, count) > committee_quorum_for(AUDIT_MAJORITY, old_count);
    if (!raises_quorum)
        return 0;
    *names = all;
    return new_count;
}

/* The guard assumes that new nodes work. They cannot answer before they are added, so nobody knows that. */
static void describe_new_mirrors(const struct change *c, size_t phases_done, struct change_words *w)
{
    struct description names = {""};
    size_t count = 0;
    for (size_t i = phases_done; i < c->phase_count; i++) {
        count += add_new_mirrors(change_roster(c, i), change_roster(c, i + 1), &names);
        if (count == 0 || (w->is_grouped && i + 1 < c->phase_count))
            continue;

        change_words_add(
            w, WORDS_WEAKER,
            "Until %s serve%s, all secrets may tolerate fewer node failures, because more mirrors must cosign.",
            names.text, count == 1 ? "s" : "");
        names.text[0] = '\0';
        count = 0;
    }
}

/* The guard leaves them out, and the old node does not wait for them. */
static void describe_set_aside(const struct document *before, const struct document *after, struct remote *r,
                               struct change_words *w)
{
    bool removes_node = false;
    for (const struct roster_node *n = before->roster.nodes; n < before->roster.nodes + before->roster.count; n++)
        removes_node |= (n->roles & NODE_HSM) != 0 && roster_find(after, bytes_str(n->name)) == NULL;

    CLEANUP(remote_envelopes_done) struct remote_envelopes list = {0};
    if (removes_node && r != NULL)
        (void)!versions_lists_set_aside(&(struct versions_query){.remote = r}, &list, &(struct err){0});

    size_t count = 0;
    for (size_t i = 0; i < list.count; i++)
        count += !list.at[i].is_record;
    if (count > 0)
        change_words_add(w, WORDS_SECRETS,
                         "Versions of former members that are set aside: %zu. `enfilade repair` moves their shares "
                         "too, but no node waits for that, so their owners should first adopt those that they need. "
                         "`enfilade secret list --all` names them.",
                         count);
}

static void check_policies(const struct change *c, struct change_words *w)
{
    for (size_t i = 0; i < c->document_count; i++) {
        const struct document *d = c->documents[i].next;
        if (d->type != DOCUMENT_POLICY)
            continue;

        const struct document *roster = change_last_roster(c);
        const struct tolerance t = members_tolerance((struct members_request){d, .roster = roster});
        if (t.margin < 0)
            change_words_add(w, WORDS_SECRETS, "Policy %s has too few nodes: %s.", d->name, t.why);
    }
}

/* The root role's signature lets the next status omit whatever this one omits, so compare it with the current one. */
static void check_lift(const struct change *c, const struct loader *live, struct change_words *w)
{
    const struct document *lifting = c->documents[c->document_count - 1].next;
    CLEANUP_POINTER(document_unref) struct document *current = NULL;
    CLEANUP(buf_done) struct buf text = {0};
    struct err why = {0};

    int rc =
        change_lifting_status(shelf_last_status(live->shelf), c->phases->edits, c->phases->edit_count, &text, &why);
    if (rc == 0)
        rc = document_parse(buf_view(&text), "the current status", &current, &why);
    if (rc == 0) {
        shelf_share_parts(live->shelf, current->parts);
        rc = succession_status(current, lifting, &c->base_root->root, &c->base_root->root, &why);
    }

    if (rc == ERR_THRESHOLD)
        change_words_add(w, WORDS_WEAKER,
                         "The status has changed since this was planned. The signer service keeps what is new, but a "
                         "stolen status key could omit it, because the status to sign %s.",
                         why.text);
}

int change_impact(const struct change *c, size_t phases_done, const struct loader *live, struct change_words *w,
                  struct buf *list, struct err *err)
{
    if (change_lifts_halts(c))
        check_lift(c, live, w);
    describe_revoked_keys(c, live, w);
    if (!change_guard_concerns_secrets(c))
        return 0;

    check_policies(c, w);
    if (!change_guard_has_policies(shelf_last_status(live->shelf))) {
        w->omits_secrets = w->is_grouped;
        if (!w->omits_secrets)
            change_words_add(w, WORDS_SECRETS, "There are none yet, because the network has no policy.");
        return 0;
    }

    const size_t repair_phase = change_repair_phase(c);
    json_auto_t *reduced = json_object(), *abandoned = json_object();
    struct describing k = {.change = c,
                           .words = w,
                           .list = list,
                           .live = live->shelf,
                           .reduced = reduced,
                           .abandoned = abandoned,
                           .repairs = {.change = c, .remote = live->remote}};
    const struct guard_question q = {.documents = live,
                                     .counts_stops = true,
                                     .counts_failures = true,
                                     .predict_repair = w->skips_repair ? NULL : predict_repair,
                                     .repair_phase = repair_phase > phases_done ? repair_phase - phases_done : 0,
                                     .wants_versions = wants_versions,
                                     .on_version = describe_version,
                                     .arg = &k};
    describe_early_removals(c, phases_done, live->shelf, w);
    describe_new_mirrors(c, phases_done, w);
    const struct document *before = change_roster(c, phases_done);
    const struct document *after = change_last_roster(c);
    describe_replaced_servers(before, after, live->shelf, w);
    describe_set_aside(before, after, live->remote, w);
    describe_list(c, w);
    CLEANUP(guard_report_done) struct guard_report report;
    int rc = change_guard_ask(c, phases_done, c->phase_count, &q, &report, err);
    if (rc == 0)
        describe_rest(&k, &report);

    change_repair_done(&k.repairs);
    return rc;
}

int change_impact_list_closing(const struct loader *live, struct change **c, struct err *err)
{
    struct change *listing = NULL;
    CLEANUP(change_words_done) struct change_words words;
    CLEANUP(buf_done) struct buf list;
    change_words_init(&words);
    change_guard_list_init(&list);

    int rc = change_impact(*c, 0, live, &words, &list, err);
    if (rc == 0 && list.len > 0)
        rc = change_guard_list_attach(*c, &list, &listing, err);

    if (rc != 0 || listing != NULL) {
        change_free(*c);
        *c = listing;
    }
    return rc;
}
