/* survey_findings: each function looks at one kind of fault. */
#include "orchestrator/admin/commands/status/survey_findings.h"
#include "common/admission/enrolled_keys.h"
#include "common/admission/holders.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/documents/devices.h"
#include "common/documents/former_nodes.h"
#include "common/documents/repair_record.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "common/evidence/boot_pcrs.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "orchestrator/admin/analysis/policy_leaves.h"
#include "orchestrator/admin/analysis/policy_prefix.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/status/exposure_report.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/commands/status/health_report.h"
#include "orchestrator/admin/commands/status/survey_access.h"
#include "orchestrator/admin/commands/status/survey_approvers.h"
#include "orchestrator/admin/commands/status/survey_backups.h"
#include "orchestrator/admin/commands/status/survey_builds.h"
#include "orchestrator/admin/commands/status/survey_changes.h"
#include "orchestrator/admin/commands/status/survey_clock.h"
#include "orchestrator/admin/commands/status/survey_copies.h"
#include "orchestrator/admin/commands/status/survey_dates.h"
#include "orchestrator/admin/commands/status/survey_expiries.h"
#include "orchestrator/admin/commands/status/survey_halts.h"
#include "orchestrator/admin/commands/status/survey_keys.h"
#include "orchestrator/admin/commands/status/survey_losses.h"
#include "orchestrator/admin/commands/status/survey_members.h"
#include "orchestrator/admin/commands/status/survey_prefixes.h"
#include "orchestrator/admin/commands/status/survey_signer.h"
#include "orchestrator/admin/commands/status/survey_teams.h"
#include "orchestrator/admin/commands/status/survey_tpm_check.h"
#include "orchestrator/admin/commands/status/survey_unadmitted.h"
#include "orchestrator/admin/commands/status/survey_unchecked.h"
#include "orchestrator/admin/commands/status/survey_workloads.h"
#include "orchestrator/admin/join/join_device.h"
#include "orchestrator/admin/publish/capacity.h"
#include "orchestrator/admin/remote/remote_rosters.h"
#include "orchestrator/admin/survey/survey_nodes.h"
#include "orchestrator/admin/survey/survey_payloads.h"
#include "orchestrator/admin/survey/survey_secrets.h"
#include "orchestrator/client/remote/remote_items.h"
#include "proto/counts_state.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define CAUSES_MAX 8u /* of closed secrets, each with a line of its own */
#define TEXT(b) (int)(b).len, (b).len > 0 ? (const char *)(b).p : ""

/* ---- nodes */

/* The nodes' faults are the cause if a secret is closed, and so they are listed as part of the outage. */
static enum survey_state state_of_cause(const struct survey *s, const struct survey_node *n)
{
    const bool is_outage =
        s->secret_count > 0 && survey_secrets_is_closed(&s->secrets[0]) && s->secrets[0].lost_count > 0;
    return is_outage && (n->entry->roles & NODE_HSM) != 0 ? SURVEY_OUTAGE : SURVEY_DEGRADED;
}

static bool lacks_only_mirrors(const struct survey *s, const struct survey_node *n)
{
    const bool works = n->status != NULL && bytes_is(n->status->status.token, "ok");
    return works && s->impact[n - s->nodes].have < n->mirrors_needed;
}

/* A node that refuses for a fault of its own has a finding already. */
static void find_cosigning_fault(struct survey *s, const struct survey_node *n)
{
    const bool is_explained = n->state > SURVEY_UNKNOWN && !(n->state == SURVEY_REFUSING && lacks_only_mirrors(s, n));
    if ((n->entry->roles & NODE_MIRROR) == 0 || is_explained)
        return;

    for (const struct survey_node *author = s->nodes; author < s->nodes + s->node_count; author++) {
        const struct bytes why =
            author != n && author->mirror_count > 0 ? survey_nodes_no_cosign(author, n) : BYTES_NONE;
        if (why.len > 0) {
            findings_add_with(
                s, (struct finding){.name = FINDING_NODE_NOT_COSIGNING, .state = state_of_cause(s, n), .node = n},
                "%s does not cosign the other nodes' logs: %.*s", n->entry->name, TEXT(why));
            return;
        }
    }
}

