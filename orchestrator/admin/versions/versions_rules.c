/* versions_rules: compares names and dates, and does not look into the policies. */
#include "orchestrator/admin/versions/versions_rules.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/value_text.h"
#include "common/documents/lifetime.h"
#include "orchestrator/admin/remote/remote_secret.h"
#include <inttypes.h>

/* A renewal removes a date that nobody chose. */
static uint64_t end_ms_of(const struct document *envelope)
{
    return lifetime_is_old_default(envelope) ? LIFETIME_ENDLESS : envelope->expires_ms;
}

struct versions_rules versions_rules_of(const struct document *envelope)
{
    const struct envelope *e = &envelope->envelope;
    return (struct versions_rules){e->policy_name, e->operation, e->sharings[0].template, end_ms_of(envelope)};
}

static bool differs(const char *is, const char *wanted)
{
    return wanted != NULL && !str_equal(is, wanted);
}

unsigned versions_rules_compare(const struct document *envelope, struct versions_rules rules)
{
    const struct versions_rules own = versions_rules_of(envelope);
    unsigned differences = 0;
    if (differs(own.policy, rules.policy))
        differences |= VERSIONS_OTHER_POLICY;
    if (differs(own.operation, rules.operation))
        differences |= VERSIONS_OTHER_OPERATION;
    if (differs(own.weakest, rules.weakest))
        differences |= VERSIONS_OTHER_WEAKEST;
    if (rules.end_ms != 0 && own.end_ms > rules.end_ms)
        differences |= VERSIONS_LATER_END;
    return differences;
}

struct description versions_rules_describe(const struct document *envelope, unsigned differences)
{
    const struct versions_rules own = versions_rules_of(envelope);
    struct description text = {};
    if ((differences & VERSIONS_OTHER_POLICY) != 0)
        description_add(&text, " and ", "policy %s", own.policy);
    if ((differences & VERSIONS_OTHER_OPERATION) != 0)
        description_add(&text, " and ", "the operation %s", own.operation);

    if ((differences & VERSIONS_OTHER_WEAKEST) != 0 && own.weakest[0] != '\0')
        description_add(&text, " and ", "the weakest template %s", own.weakest);
    else if (differences == VERSIONS_OTHER_WEAKEST)
        description_add(&text, " and ", "no template");

    if ((differences & VERSIONS_LATER_END) != 0 && own.end_ms < LIFETIME_ENDLESS)
        description_add(&text, " and ", "the end date %s", time_text(own.end_ms).text);
    else if ((differences & VERSIONS_LATER_END) != 0)
        description_add(&text, " and ", "no end date");
    return text;
}

int versions_rules_check_next(const struct document *current, struct versions_rules rules, struct err *err)
{
    const unsigned differences = versions_rules_compare(current, rules);
    if (differences == 0)
        return 0;

    const char *name = current->envelope.secret_name;
    return err_set(err, ERR_USAGE,
                   "nothing was published, because this gives '%s' other rules than version %" PRIu64 ", which has "
                   "%.200s. The earlier versions would stay open under their rules, which --earlier keep accepts. To "
                   "close them afterwards, an owner runs `enfilade secret withdraw %s --before VERSION` with the "
                   "number of the current version",
                   name, current->version, versions_rules_describe(current, differences).text, name);
}

/* The renewal replaces the current version, so only the earlier ones can outlast it. */
static int check_renewal(struct remote *r, const struct document *renewal, struct err *err)
{
    CLEANUP(remote_secret_done) struct remote_secret all = {};
    TRY(remote_secret_get(r, renewal->envelope.owner, renewal->envelope.id, &all, NULL, err));

    uint64_t seen = renewal->version;
    for (size_t i = 0; i < all.count; i++) {
        const struct document *d = all.envelopes[i];
        if (d->version < seen && !secret_state_is_closed(&all.state, secret_version_of(d)))
            TRY(versions_rules_check_next(d, (struct versions_rules){.end_ms = end_ms_of(renewal)}, err));
        seen = min_u64(seen, d->version); /* the latest renewal of a version comes first */
    }
    return 0;
}

/* Nobody asks for an earlier version of a secret without a name. */
static int check_note(struct remote *r, struct bytes note, struct err *err)
{
    struct document_claim claim;
    if (document_peek(note, &claim, NULL) != 0 || claim.type != DOCUMENT_ENVELOPE || claim.version == 1)
        return 0;

    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(document_parse_note(note, "an envelope", &d, err));
    if (d->envelope.secret_name[0] == '\0')
        return 0;

    CLEANUP(remote_secret_done) struct remote_secret held = {};
    TRY(remote_secret_get_latest(r, d->envelope.owner, d->envelope.id, &held, NULL, err));
    if (held.current == NULL || held.current->version > d->version)
        return 0;

    if (held.current->version < d->version)
        return versions_rules_check_next(held.current, versions_rules_of(d), err);
    return end_ms_of(d) < end_ms_of(held.current) ? check_renewal(r, d, err) : 0;
}

int versions_rules_check_notes(struct remote *r, const struct bytes *notes, size_t count, struct err *err)
{
    for (size_t i = 0; i < count; i++)
        TRY(check_note(r, notes[i], err));
    return 0;
}
