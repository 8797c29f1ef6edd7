/* survey_old_workloads: spreads a long list over several findings, so that every name is shown. */
#include "orchestrator/admin/commands/status/survey_old_workloads.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/remote/remote_old_workloads.h"
#include "proto/level.h"
#include "proto/refusal_cause.h"
#include <string.h>

#define OPENINGS_MAX 65536u
#define NEWEST_REFUSED (LEVEL_OLDEST_WORKLOAD - 1) /* the N of release 0.N */

#define WHY_REFUSED "because that release could take an older value for the current one"
#define CURE                                                                                                           \
    "Upgrade each, restart its running programs, and rebuild any initramfs or image that has its own copy of the "     \
    "client"
#define CAVEAT "This check can miss an initramfs, which has its own copy of the client"

struct opening {
    name_text workload, policy; /* the former is "" for workloads that are not enrolled */
    unsigned release;
};

/* ---- listing */

/* A workload that the policy no longer admits could never replace its last opening. */
static void add_opening(void *openings, const struct document *policy, const struct device *d, unsigned release)
{
    if (d != NULL && access_workloads_admission(&policy->policy, NULL, d) == ACCESS_REFUSED)
        return;

    struct opening o = {.release = release};
    WORDS_COPY(o.workload, d != NULL ? d->id : "");
    WORDS_COPY(o.policy, policy->name);
    buf_put(openings, BYTES_OF_VALUE(o));
}

void survey_old_workloads_take(const struct survey *s, struct old_workloads *old)
{
    const uint64_t time_ms = clock_system_monotonic_ms();
    if (old->listed_ms != 0 && old->error.code == 0 && time_ms < old->listed_ms + MINUTE_MS)
        return;

    survey_old_workloads_done(old);
    *old = (struct old_workloads){.listed_ms = time_ms};
    buf_init(&old->openings, OPENINGS_MAX * sizeof(struct opening));
    if (remote_old_workloads_each_of_old_release(s->remote, add_opening, &old->openings, &old->error) == 0 &&
        !buf_ok(&old->openings))
        (void)err_nomem(&old->error);
}

void survey_old_workloads_done(struct old_workloads *old)
{
    buf_done(&old->openings);
}

/* ---- findings */

struct name_list {
    struct survey *survey;
    void (*report)(struct survey *s, const char *names);
    struct description names;
};

static void flush_names(struct name_list *l)
{
    if (l->names.text[0] != '\0')
        l->report(l->survey, l->names.text);
    l->names.text[0] = '\0';
}

static void add_name(struct name_list *l, const char *name)
{
    if (strlen(l->names.text) + strlen(", ") + strlen(name) >= sizeof(l->names.text))
        flush_names(l);
    description_add(&l->names, ", ", "%s", name);
}

static void report_openings(struct survey *s, const char *names)
{
    findings_add(
        s, FINDING_WORKLOAD_RELEASE_OLD, NULL,
        "the last opening of these workloads under a policy used release 0.%u or earlier: %s. Nodes of this release "
        "refuse such a workload, " WHY_REFUSED ". " CURE
        ". Its next opening under that policy ends this warning. " CAVEAT,
        NEWEST_REFUSED, names);
}

static void find_openings(struct survey *s)
{
    const struct old_workloads *old = s->old_workloads;
    const struct opening *all = (const void *)old->openings.p;
    struct name_list l = {s, report_openings, {""}};
    for (size_t i = 0; i < old->openings.len / sizeof(*all); i++) {
        const struct description name =
            printed_text("%s (release 0.%u, policy %s%s)",
                         all[i].workload[0] != '\0' ? all[i].workload : "some that are not enrolled", all[i].release,
                         all[i].policy, all[i].workload[0] != '\0' ? "" : ", listed for at least a week");
        add_name(&l, name.text);
    }
    flush_names(&l);

    /* A host's own login never has the right to ask, and the other causes have findings of their own. */
    if (old->error.code != 0 && old->error.code != ERR_REFUSED && old->error.code != ERR_NOT_FOUND)
        findings_add(s, FINDING_REPORT_INCOMPLETE, NULL, "the releases of some workloads are unknown: %s",
                     old->error.text);
}

bool survey_old_workloads_is_refusal(const struct msg_refusal *r)
{
    return r->policy.len == 0 && r->is_unverified == 0 && bytes_start_with(r->cause, REFUSAL_CAUSE_OLDER);
}

static void report_refusals(struct survey *s, const char *names)
{
    findings_add(s, FINDING_WORKLOAD_RELEASE_OLD, NULL,
                 "the nodes have refused these workloads for running release 0.%u or earlier, " WHY_REFUSED
                 ": %s. " CURE ". This warning lasts for up to a day after the last refusal",
                 NEWEST_REFUSED, names);
}

static bool is_first_refusal(const struct survey *s, const struct msg_refusal *wanted)
{
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        for (size_t i = 0; n->health != NULL && i < n->health->health.refusals.count; i++) {
            const struct msg_refusal *r = &n->health->health.refusals.at[i];
            if (survey_old_workloads_is_refusal(r) && bytes_equal(r->workload, wanted->workload))
                return r == wanted;
        }
    return false;
}

static void add_refused(struct name_list *l, struct bytes workload)
{
    if (workload.len == 0) {
        add_name(l, "at least one that is not enrolled, or whose name only auditors and administrators see");
        return;
    }

    const struct shelf *shelf = l->survey->remote->shelf;
    struct device d;
    if (devices_by_id(shelf_last_inventory(shelf), workload, &d, NULL) == 0 &&
        revoked_check_device(shelf_last_status(shelf), workload, NULL) == 0)
        add_name(l, d.id);
}

static void find_refusals(struct survey *s)
{
    struct name_list l = {s, report_refusals, {""}};
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        for (size_t i = 0; n->health != NULL && i < n->health->health.refusals.count; i++) {
            const struct msg_refusal *r = &n->health->health.refusals.at[i];
            if (survey_old_workloads_is_refusal(r) && is_first_refusal(s, r))
                add_refused(&l, r->workload);
        }
    flush_names(&l);
}

void survey_old_workloads_find(struct survey *s)
{
    find_refusals(s);
    find_openings(s);
}

void survey_old_workloads_write(const struct survey *s, struct buf *out)
{
    const struct old_workloads *old = s->old_workloads;
    if (old->openings.len > 0)
        return;

    buf_printf(out, "Workloads whose last opening under a policy used release 0.%u or earlier: ", NEWEST_REFUSED);
    if (old->error.code == 0) {
        buf_str(out, "none at the nodes that answer. " CAVEAT ".\n");
        return;
    }

    buf_str(out, "unknown (");
    buf_printable(out, bytes_str(old->error.text));
    buf_str(out, ")\n");
}