static void find_filling_store(struct survey *s, const struct survey_node *n)
{
    if (n->status == NULL)
        return;

    const struct description warning = health_report_store_warning(&n->status->status);
    if (warning.text[0] != '\0')
        findings_add(s, FINDING_NODE_STORE_FILLING, n, "%s %s", n->entry->name, warning.text);
}

static void find_counts_fault(struct survey *s, const struct survey_node *n)
{
    const uint64_t state = n->status != NULL ? health_report_counter(&n->status->status, "counts_fault") : COUNTS_OK;
    if (state == COUNTS_FULL)
        findings_add(s, FINDING_TOKEND_RECORD_FULL, n,
                     "the tokend of %s has no room to count further secrets by their ids; look for a break-in as "
                     "emergencies.md says, and enlarge its file `" COUNTS_FILE "`",
                     n->entry->name);
    else if (state != COUNTS_OK)
        findings_add(s, FINDING_TOKEND_RECORD_FAILING, n,
                     "the tokend of %s cannot count its releases; give it a place for its file `" COUNTS_FILE
                     "` as `journalctl -u enfilade-tokend` there says, and restart it",
                     n->entry->name);
}

/* Continues the reason for which a node does not serve. A replacement comes first, because it keeps the redundancy. */
static struct description remedy_for(const struct survey *s, const struct survey_node *n)
{
    struct description remedy = {""};
    const struct roster_node *e = n->entry;
    const bool signs = survey_signer_has_key(s, n);
    if (n->state == SURVEY_REVOKED)
        description_add(&remedy, "",
                        ". To replace it, run `%s` on a new host. The administrators then run `enfilade add --replace "
                        "%s=NEW --nodes NEW=%s%s`. If there is no new host, they run `enfilade remove node/%s`, which "
                        "may leave secrets without a spare node",
                        survey_signer_join_command(e, "ADDRESS", signs).text, e->name, e->operator_,
                        signs ? " --signers NEW" : "", e->name);
    else if (n->state == SURVEY_REFUSING && n->status != NULL && bytes_is(n->status->status.token, "absent"))
        description_add(&remedy, "", ". To start its tokend, run `enfilade node start` there");
    return remedy;
}

static void find_state_fault(struct survey *s, const struct survey_node *n)
{
    static const struct {
        enum finding_name name;
        const char *verb;
    } faults[] = {
        [SURVEY_UNCONFIRMED] = {FINDING_NODE_UNCONFIRMED, "refuses some workloads"},
        [SURVEY_UNKNOWN] = {FINDING_NODE_UNKNOWN, "answers, but did not report its state"},
        [SURVEY_REFUSING] = {FINDING_NODE_REFUSING, "refuses every workload"},
        [SURVEY_UNREACHABLE] = {FINDING_NODE_UNREACHABLE, "is unreachable"},
        [SURVEY_REVOKED] = {FINDING_NODE_REVOKED, "is revoked"},
        [SURVEY_EXCLUDED] = {FINDING_NODE_EXCLUDED, "is excluded"},
    };
    if (n->state == SURVEY_SERVING)
        return;

    if (n->state == SURVEY_UNREACHABLE && n->is_too_old) {
        findings_add_with(s,
                          (struct finding){.name = FINDING_NODE_RELEASE_OLD, .state = state_of_cause(s, n), .node = n},
                          "%s is refused: %s", n->entry->name, n->why);
        return;
    }

    struct finding f = {.name = faults[n->state].name, .node = n};
    if (n->state == SURVEY_UNREACHABLE || (n->state == SURVEY_REFUSING && !lacks_only_mirrors(s, n)))
        f.state = state_of_cause(s, n);

    const bool only_stores = n->state == SURVEY_REFUSING && (n->entry->roles & NODE_HSM) == 0;
    const char *verb = only_stores || n->is_awaited ? "is not ready" : faults[n->state].verb;
    findings_add_with(s, f, "%s %s: %s%s", n->entry->name, verb, n->why, remedy_for(s, n).text);
}

