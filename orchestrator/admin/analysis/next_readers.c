/* next_readers: lists the readers of one version, without those that another version admits. */
#include "orchestrator/admin/analysis/next_readers.h"
#include "common/admission/readers.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "orchestrator/admin/analysis/access_subjects.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/remote/remote_secret.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/warnings.h"
#include <ctype.h>

struct listing {
    const struct admission_question *question;
    const struct admission_question *except; /* NULL, or leaves out those whom this admits */
    struct access_names workloads, without_token;
    struct description others;
};

static struct admission_question question_of(const struct shelf *s, const struct envelope *e)
{
    const struct document *policy = shelf_policy_in_force(s, bytes_str(e->policy_name));
    return (struct admission_question){policy != NULL ? &policy->policy : NULL, e, .root = shelf_root(s),
                                       .status = shelf_last_status(s)};
}

static void add_reader(void *listing, const struct requester *who, enum admitted)
{
    struct listing *l = listing;
    if (l->except != NULL && who->device != NULL && admission_needs_token(l->except, who->device) &&
        !admission_needs_token(l->question, who->device))
        access_names_add(&l->without_token, who->device->id);

    const bool is_no_reader = who->device == NULL && who->kind == REQUESTER_ENROLLED;
    if (is_no_reader || (l->except != NULL && admission_of(l->except, who, NULL) != ADMITTED_NO))
        return;

    if (who->device != NULL) {
        access_names_add(&l->workloads, who->device->id);
        return;
    }

    struct description name = access_subjects_describe(who);
    name.text[0] = (char)tolower((unsigned char)name.text[0]);
    description_add(&l->others, " and ", "%s", name.text);
}

/* Returns "" if there is nobody. */
static struct description list_readers(const struct shelf *s, const struct admission_question *q,
                                       const struct admission_question *except)
{
    struct listing l = {.question = q, .except = except};
    const bool is_complete = readers_each_workload(q, shelf_inventory(s), add_reader, &l);
    readers_each_other(q, add_reader, &l);
    if (!is_complete)
        description_add(&l.others, " and ", "workloads in a part of the inventory that this machine lacks");

    struct description text = access_names_describe(&l.workloads);
    if (l.without_token.count > 0)
        description_add(&text, " and ", "%s without a token", access_names_describe(&l.without_token).text);
    if (l.others.text[0] != '\0')
        description_add(&text, " and ", "%s", l.others.text);
    return text;
}

struct description next_readers_describe(const struct shelf *s, const struct envelope *next)
{
    const struct admission_question q = question_of(s, next);
    if (q.policy == NULL)
        return printed_text("nobody");

    const struct description readers = list_readers(s, &q, NULL);
    return readers.text[0] != '\0' ? readers : printed_text("no workload that is enrolled now");
}

/* That is so for the usual new value, which then needs no search of the inventory. A pin can only narrow a policy. */
static bool has_same_readers(const struct envelope *current, const struct envelope *next)
{
    bool is_same = str_equal(current->policy_name, next->policy_name);
    for (size_t i = 0; is_same && i < current->sharing_count; i++)
        is_same = envelope_sharing(next, current->sharings[i].template) != NULL;
    for (size_t i = 0; is_same && i < next->stage_count; i++)
        is_same = next->stages[i].pin.count == 0;
    return is_same;
}

static struct description describe_rest(const struct shelf *s, const struct admission_question *next)
{
    CLEANUP(readers_search_done) struct readers_search search = {.inventory = shelf_inventory(s)};
    struct err why = {};
    if (readers_check(next, &search, &why) == 0)
        return (struct description){};
    return printed_text(". No workload could open that version, because %s", why.text);
}

int next_readers_check(const struct shelf *s, const struct document *current, const struct envelope *next,
                       bool allows_outage, struct err *err)
{
    if (current == NULL || has_same_readers(&current->envelope, next) || mutant("PUT_TAKES_READERS"))
        return 0;

    const struct admission_question was = question_of(s, &current->envelope), is = question_of(s, next);
    if (was.policy == NULL || is.policy == NULL || current->expires_ms <= now_ms() ||
        prefix_policies_is_halted(was.status, was.policy->name))
        return 0;

    const struct description lost = list_readers(s, &was, &is);
    if (lost.text[0] == '\0')
        return 0;

    const struct description rules =
        printed_text("policy %s%s%s", next->policy_name, next->sharings[0].template[0] != '\0' ? " from template " : "",
                     next->sharings[0].template);
    if (allows_outage) {
        warnings_add("%.300s cannot open '%s' under %s", lost.text, next->secret_name, rules.text);
        return 0;
    }
    return err_set(err, ERR_POLICY,
                   "'%s' stays as it is, because %.300s could no longer open it under %s%s. If that is intended, add "
                   "--allow-outage",
                   next->secret_name, lost.text, rules.text, describe_rest(s, &is).text);
}

static int check_note(struct remote *r, struct bytes note, bool allows_outage, struct err *err)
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
    if (held.current == NULL || held.current->version >= d->version ||
        held.current->envelope.origin > d->envelope.origin)
        return 0;
    return next_readers_check(r->shelf, held.current, &d->envelope, allows_outage, err);
}

int next_readers_check_notes(struct remote *r, const struct bytes *notes, size_t count, bool allows_outage,
                             struct err *err)
{
    for (size_t i = 0; i < count; i++)
        TRY(check_note(r, notes[i], allows_outage, err));
    return 0;
}
