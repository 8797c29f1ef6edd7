/* audit_report_names: checks that the names in a filter exist, because the empty report for a mistyped one would say
 * that nothing has happened.
 *
 * The documents know most names. Only the logs know a guest's subject, a fleet's machine and a secret that was deleted,
 * and the report has read only its own period. So a name that no document knows is looked for in longer periods. */
#include "common/admission/readers.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "common/evidence/machine_name.h"
#include "orchestrator/admin/commands/audit/audit_report.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/admin/versions/versions_lists.h"
#include <string.h>

#define GROWTH 8u /* of the period from one search to the next, so that all together cost little more than the last */

int report_check_node(const struct walk_history *c, struct err *err)
{
    const char *pattern = c->filter.node;
    const struct rosters *rosters = &c->history.rosters;
    bool is_known = pattern == NULL;
    for (size_t i = 0; i < c->coverage.count; i++)
        is_known |= walk_history_matches(pattern, c->coverage.logs[i].name);
    for (size_t i = 0; i < rosters->count; i++)
        for (size_t k = 0; k < rosters->at[i]->roster.count; k++)
            is_known |= walk_history_matches(pattern, rosters->at[i]->roster.nodes[k].name);

    if (!is_known)
        return err_set(err, ERR_USAGE, "--node: no roster has had a node '%s'; `enfilade audit status` lists the nodes",
                       pattern);
    return 0;
}

/* ---- the documents */

struct search {
    const char *name;
    bool is_found;
};

/* Returns 1 for the wanted workload, which ends the iteration. */
static int match_workload(void *search, const struct device *d)
{
    struct device named = *d;
    device_recall_name(&named);
    return str_equal(named.id, ((const struct search *)search)->name);
}

/* A removed workload stays revoked, or keeps its name as a dropped key. The revocation of a machine does not count,
 * because it may have the same mistyped name. */
static bool has_workload(struct walk_history *c, const char *name)
{
    const struct history *h = &c->history;
    for (size_t i = 0; i < h->inventory_count; i++)
        if (devices_each_changed(h->inventories[i], NULL, match_workload, &(struct search){.name = name}, NULL) == 1)
            return true;
    return !machine_name_is_valid(name) && revoked_check_device(h->status, bytes_str(name), NULL) == ERR_REVOKED;
}

static bool has_signer(struct walk_history *c, const char *name)
{
    for (size_t i = 0; i < c->keys.count; i++)
        if (walk_history_matches_signer(name, c->keys.at[i].key.name))
            return true;
    return false;
}

static void search_operation(void *search, struct document *d)
{
    struct search *s = search;
    for (size_t i = 0; d->type == DOCUMENT_POLICY && i < d->policy.operation_count; i++)
        s->is_found |= str_equal(d->policy.operations[i], s->name);
}

static void match_subject(void *search, const struct requester *who, enum admitted)
{
    struct search *s = search;
    s->is_found |= who->subject != NULL && str_equal(who->subject, s->name);
}

static void search_subject(void *search, struct document *d)
{
    if (d->type == DOCUMENT_POLICY)
        readers_each_other(&(struct admission_question){.policy = &d->policy}, match_subject, search);
}

static bool is_in_policy(struct walk_history *c, const char *name, void (*search)(void *arg, struct document *d))
{
    const struct document *status = c->history.status;
    for (size_t i = 0; status != NULL && i < status->status.document_count; i++)
        if (status->status.documents[i].type == DOCUMENT_POLICY)
            history_fetch_policy(&c->history, status->status.documents[i].name, BYTES_NONE);

    struct search s = {.name = name};
    history_each_document(&c->history, search, &s);
    return s.is_found;
}

static bool has_operation(struct walk_history *c, const char *name)
{
    return is_in_policy(c, name, search_operation);
}

/* A policy may name a subject that has not opened anything yet. */
static bool has_subject(struct walk_history *c, const char *name)
{
    return is_in_policy(c, name, search_subject);
}

static bool is_named(const char *network, const char *name, const uint8_t *owner, const uint8_t *id)
{
    uint8_t expected[ENVELOPE_ID_LEN];
    secret_name_id(network, owner, name, expected);
    return memcmp(id, expected, sizeof(expected)) == 0;
}

/* The nodes also list the record of a secret whose versions they have deleted. */
static bool is_stored(const struct walk_history *c, const char *name, bool is_prefix)
{
    CLEANUP(remote_envelopes_done) struct remote_envelopes list = {};
    if (c->shelf->remote != NULL)
        (void)!versions_lists_claims(&(struct versions_query){c->shelf->remote, .prefix = name}, &list,
                                     &(struct err){});

    for (size_t i = 0; i < list.count; i++)
        if (is_prefix || is_named(c->shelf->config->network, name, list.at[i].owner, list.at[i].id))
            return true;
    return false;
}

static void search_name(void *search, struct document *d)
{
    struct search *s = search;
    s->is_found |= d->type == DOCUMENT_ENVELOPE && str_equal(d->envelope.secret_name, s->name);
}