static void find_node_faults(struct survey *s, const struct survey_node *n)
{
    const char *name = n->entry->name;
    find_state_fault(s, n);
    find_cosigning_fault(s, n);
    if (n->documents >= SURVEY_BEHIND)
        findings_add(s,
                     n->documents == SURVEY_BEHIND ? FINDING_NODE_DOCUMENTS_BEHIND : FINDING_NODE_DOCUMENTS_DIFFERENT,
                     n, "%s %s: it has %s", name,
                     n->documents == SURVEY_BEHIND ? "lags behind" : "disagrees with the other nodes", n->difference);
    survey_clock_find(s, n);
    find_filling_store(s, n);
    find_counts_fault(s, n);

    const struct msg_health *h = n->health != NULL ? &n->health->health : NULL;
    if (h != NULL && h->left_out.count > 0)
        findings_add(s, FINDING_NODE_DOCUMENTS_SKIPPED, n, "%s skipped %" PRIu64 " document%s, such as %.*s", name,
                     h->left_out_count, h->left_out_count == 1 ? "" : "s", TEXT(h->left_out.at[0].text));
    if (h != NULL && h->set_aside.count > 0)
        findings_add(s, FINDING_SECRET_VERSIONS_SET_ASIDE, n,
                     "%s set aside what a former member of a team signed for %" PRIu64
                     " secret%s, such as %.*s. A holder runs `enfilade secret history NAME`",
                     name, h->set_aside_count, h->set_aside_count == 1 ? "" : "s", TEXT(h->set_aside.at[0].text));
}

/* In a large network, a node never connects to most of the nodes that are not its mirrors. */
static bool lacks_link(const struct survey_node *n, const struct survey_node *other)
{
    const struct bytes link = survey_nodes_link(n, other);
    for (size_t i = 0; i < n->unconnected_count; i++)
        if (n->unconnected[i] == other && bytes_is(link, "unseen"))
            return true;
    return bytes_is(link, "lost");
}

/* A broken connection is worth a line only between two nodes that are otherwise in order. */
static void find_link_faults(struct survey *s, const struct survey_node *n)
{
    struct description missing = {""};
    bool has_reported_copy = false;
    for (const struct survey_node *other = s->nodes; other < s->nodes + s->node_count; other++) {
        struct bytes link = survey_nodes_link(n, other);
        const bool is_unusable = bytes_is(link, "frozen") || bytes_is(link, "damaged");
        if (is_unusable && other->state != SURVEY_REVOKED && !has_reported_copy) {
            findings_add(s, bytes_is(link, "frozen") ? FINDING_LOG_COPY_FROZEN : FINDING_LOG_COPY_DAMAGED, n,
                         "the copy of the log of %s at %s is %.*s; run `enfilade audit status`", other->entry->name,
                         n->entry->name, TEXT(link));
            has_reported_copy = true;
        }
        if (n->state == SURVEY_SERVING && other->state == SURVEY_SERVING && lacks_link(n, other))
            description_add(&missing, ", ", "%s (%s)", other->entry->name, other->entry->gossip);
    }

    if (missing.text[0] != '\0')
        findings_add(
            s, FINDING_NODE_LINK_MISSING, n,
            "%s has no connection to %s; check that the firewalls and routes between them let it reach that port",
            n->entry->name, missing.text);
}

/* A firewall that admits only workloads leaves a node answering, but without mirrors or new documents. */
static void find_blocked_port(struct survey *s, const struct survey_node *n)
{
    if (n->state != SURVEY_UNCONFIRMED && n->state != SURVEY_REFUSING)
        return;

    for (const struct survey_node *other = s->nodes; other < s->nodes + s->node_count; other++) {
        const struct bytes link = survey_nodes_link(n, other);
        if (other->audit != NULL && other->state < SURVEY_UNREACHABLE &&
            (bytes_is(link, "lost") || bytes_is(link, "unseen"))) {
            findings_add(s, FINDING_NODE_LINK_MISSING, n,
                         "%s and %s both answer, but are not connected; check that the firewalls let nodes reach each "
                         "other's port for nodes, such as %s",
                         n->entry->name, other->entry->name, n->entry->gossip);
            return;
        }
    }
}

static void add_exposures(struct survey *s, enum finding_name name, const struct exposure_report *report,
                          void (*print)(const struct exposure_report *x, FILE *out))
{
    char *text = NULL, *rest = NULL;
    size_t len = 0;
    FILE *out = open_memstream(&text, &len);
    if (out == NULL)
        return;

    print(report, out);
    if (fclose(out) == 0)
        for (const char *line = strtok_r(text, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest))
            findings_add_with(s, (struct finding){.name = name, .state = SURVEY_WARNING}, "%s", line);
    free(text);
}

