/* plan_unapplied: looks for halts, revoked nodes, documents that are not in force, and unused holders. */
#include "orchestrator/admin/commands/plan/plan_unapplied.h"
#include "common/documents/policy_end.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* The plan has compared the file with the newest version of this document, and keeps that. */
static void check_in_force(const struct planning *p, const struct document *d)
{
    const struct status *status = &p->status->status;
    const char *what = d->type == DOCUMENT_POLICY ? "policy " : "the ";
    const char *name = d->type == DOCUMENT_POLICY ? d->name : document_type_name(d->type);
    const struct status_entry *e = status_find_entry(status, d->type, bytes_str(d->name));

    if (e == NULL || !status_entry_names(e, d))
        plan_not_applied(p,
                         "version %" PRIu64 " of %s%s is published, but is not in force; `enfilade network status` "
                         "says what it waits for",
                         d->version, what, name);
    else if (d->expires_ms <= p->now_ms && d->type != DOCUMENT_POLICY)
        plan_not_applied(p, "%s%s has expired; `enfilade plan --renew` renews it", what, name);
}

static void check_documents(const struct planning *p)
{
    if (p->root == NULL)
        check_in_force(p, plan_current(p, DOCUMENT_ROOT));
    if (p->roster_count == 0)
        check_in_force(p, plan_current(p, DOCUMENT_ROSTER));
    if (p->inventory.len == 0)
        check_in_force(p, plan_current(p, DOCUMENT_INVENTORY));
}

static void check_policy(const struct planning *p, const struct planned_policy *draft)
{
    const char *name = draft->document->name;
    const struct document *newest = shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(name));
    if (plan_is_halted(p, "policy", name)) {
        plan_not_applied(p, "policy %s is halted; `enfilade plan --lift-halt policy/%s` lifts that", name, name);
        return;
    }
    if (plan_policy_differs(p, draft) || p->options->renews)
        return;

    check_in_force(p, newest);
    if (newest->expires_ms <= p->now_ms && policy_end_ms(newest) != 0)
        plan_not_applied(p, "policy %s has ended; remove its file, or change its `expires`", name);
    else if (newest->expires_ms <= p->now_ms)
        plan_not_applied(p, "policy %s has expired; run `enfilade plan --renew`, or edit or remove its file", name);
}

static void check_node(const struct planning *p, const char *name)
{
    if (status_revokes(p->status, REVOKED_NODE, bytes_str(name)))
        plan_not_applied(p, "node %s is revoked; remove it from %s, or see `enfilade plan --lift-revocation`", name,
                         p->options->path);
    else if (plan_is_halted(p, "node", name))
        plan_not_applied(p, "node %s is halted; `enfilade plan --lift-halt node/%s` lifts that", name, name);
}

/* A holder's name is only a label, so these are notices. An export spells some older labels differently. */
static void check_holder(const struct planning *p, const struct file_holder *h)
{
    const struct note_key *key = plan_root_find(&plan_final_root(p)->root, h->parsed.public);
    const char *label = key != NULL ? change_key_name(p->file->network, key) : "";
    if (key == NULL && plan_removes_node(p, h->name)) /* the description says that its key leaves too */
        return;

    if (key == NULL)
        (void)fprintf(stderr, "enfilade: holder %s has no role in %s, so the network does not know that key\n", h->name,
                      p->options->path);
    else if (!str_equal(label, h->name) && name_ok(bytes_str(label)) && strchr(label, '.') == NULL)
        (void)fprintf(stderr, "enfilade: holder %s is shown as %s, because a key keeps its first name\n", h->name,
                      label);
}

void plan_name_differences(const struct planning *p)
{
    const bool is_halted = change_has_halt(p->status, "network");
    if (is_halted && !plan_has_files(p))
        (void)fputs("enfilade: the network is halted, and this change leaves it so; `enfilade plan --lift-halt "
                    "network` can lift that afterwards\n",
                    stderr);
    if (!plan_has_files(p))
        return;

    if (is_halted)
        plan_not_applied(p, "the network is halted; `enfilade plan --lift-halt network` lifts that");
    if (!p->options->renews)
        check_documents(p);

    for (size_t i = 0; i < p->policy_count; i++)
        check_policy(p, &p->policies[i]);
    for (size_t i = 0; i < p->file->nodes_count; i++)
        check_node(p, p->file->nodes[i].name);
    for (size_t i = 0; i < p->file->holders_count; i++)
        check_holder(p, &p->file->holders[i]);
}
