/* change_waiting: compares the remaining phases of a half-applied change with another change. */
#include "orchestrator/admin/change/change_waiting.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "orchestrator/admin/analysis/policy_nodes.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_repair.h"
#include "orchestrator/client/remote/remote_voters.h"

static bool has_node(const struct change *c, size_t phases, const char *name)
{
    return roster_find(change_roster(c, phases), bytes_str(name)) != NULL;
}

static const char *successor_in(const struct pending_change *p, const char *node)
{
    const size_t done = p->progress.phases_done;
    if (p->progress.state != CHANGE_APPLYING || !has_node(p->change, done, node))
        return NULL;

    const struct roster_node *successor = change_repair_successor(p->change, node);
    return successor != NULL && has_node(p->change, done, successor->name) ? successor->name : NULL;
}

const char *change_waiting_successor(const struct change_pending *pending, const char *node)
{
    const char *successor = NULL;
    for (size_t i = 0; i < pending->count && successor == NULL; i++)
        successor = successor_in(&pending->at[i], node);
    return successor;
}

bool change_waiting_is_unfinished(const struct change_pending *pending, const struct document *roster,
                                  const struct successor_pair *line)
{
    return roster_find(roster, bytes_str(line->replaced)) != NULL &&
           change_waiting_successor(pending, line->replaced) == NULL;
}

const struct document *change_waiting_last_roster(const struct change_pending *pending)
{
    for (size_t i = 0; i < pending->count; i++) {
        const struct pending_change *p = &pending->at[i];
        const struct document *last = change_last_roster(p->change);
        if (p->progress.state == CHANGE_APPLYING && last != change_roster(p->change, p->progress.phases_done))
            return last;
    }
    return NULL;
}

/* A cancelled change counts too, because its signatures stay valid. */
uint64_t change_waiting_signed_roster(const struct change_pending *pending, const struct change *except)
{
    uint64_t highest = 0;
    for (size_t i = 0; i < pending->count; i++) {
        const struct pending_change *p = &pending->at[i];
        const bool is_excepted = except != NULL && str_equal(except->id, p->change->id);
        if (!is_excepted && p->progress.state != CHANGE_OUTDATED && change_signatures_are_complete(&p->signatures))
            highest = max_u64(highest, change_last_roster(p->change)->version);
    }
    return highest;
}

/* ---- other changes */

/* The signers of a replacement have read which shares can move, and that must stay true. */
static bool keeps_stages(const struct change_document *d)
{
    if (d->next->type != DOCUMENT_POLICY || d->before == NULL)
        return true;

    return policy_nodes_are_same(&d->before->policy, &d->next->policy);
}

bool change_waiting_continues_after(const struct pending_change *p, const struct change *c)
{
    const struct document *root = change_last_root(c);
    if (p->progress.state != CHANGE_APPLYING || change_is_superseded(p->change->text, root->version))
        return false;

    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].next->type == DOCUMENT_ROSTER || !keeps_stages(&c->documents[i]))
            return false;
    return change_progress_needs_only_roster(&p->signatures, p->progress.phases_done, root);
}

bool change_waiting_is_ended_by(const struct pending_change *p, const struct change *c)
{
    if (p->progress.state != CHANGE_APPLYING)
        return false;

    const struct roster *now = &change_roster(c, 0)->roster;
    for (const struct roster_node *n = now->nodes; n < now->nodes + now->count; n++) {
        const bool removes_new_node = !has_node(p->change, 0, n->name) && !has_node(c, c->phase_count, n->name);
        const bool spares_old_node = change_repair_removes_early(p->change, n) && change_repair_awaits(c, n);
        if (removes_new_node || spares_old_node)
            return true;
    }
    return false;
}

/* ---- advice */

static bool is_silent(struct remote *r, const char *name)
{
    const struct remote_node *n = remote_find(r, name);
    return n != NULL && n->view == NULL && !remote_voters_is_revoked(r, n);
}

static bool is_revoked(const struct remote *r, const char *name)
{
    return status_revokes(shelf_last_status(r->shelf), REVOKED_NODE, bytes_str(name));
}

static void advise_to_finish(struct remote *r, const char *old, const char *successor, struct description *text)
{
    if (is_silent(r, successor))
        description_add(text, " ", "To finish that, run `enfilade node start` on %s. Then run `enfilade repair`.",
                        successor);
    else if (is_silent(r, old))
        description_add(text, " ",
                        "To finish that, run `enfilade node start` on %s. Then run `enfilade repair`. If %s is lost "
                        "for good, run `enfilade revoke %s` on a signer's host. Then run `enfilade repair`.",
                        old, old, old);
    else
        description_add(text, " ", "To finish that, run `enfilade repair`.");
}

static struct description advise(struct remote *r, const char *old, const char *successor)
{
    struct description text = printed_text("Node %s is to replace %s.", successor, old);
    if (is_revoked(r, successor)) {
        description_add(&text, " ", "Because %s is revoked,", successor);
    } else {
        advise_to_finish(r, old, successor, &text);
        description_add(&text, " ", "If %s will never take the shares,", successor);
    }

    description_add(&text, " ", "the administrators end the replacement with `enfilade remove %s`, which keeps %s",
                    successor, old);
    return text;
}

/* The change has replaced all status keys, and its root was published first. */
static struct description advise_on_missing_status(const struct root *root)
{
    struct description text = {""};
    if (change_hardware_check_signers(root, "", NULL) != 0)
        description_add(&text, "", "It cannot be finished, because its status key is a hardware key. %s",
                        CHANGE_SIGNER_ADVICE ". Give --file a new name there");
    else
        description_add(&text, "",
                        "No secret opens until the holder of a new status key runs `enfilade change apply FILE --key "
                        "KEY` again");
    return text;
}

/* Of several pairs, this takes one whose new node has failed. */
struct description change_waiting_advice(struct remote *r, const struct pending_change *p)
{
    if (r != NULL && p->progress.state == CHANGE_APPLYING && shelf_status(r->shelf) == NULL)
        return advise_on_missing_status(&shelf_root(r->shelf)->root);

    struct description text = {""};
    const struct roster *first = &change_roster(p->change, 0)->roster;
    for (size_t i = 0; r != NULL && i < first->count; i++) {
        const char *successor = successor_in(p, first->nodes[i].name);
        if (successor == NULL)
            continue;
        if (text.text[0] == '\0' || is_silent(r, successor) || is_revoked(r, successor))
            text = advise(r, first->nodes[i].name, successor);
    }
    return text;
}

int change_waiting_refuse(struct remote *r, const struct pending_change *p, struct err *err)
{
    struct description advice = change_waiting_advice(r, p);
    if (advice.text[0] == '\0')
        description_add(&advice, "", "`enfilade change show %s` says what it waits for", p->change->id);
    return err_set(err, ERR_BUSY, "change %s has all its signatures and is half applied, so this one must wait. %.620s",
                   p->change->id, advice.text);
}