static void find_exposures(struct survey *s)
{
    struct exposure_report report = {.count = 0};
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        exposure_report_add(&report, n->entry->name, n->exposures);

    add_exposures(s, FINDING_SECRET_EXPOSED, &report, exposure_report_print_envelopes);
    add_exposures(s, FINDING_TOKEN_KEY_UNPROTECTED, &report, exposure_report_print_keys);
    add_exposures(s, FINDING_REPORT_INCOMPLETE, &report, exposure_report_print_gaps);
}

/* ---- secrets */

/* The closed secrets come first in the list. */
static void find_closed_secrets(struct survey *s, size_t closed)
{
    bool *is_counted = alloc_in(&s->memory, closed + 1, sizeof(*is_counted));
    size_t line_count = 0, left = closed;
    for (size_t i = 0; i < closed && line_count < CAUSES_MAX; i++) {
        if (is_counted[i])
            continue;

        size_t count = 0;
        for (size_t k = i; k < closed; k++)
            if (str_equal(s->secrets[k].why, s->secrets[i].why)) {
                is_counted[k] = true;
                count++;
            }

        findings_add(s, FINDING_SECRET_CLOSED, NULL, "%s; %zu secret%s cannot be opened", s->secrets[i].why, count,
                     count == 1 ? "" : "s");
        line_count++;
        left -= count;
    }

    if (left > 0)
        findings_add(s, FINDING_SECRET_CLOSED, NULL, "%zu more cannot be opened for other reasons", left);
}

/* Returns "" unless a secret will stay weak when all nodes serve again. Nodes that are down or revoked have their own
 * findings. */
static struct description remedy_for_weak(const struct survey *s, bool has_margin)
{
    if (s->hsm_count == 1 && !has_margin)
        return (struct description){", because the network has only one HSM node (manual: Add a node)"};

    struct description remedy = {""};
    for (size_t i = 0; i < s->secret_count; i++) {
        const struct survey_secret *secret = &s->secrets[i];
        if (secret->margin < 0 || (secret->margin > 0) != has_margin || secret->has_spares_but_for_key)
            continue;

        for (size_t k = 0; k < secret->sharing->stage_count; k++) {
            const struct envelope_stage *stage = &secret->sharing->stages[k];
            for (size_t m = 0; m < stage->count; m++)
                if (survey_nodes_find(s, stage->members[m].node) == NULL)
                    return (struct description){"; to replace the members that have left, run `enfilade repair`. If it "
                                                "finds no successor, add a node first (manual: Add a node). If the "
                                                "policy allows no repair, an owner puts the secret again"};
            if (stage->count != stage->need || remedy.text[0] != '\0' ||
                secret->envelope->envelope.secret_name[0] == '\0')
                continue;

            if (secret->policy != NULL && policy_prefix_of(secret->policy).is_old)
                description_add(&remedy, "",
                                "; %s is still under an old policy. An owner changes the value at its source, and runs "
                                "`enfilade secret put %s`",
                                secret->name, secret->name);
            else
                description_add(&remedy, "",
                                "; %s was stored without a spare member. Once its policy accepts more nodes than it "
                                "did then, an owner stores the same value again with `enfilade secret put %s`",
                                secret->name, secret->name);
        }
    }
    return remedy;
}

