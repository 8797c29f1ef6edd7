/* survey_take: takes the parts of a survey in order, and collects the expiry dates. */
#include "orchestrator/admin/commands/status/survey_take.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/spec.h"
#include "orchestrator/admin/change/change_record.h"
#include "orchestrator/admin/commands/status/survey_access.h"
#include "orchestrator/admin/commands/status/survey_findings.h"
#include "orchestrator/admin/survey/survey_nodes.h"
#include "orchestrator/admin/survey/survey_secrets.h"
#include <stdlib.h>
#include <string.h>

static void add_expiry(struct survey *s, const struct survey_expiry *e)
{
    for (const struct survey_expiry *known = s->expiries; known < s->expiries + s->expiry_count; known++)
        if (str_equal(known->type, e->type) && str_equal(known->name, e->name))
            return;
    if (s->expiry_count < SURVEY_EXPIRIES_MAX)
        s->expiries[s->expiry_count++] = *e;
}

static void add_document(struct survey *s, const struct document *d)
{
    if (d == NULL)
        return;

    struct survey_expiry e = {.version = d->version,
                              .issued_ms = d->issued_ms,
                              .expires_ms = d->expires_ms,
                              .step = expiry_step(d->issued_ms, d->expires_ms, s->now_ms)};
    WORDS_COPY(e.type, document_type_name(d->type));
    WORDS_COPY(e.name, d->name);
    add_expiry(s, &e);
}

/* Only the nodes know about certificates, collateral and all envelopes. They report what expires soon. */
static void add_ending(struct survey *s, const struct msg_ending *m)
{
    struct survey_expiry e = {.version = m->version, .expires_ms = m->expires_ms};
    if (bytes_is(m->type, EXPIRY_POLICY_END)) /* it is listed already, as a policy */
        return;

    e.step = m->expires_ms <= s->now_ms ? EXPIRY_OVER : EXPIRY_DAYS_14;
    WORDS_COPY_BYTES(e.type, m->type);
    WORDS_COPY_BYTES(e.name, m->name);
    add_expiry(s, &e);
}

static int earliest_first(const void *x, const void *y)
{
    const struct survey_expiry *a = x, *b = y;
    if (a->expires_ms != b->expires_ms)
        return a->expires_ms < b->expires_ms ? -1 : 1;
    int order = strcmp(a->type, b->type);
    return order != 0 ? order : strcmp(a->name, b->name);
}

static void take_expiries(struct survey *s)
{
    const struct shelf *shelf = s->remote->shelf;
    s->expiries = alloc_in(&s->memory, SURVEY_EXPIRIES_MAX, sizeof(*s->expiries));

    add_document(s, shelf_root(shelf));
    add_document(s, s->roster);
    add_document(s, shelf_inventory(shelf));
    add_document(s, s->status);
    if (s->status != NULL)
        for (size_t i = 0; i < s->status->status.document_count; i++)
            add_document(s, shelf_find_hash(shelf, DOCUMENT_POLICY, s->status->status.documents[i].hash));

    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
        if (n->endings == NULL)
            continue;
        for (size_t i = 0; i < n->endings->endings.endings.count; i++)
            add_ending(s, &n->endings->endings.endings.at[i]);
    }

    /* These come last, because they may be so many that they fill the list. */
    for (size_t i = 0; i < s->secret_count; i++)
        if (s->secrets[i].has_expired)
            add_document(s, s->secrets[i].envelope);

    qsort(s->expiries, s->expiry_count, sizeof(*s->expiries), earliest_first);
}

static bool has_answer(const struct survey *s)
{
    for (size_t i = 0; i < s->node_count; i++)
        if (s->nodes[i].view != NULL)
            return true;
    return false;
}

static int count_if_waiting(void *count, struct change_record *c, struct err *)
{
    *(size_t *)count += c->state == CHANGE_WAITING;
    return 0;
}

int survey_take(struct remote *r, const struct cli_list *without, struct survey *ret, struct err *err)
{
    *ret = (struct survey){.remote = r};
    TRY(survey_nodes_take(ret, without, err));
    ret->is_development = spec_is_development(r->network, &ret->roster->roster);
    ret->hsm_count = members_count_nodes(&ret->roster->roster, NODE_HSM);

    if (has_answer(ret)) {
        survey_secrets_take(ret);
        remote_consents_list(r, &ret->consents);
        (void)!change_pending_read(r, r->shelf, &ret->changes, &ret->changes_error);
        if (ret->changes_error.code == 0 && ret->status != NULL)
            (void)!change_record_each(r, NULL, NULL, count_if_waiting, &ret->waiting_record_count, &ret->changes_error);
    } else {
        (void)err_set(&ret->secrets_error, ERR_UNAVAILABLE, "no node answers");
        ret->changes_error = ret->secrets_error;
    }

    TRY(survey_access_take(ret, err));
    take_expiries(ret);
    survey_findings_take(ret);
    return 0;
}

void survey_take_done(struct survey *s)
{
    change_pending_done(&s->changes);
    remote_consents_done(&s->consents);
    access_network_close(&s->network);
    survey_secrets_done(s);
    survey_nodes_done(s);
    arena_done(&s->memory);
}
