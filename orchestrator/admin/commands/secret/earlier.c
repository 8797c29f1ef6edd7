/* earlier: compares the new rules with those of the current version, and withdraws as `secret withdraw` does. */
#include "orchestrator/admin/commands/secret/earlier.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/analysis/next_readers.h"
#include "orchestrator/admin/commands/secret/closed.h"
#include "orchestrator/admin/commands/secret/edit_publish.h"
#include "orchestrator/admin/commands/secret/put_policy.h"
#include "orchestrator/admin/versions/versions_rules.h"
#include <inttypes.h>

bool earlier_is_withdrawn(const char *option)
{
    return option != NULL && str_equal(option, "withdraw");
}

/* Returns a set of versions_difference. */
static unsigned find_differences(const struct remote *r, const struct named *n, const struct document *current,
                                 struct put_choices c)
{
    if (current == NULL)
        return 0;

    /* The owners have agreed to the move to the fitted policy, which admits the same workloads. */
    const struct envelope *e = &current->envelope;
    const char *fitted = c.policy != NULL ? put_policy_successor(r, n, e->policy_name) : NULL;
    if (fitted != NULL && str_equal(fitted, c.policy))
        c.policy = NULL;
    return versions_rules_compare(current, (struct versions_rules){c.policy, c.operation, c.weakest, c.end_ms});
}

/* The nodes refuse such a version from a writer, whatever happens to the earlier ones. */
static bool is_beyond_writer(const struct envelope *current, struct put_choices c)
{
    if (c.weakest != NULL && envelope_sharing(current, c.weakest) != NULL)
        c.weakest = NULL;
    return put_plan_check_kept(&c, current, NULL) != 0;
}

int earlier_check(const struct remote *r, const struct named *n, const struct document *current,
                  const struct put_choices *c, struct err *err)
{
    const bool is_writer = n->by.role == TEAM_WRITER, withdraws = earlier_is_withdrawn(c->earlier);
    if (c->earlier != NULL && !withdraws && !str_equal(c->earlier, "keep"))
        return err_set(err, ERR_USAGE, "--earlier takes keep or withdraw");
    if (withdraws && is_writer)
        return err_set(err, ERR_POLICY,
                       "your key is a writer of '%s', and cannot withdraw versions. Ask an owner to store this one, or "
                       "give --earlier keep",
                       n->name);

    const unsigned differences = find_differences(r, n, current, *c);
    if (c->earlier != NULL || differences == 0)
        return 0;
    if (is_writer && is_beyond_writer(&current->envelope, *c))
        return 0;
    return err_set(err, ERR_USAGE,
                   "this gives '%s' other rules than version %" PRIu64 ", which has %.200s. Add --earlier keep if "
                   "the earlier versions must stay open under their rules, as a key for data must. To close them, as "
                   "for a password, %s --earlier withdraw",
                   n->name, current->version, versions_rules_describe(current, differences).text,
                   is_writer ? "an owner adds" : "add");
}

int earlier_check_readers(const struct remote *r, const struct named *n, const struct document *current,
                          const struct put_choices *c, const struct envelope *next, struct err *err)
{
    if (current != NULL && n->by.role == TEAM_WRITER && is_beyond_writer(&current->envelope, *c))
        return 0;
    return next_readers_check(r->shelf, current, next, c->allows_outage, err);
}

static bool must_open(const struct remote *r, const struct named *n, const struct document *current,
                      const struct put_choices *c)
{
    const bool has_other_readers = (find_differences(r, n, current, *c) & ~VERSIONS_LATER_END) != 0;
    return (current != NULL && earlier_is_withdrawn(c->earlier)) || has_other_readers;
}

int earlier_check_opens(struct remote *r, const struct named *n, struct document *current, const struct put_choices *c,
                        struct document *next, struct err *err)
{
    TRY(earlier_check_readers(r, n, current, c, &next->envelope, err));

    const bool is_required = must_open(r, n, current, c);
    if (c->allows_outage || current == NULL || (!is_required && closed_is_alike(&current->envelope, &next->envelope)))
        return 0;

    struct closed closed;
    bool is_outage = false;
    TRY(closed_check_next(r, current, next, &closed, &is_outage, err));
    if (closed.why[0] == '\0' || (!is_outage && !is_required))
        return 0;
    return err_set(err, ERR_POLICY,
                   "'%s' stays as it is. No workload could open the new version, because %s. --allow-outage stores it "
                   "anyway",
                   n->name, closed.why);
}

int earlier_withdraw(struct remote *r, const char *option, const struct document *next, struct err *err)
{
    if (!earlier_is_withdrawn(option) || edit_publish_withdraw(r, next->envelope.secret_name, next->version, err) == 0)
        return 0;

    /* ERR_BUSY would make the caller store the value again. */
    return err_wrap(err, ERR_UNAVAILABLE,
                    "version %" PRIu64 " is stored, but the earlier ones may be open until you run `enfilade secret "
                    "withdraw %s --before %" PRIu64 "`",
                    next->version, next->envelope.secret_name, next->version);
}

int earlier_check_note(struct remote *r, const char *option, bool allows_outage, struct bytes note,
                       struct document **ret, struct err *err)
{
    struct bytes text;
    TRY(note_text(note, &text, err));
    TRY(document_parse(text, "the new version", ret, err));

    const struct envelope *e = &(*ret)->envelope;
    if (e->secret_name[0] == '\0')
        return option == NULL ? 0 : err_set(err, ERR_USAGE, "--earlier is only for a secret that has a name");

    struct named n;
    CLEANUP(remote_secret_done) struct remote_secret held = {.count = 0};
    const struct put_choices c = {.policy = e->policy_name,
                                  .operation = e->operation,
                                  .weakest = e->sharings[0].template,
                                  .earlier = option,
                                  .end_ms = versions_rules_of(*ret).end_ms,
                                  .allows_outage = allows_outage};
    TRY(named_own(r, e->secret_name, &n, err));
    TRY(remote_secret_get_latest(r, e->owner, e->id, &held, NULL, err));

    /* An adopted version may be older than the current one, which it then does not replace. */
    const bool is_older = held.current != NULL && held.current->envelope.origin > e->origin;
    struct document *replaced = is_older ? NULL : held.current;
    TRY(earlier_check(r, &n, replaced, &c, err));
    if (replaced == NULL)
        return 0;

    CLEANUP_POINTER(document_unref) struct document *verified = NULL;
    const struct document_trust trust = {shelf_root(r->shelf),
                                         shelf_find_hash(r->shelf, DOCUMENT_POLICY, e->policy_hash)};
    TRY(document_open(note, trust, "the new version", &verified, err));
    return earlier_check_opens(r, &n, replaced, &c, verified, err);
}