static void find_secret_faults(struct survey *s)
{
    size_t closed = 0, keys = 0, fragile = 0, incomplete = 0, unverified = 0;
    for (const struct survey_secret *secret = s->secrets; secret != NULL && secret < s->secrets + s->secret_count;
         secret++) {
        if (secret->has_expired) /* it is reported with the expiries */
            continue;

        const bool is_key = survey_secrets_is_single_key(secret);
        closed += secret->margin < 0;
        keys += is_key;
        fragile += secret->margin == 0 && !is_key;
        incomplete += (secret->margin > 0 || is_key) && secret->lost_count > 0;
        unverified += holders_have_unverified(&secret->envelope->envelope);
        if (secret->has_two_values)
            findings_add_with(s, (struct finding){.name = FINDING_SECRET_CONFLICTING, .subject = secret->name},
                              "the nodes hold two different values as version %" PRIu64
                              " of %s; its owner must store the right one again",
                              secret->envelope->version, secret->name);
    }

    find_closed_secrets(s, closed);
    if (fragile > 0)
        findings_add(s, FINDING_SECRET_NO_SPARE, NULL, "%zu secret%s no further node failure%s", fragile,
                     fragile == 1 ? " tolerates" : "s tolerate", remedy_for_weak(s, false).text);
    if (keys > 0)
        findings_add(s, FINDING_TOKEN_KEY_SINGLE_NODE, NULL,
                     "%zu token key%s in a single node's HSM, and %s only while that node serves", keys,
                     keys == 1 ? " is" : "s are each", keys == 1 ? "works" : "work");
    if (incomplete > 0)
        findings_add(s, FINDING_SECRET_MEMBER_LOST, NULL, "%zu secret%s lost a member%s", incomplete,
                     incomplete == 1 ? " has" : "s have", remedy_for_weak(s, true).text);
    if (unverified > 0)
        findings_add(s, FINDING_SECRET_SHARE_UNVERIFIED, NULL,
                     "%zu secret%s a rebuilt share that no walk has verified yet", unverified,
                     unverified == 1 ? " has" : "s have");

    if (s->secrets_error.code != 0 && s->sync_error.code == 0)
        findings_add_with(s, (struct finding){.name = FINDING_REPORT_INCOMPLETE, .state = SURVEY_DEGRADED},
                          "the list of secrets is incomplete: %s", s->secrets_error.text);
}

/* ---- repairs */

static bool covers_secret(const struct survey *s, const struct remote_consent *c, const struct survey_secret *secret,
                          struct past_nodes *past)
{
    const struct chain_world w = {secret->policy, secret->envelope, s->roster, s->status};
    const struct envelope *e = &secret->envelope->envelope;
    if (secret->policy == NULL || secret->first_alike != secret)
        return false;

    for (size_t stage = 0; stage < e->stage_count; stage++)
        for (size_t i = 0; i < e->stages[stage].count; i++)
            if (remote_consents_covers(c, &w, stage, &e->stages[stage].members[i], past))
                return true;
    return false;
}

/* A consent outlasts its repair, so it is shown only while it covers a secret. */
static void find_waiting_repairs(struct survey *s)
{
    CLEANUP(remote_rosters_done) struct remote_rosters rosters = {.first = NULL};
    for (size_t i = 0; i < s->consents.count; i++) {
        const struct remote_consent *c = &s->consents.at[i];
        bool is_shown = false;
        for (size_t k = 0; k < s->secret_count && !is_shown; k++)
            is_shown = covers_secret(s, c, &s->secrets[k], remote_rosters_past(&rosters, s->remote));

        if (is_shown)
            findings_add(s, FINDING_REPAIR_WAITING, NULL,
                         "the operator of %s has consented to give shares of %s to %s, at %s. If that repair is "
                         "intended, `enfilade repair` continues it, and with --dry-run shows what is left. Otherwise "
                         "run `enfilade node consent --withdraw %s` on the host of %s",
                         c->node, c->pair.replaced, c->pair.successor, time_text(c->given_ms).text, c->pair.replaced,
                         c->node);
    }
}

static void find_payload_faults(struct survey *s)
{
    const struct survey_payloads_summary sum = survey_payloads_summarize(s);
    if (sum.lost_count > 0)
        findings_add(s, FINDING_LARGE_VALUE_UNAVAILABLE, NULL,
                     "%zu large value%s no copy on a reachable node; start any nodes that are down, or run `enfilade "
                     "node import DIR` on a node's host, where DIR has a backup of the data",
                     sum.lost_count, sum.lost_count == 1 ? " has" : "s have");
    if (sum.incomplete_count > 0)
        findings_add(s, FINDING_LARGE_VALUE_COPY_LOST, NULL,
                     "%zu large value%s lost a copy; the nodes that should have one fetch it when they run",
                     sum.incomplete_count, sum.incomplete_count == 1 ? " has" : "s have");
}

/* ---- documents */

