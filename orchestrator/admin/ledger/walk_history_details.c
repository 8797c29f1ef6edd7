/* walk_history_details: names a walk or a document from the details that a node has stored with its entry. */
#include "common/base/cleanup.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/ledger/candidates.h"
#include "orchestrator/admin/ledger/walk_history.h"
#include <string.h>

/* Of one kind and one node's entries, so that nothing can displace what another node or holder says. */
#define NODE_STATEMENTS_MAX ROW_VERSIONS_MAX

const char *walk_history_statement_name(enum statement_kind kind)
{
    static const char *const names[STATEMENT_KIND_COUNT] = {"other subject", "other address", "evidence", NULL,
                                                            WALK_DISPUTED,   WALK_ONLY_HOLDER};
    return names[kind];
}

static void add_statement(struct walk_history *c, const struct log_event *e, enum statement_kind kind,
                          struct bytes text)
{
    struct walk_statement **at = &e->walk_record->statements;
    size_t count = 0;
    for (; *at != NULL; at = &(*at)->next) {
        if ((*at)->kind == kind && bytes_is(text, (*at)->text))
            return;
        count += (*at)->node == e->node && (*at)->kind == kind;
    }

    if (count >= NODE_STATEMENTS_MAX || text.len == 0)
        return;

    *at = alloc_in(&c->batch_memory, 1, sizeof(**at));
    **at = (struct walk_statement){.kind = kind, .node = e->node, .text = walk_history_batch_text(c, text)};
}

/* Stages may ask for different evidence, and a node may lie, so what every node says is kept. */
static void take_caller(struct walk_history *c, const struct log_event *e, const struct msg_entry_details *d)
{
    struct walk_record *p = e->walk_record;
    if (p->subject == NULL)
        p->subject = walk_history_batch_text(c, d->subject);
    else if (!bytes_is(d->subject, p->subject))
        add_statement(c, e, STATEMENT_SUBJECT, d->subject);

    if (p->address == NULL)
        p->address = walk_history_batch_text(c, d->address);
    else if (!bytes_is(d->address, p->address))
        add_statement(c, e, STATEMENT_ADDRESS, d->address);

    for (size_t i = 0; i < d->evidence.count; i++)
        add_statement(c, e, STATEMENT_EVIDENCE, d->evidence.at[i].text);
}

/* A grant's details replace a denial's, which no commitment confirms. For a document, the node that logged it first is
 * preferred, because a node that joined later has not seen the record before it. */
static void take(struct walk_history *c, const struct log_event *e, const struct msg_entry_details *d,
                 const char *held_by, struct walk_record *p)
{
    const bool is_grant = e->type == ENTRY_GRANT || e->type == ENTRY_REISSUE;
    if (is_grant && p->has_details &&
        p->secret == NULL) /* the name is optional, so the first node may have omitted it */
        p->secret = walk_history_batch_text(c, d->name);

    bool has_better = p->is_opened || (p->version != 0 && e != p->events[0]);
    if (p->has_details || (!is_grant && has_better))
        return;

    p->has_details = is_grant;
    p->is_opened = is_grant;
    p->secret = walk_history_batch_text(c, d->name);
    p->version = d->version;
    p->device = walk_history_batch_text(c, d->device);
    p->operation = walk_history_batch_text(c, d->operation);
    p->action = walk_history_batch_text(c, d->action);
    p->signer = walk_history_batch_text(c, d->signer);
    p->held_by = walk_history_batch_text(c, bytes_str(held_by));
    memcpy(p->owner, d->owner.p, sizeof(p->owner));
    memcpy(p->id, d->id.p, sizeof(p->id));

    const bool may_have_prefix = c->filter.prefix != NULL && p->secret == NULL;
    if (!walk_history_matches_secret(&c->filter, p->secret) && !may_have_prefix)
        return;
    if (is_grant)
        p->envelope = candidates_envelope(c->candidates, walk_history_node(c, e), p->owner, p->id);
    else if (e->type == ENTRY_DENY && p->version != 0)
        p->denied_envelope = candidates_envelope(c->candidates, walk_history_node(c, e), p->owner, p->id);
}

/* A document is listed once for each version, and a walk gets the callers of all. So a filter finds either. */
static void take_version(struct walk_history *c, const struct log_event *e, const struct row_version *v)
{
    if (e->type == ENTRY_DOCUMENT) {
        struct walk_record version = {e->walk_record->events, e->walk_record->event_count, .is_disputed = true};
        if (v->details->type.len > 0)
            return;
        take(c, e, v->details, v->holders, &version);
        walk_history_changes_add(c, &version);
        return;
    }

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, ROW_DESCRIPTION_MAX);
    row_parts_describe_version(bytes_str(v->holders), v->details, &text);
    take_caller(c, e, v->details);
    add_statement(c, e, STATEMENT_VERSION, buf_view(&text));
}

void walk_history_take_details(struct walk_history *c, const struct log_event *e, const struct found_row *found)
{
    struct walk_record *p = e->walk_record;
    const struct msg_entry_details *d = found->details;
    if (e->type == ENTRY_DOCUMENT && c->rules.are_wanted)
        walk_history_rules_take_row(c, e, found);
    if (d->type.len > 0)
        return; /* a document that is about no secret */

    const bool is_disputed = found->version_count > 1;
    c->stats.disputed_count += is_disputed;
    for (size_t i = 0; is_disputed && i < found->version_count; i++)
        take_version(c, e, &found->versions[i]);

    /* The walk's id depends on the generation, so all its nodes must have seen the same one. */
    const bool had_details = p->has_details;
    if (had_details && (found->row.parts & ROW_SALT) != 0 && p->version != d->version) {
        p->has_false_details = true;
        return;
    }

    const char *only_holder = found->has_one_operator && !is_disputed ? found->versions[0].holders : "";
    take_caller(c, e, d);
    take(c, e, d, only_holder, p);
    add_statement(c, e, STATEMENT_HOLDER, bytes_str(found->holders));
    add_statement(c, e, STATEMENT_ONLY_HOLDER, bytes_str(only_holder));

    /* The envelope shows the walk's use and outcome. If it is not on the shelf, the candidates can still find it. */
    const bool lacks_envelope = p->has_details && !had_details && p->envelope == NULL;
    if (lacks_envelope && !c->history.is_lazy &&
        candidates_secret(c->candidates, found->row.views.salt, e->secret) != NULL)
        p->envelope = shelf_find_envelope(c->shelf->shelf, p->owner, p->id);
}