static bool has_secret(struct walk_history *c, const char *name)
{
    struct search s = {.name = name};
    history_each_document(&c->history, search_name, &s);
    return s.is_found || is_stored(c, name, false);
}

static void search_prefix(void *search, struct document *d)
{
    struct search *s = search;
    s->is_found |= d->type == DOCUMENT_ENVELOPE && str_starts_with(d->envelope.secret_name, s->name);
    for (size_t i = 0; d->type == DOCUMENT_ROOT && i < d->root.owner_count; i++)
        s->is_found |= str_starts_with(d->root.owners[i].prefix, s->name);
}

static bool has_prefix(struct walk_history *c, const char *prefix)
{
    struct search s = {.name = prefix};
    history_each_document(&c->history, search_prefix, &s);
    return s.is_found || is_stored(c, prefix, true);
}

/* ---- the logs */

static int read_with_filter(const struct walk_history *c, struct walk_history *other, struct err *err)
{
    coverage_init(&other->coverage, &other->history, c->coverage.without);
    other->coverage.since_ms = other->filter.since_ms;
    walk_history_changes_begin(other);
    return walk_history_read(other, err);
}

struct search_result {
    bool is_found;
    bool has_skipped; /* the logs have earlier entries */
};

/* The second reading borrows the report's history, and may add policies to it. */
static int search_period(struct walk_history *c, struct walk_history_filter filter, struct search_result *ret,
                         struct err *err)
{
    CLEANUP(walk_history_done)
    struct walk_history other = {.history = c->history, .shelf = c->shelf, .filter = filter, .most = 1};
    const int rc = read_with_filter(c, &other, err);
    c->history = other.history;
    other.history = (struct history){};
    TRY(rc);

    *ret = (struct search_result){other.walk_record_count + other.changes.count > 0, other.has_skipped};
    return 0;
}

static int search_logs(struct walk_history *c, struct walk_history_filter filter, bool *ret_is_found, struct err *err)
{
    uint64_t span_ms = max_u64(c->read_ms - min_u64(c->filter.since_ms, c->read_ms), HOUR_MS);
    struct search_result o = {.has_skipped = c->has_skipped};
    filter.until_ms = UINT64_MAX;
    filter.outcome = OUTCOME_COUNT;
    do {
        span_ms = o.has_skipped ? min_u64(span_ms * GROWTH, c->read_ms) : c->read_ms;
        filter.since_ms = c->read_ms - span_ms;
        TRY(search_period(c, filter, &o, err));
    } while (!o.is_found && filter.since_ms > 0);

    *ret_is_found = o.is_found;
    return 0;
}

/* ---- all filters */

struct named_filter {
    const char *name; /* NULL if the option was not given */
    bool (*is_in_documents)(struct walk_history *c, const char *name);
    struct walk_history_filter alone;
    const char *option, *statement, *advice;
};

static int check_name(struct walk_history *c, const struct named_filter *n, struct err *err)
{
    const bool is_exact = n->name != NULL && strpbrk(n->name, "*?[\\") == NULL;
    if (!is_exact || n->is_in_documents(c, n->name))
        return 0;

    bool is_found = false;
    TRY(search_logs(c, n->alone, &is_found, err));
    if (is_found)
        return 0;

    const char *scope = node_access_owner() != NULL ? " in what this key may see" : "";
    return err_set(err, ERR_USAGE, "--%s: %s '%.200s'%s; %s", n->option, n->statement, n->name, scope, n->advice);
}

int report_check_names(struct walk_history *c, struct err *err)
{
    const struct walk_history_filter *f = &c->filter;
    const char *signer_advice =
        history_late_first_root(&c->history) != NULL
            ? "check the name, or for somebody who has left, run this on a machine that was connected before that"
            : "`enfilade audit report --outcome changed` shows the signers";
    const struct named_filter filters[] = {
        {f->secret,
         has_secret,
         {.secret = f->secret},
         "secret",
         "the nodes show no secret named",
         "check the name with `enfilade secret list`"},
        {f->prefix,
         has_prefix,
         {.prefix = f->prefix},
         "secret",
         "no team and no secret has had the prefix",
         "check it with `enfilade secret list`"},
        {f->device,
         has_workload,
         {.device = f->device},
         "workload",
         "no inventory and no log has the workload",
         "`enfilade device list` shows the names, and a caller that is not enrolled needs --subject"},
        {f->subject,
         has_subject,
         {.subject = f->subject},
         "subject",
         "no policy and no log has the subject",
         "`enfilade audit report --subject '*'` shows the subjects, and an enrolled workload needs --workload"},
        {f->operation,
         has_operation,
         {.operation = f->operation},
         "operation",
         "no policy and no log has the operation",
         "if that is a secret's name, use --secret"},
        {f->signer,
         has_signer,
         {.signer = f->signer, .has_only_changes = true},
         "signer",
         "this machine knows no key named",
         signer_advice},
    };

    for (size_t i = 0; i < COUNT_OF(filters); i++)
        TRY(check_name(c, &filters[i], err));
    return 0;
}