/* Every later status must name at least that version, even one of a new status key. */
static void find_unknown_versions(struct survey *s)
{
    for (size_t i = 0; s->status != NULL && i < s->status->status.document_count; i++) {
        const struct status_entry *e = &s->status->status.documents[i];
        const struct document *d = shelf_find(s->remote->shelf, e->type, bytes_str(e->name));
        if (d == NULL || d->version >= e->version)
            continue;

        findings_add(s, FINDING_STATUS_VERSION_UNKNOWN, NULL,
                     "the status names version %" PRIu64 " of the %s%s%s, which the nodes do not have. Either it is "
                     "still being published, or a stolen status key has made it up. In that case, replace the key. Its "
                     "new holder then runs `enfilade document status --lift-halts --lift-revocations --key KEY --out "
                     "FILE`, and the administrators sign that file (manual: The status key is stolen)",
                     e->version, document_type_name(e->type), e->name[0] != '\0' ? " " : "", e->name);
        return;
    }
}

/* These stop all nodes at once, so they come before the nodes' own findings. */
static void find_common_causes(struct survey *s)
{
    if (s->sync_error.code != 0)
        return;

    survey_signer_find_absence(s);

    char loss[SURVEY_TEXT_MAX];
    if (survey_signer_describe_loss(s, loss))
        findings_add(s, FINDING_SIGNER_EXCLUDED, NULL, "%s", loss);

    struct err why = {0};
    if (shelf_fresh(s->remote->shelf, s->now_ms, &why) != 0)
        findings_add(s, FINDING_NETWORK_DOCUMENTS_INVALID, NULL, "nothing is released: %s", why.text);
    find_unknown_versions(s);
    survey_halts_find(s);
}

static void find_document_faults(struct survey *s)
{
    size_t serving = 0;
    for (size_t i = 0; i < s->node_count; i++)
        serving += (s->nodes[i].entry->roles & NODE_HSM) != 0 && s->impact[i].serves;
    if (s->hsm_count > 0 && serving == 0)
        findings_add(s, FINDING_NETWORK_NOT_SERVING, NULL, "no HSM node serves workloads");

    if (s->sync_error.code != 0)
        findings_add(s, FINDING_NETWORK_NO_MAJORITY, NULL,
                     "nothing can be published, and this report may be out of date: %s", s->sync_error.text);
    if (s->remote->status_count > 1)
        findings_add(s, FINDING_STATUS_DIVERGED, NULL,
                     "the nodes hold %zu statuses that have diverged; the next status merges them",
                     s->remote->status_count);
}

static const char *command_line_gap_of(const struct policy *p)
{
    const struct factor *leaves[POLICY_LEAVES_MAX];
    const size_t count = policy_leaves(p, leaves);

    const char *gap = NULL;
    for (size_t i = 0; i < count && gap == NULL; i++)
        gap = evidence_of(leaves[i]) != NULL ? boot_pcrs_command_line_gap(leaves[i]->terms) : NULL;
    return gap;
}

static void find_policy_gaps(struct survey *s)
{
    for (size_t i = 0; s->status != NULL && i < s->status->status.document_count; i++) {
        const struct status_entry *e = &s->status->status.documents[i];
        const struct document *d = shelf_policy_in_force(s->remote->shelf, bytes_str(e->name));
        const char *gap = e->type == DOCUMENT_POLICY && d != NULL ? command_line_gap_of(&d->policy) : NULL;
        if (gap != NULL)
            findings_add_with(
                s, (struct finding){.name = FINDING_POLICY_COMMAND_LINE_UNCHECKED, .policy = e->name, .cause = gap},
                "policy %s: %s", e->name, gap);
    }
}

struct certificate_search {
    struct survey *survey;
    struct remote_items requests;
};

static int check_certificate(void *arg, const struct device *d)
{
    struct certificate_search *c = arg;
    if (join_device_lacks_certificate(&c->requests, d) &&
        revoked_check_device(c->survey->status, bytes_str(d->id), NULL) == 0)
        findings_add_with(c->survey, (struct finding){.name = FINDING_WORKLOAD_CERTIFICATE_MISSING, .subject = d->id},
                          JOIN_DEVICE_UNCERTIFIED_FORMAT, d->id, d->id);
    return 0;
}

/* Other findings report nodes that do not answer. */
static void find_missing_certificates(struct survey *s)
{
    struct certificate_search c = {.survey = s};
    const struct document *inventory = shelf_inventory(s->remote->shelf);
    if (s->changes_error.code != 0 || s->status == NULL || inventory == NULL ||
        enrolled_keys_are_admitted(s->remote->shelf))
        return;

    if (remote_items_list(s->remote, "request/", false, &c.requests, &(struct err){0}) == 0 && c.requests.count > 0)
        (void)!devices_each(inventory, check_certificate, &c, NULL);
    remote_items_done(&c.requests);
}

static void find_many_requests(struct survey *s)
{
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        if (n->status != NULL &&
            capacity_is_low(health_report_counter(&n->status->status, "join_requests_percent"), 100))
            findings_add(s, FINDING_JOIN_LIMIT_NEAR, n,
                         "%s has a nearly full table of requests to join, so new requests evict those of the addresses "
                         "that have the most. Unless thousands of machines are joining, block those addresses, one of "
                         "which its journal names",
                         n->entry->name);
}

/* ---- counts that only grow */

static void add_warning(void *survey, const char *text)
{
    findings_add(survey, FINDING_NETWORK_LIMIT_NEAR, NULL, "%s", text);
}

/* A record stops counting when the roster drops the former node that signed it. */
static bool has_worn_repairs(const struct survey *s, const struct document *envelope)
{
    const size_t count = envelope->envelope.repairs.count;
    const size_t bytes = (envelope->note.len - envelope->text.len) / 4 * 3; /* they are in base64 */
    return count > 0 && (capacity_is_low(count, REPAIR_RECORDS_MAX) || capacity_is_low(bytes, REPAIR_BYTES_MAX) ||
                         capacity_is_low(s->roster->roster.former_count, FORMER_NODES_MAX));
}

static void find_low_capacity(struct survey *s)
{
    uint64_t names_percent = 0;
    size_t worn = 0;
    capacity_each_warning(s->remote->shelf, add_warning, s);

    for (size_t i = 0; i < s->secret_count; i++)
        worn += has_worn_repairs(s, s->secrets[i].envelope);
    if (worn > 0)
        findings_add(
            s, FINDING_REPAIR_LIMIT_NEAR, NULL,
            "the repair records of %zu secrets are approaching a limit: their owners should put them again, or run "
            "`enfilade reseal --owner-key KEY --out DIR --all --publish` on a workload that may open them",
            worn);

    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        if (n->status != NULL)
            names_percent = max_u64(names_percent, health_report_counter(&n->status->status, "owner_names_percent"));
    /* An owner may only ever use a limited number of names. */
    if (capacity_is_low(names_percent, 100))
        findings_add(s, FINDING_OWNER_LIMIT_NEAR, NULL,
                     "an owner has used %" PRIu64 " %% of the secret names that one key may ever use: "
                     "reuse names, or give new secrets a prefix with another owner key",
                     names_percent);
}

void survey_findings_take(struct survey *s)
{
    s->findings = alloc_in(&s->memory, SURVEY_FINDINGS_MAX, sizeof(*s->findings));

    find_common_causes(s);
    for (size_t i = 0; i < s->node_count; i++)
        find_node_faults(s, &s->nodes[i]);
    survey_workloads_find(s);
    survey_unadmitted_find(s);
    survey_unchecked_find(s);
    survey_prefixes_find(s);
    survey_keys_find(s);
    survey_tpm_check_find(s);
    find_secret_faults(s);
    find_payload_faults(s);
    find_document_faults(s);
    survey_expiries_find(s);
    survey_clock_find_documents(s);
    survey_dates_find(s);
    for (size_t i = 0; i < s->node_count; i++) {
        find_link_faults(s, &s->nodes[i]);
        find_blocked_port(s, &s->nodes[i]);
    }
    find_policy_gaps(s);
    survey_builds_find(s);
    survey_members_find(s);
    survey_signer_find(s);
    find_missing_certificates(s);
    find_many_requests(s);
    survey_changes_find(s);
    find_low_capacity(s);
    survey_backups_find(s);
    survey_copies_find(s);
    find_waiting_repairs(s);
    find_exposures(s);
    survey_access_find(s);
    survey_teams_find(s);
    survey_approvers_find(s);
    survey_losses_find(s);

    findings_share_lines(s);
}
