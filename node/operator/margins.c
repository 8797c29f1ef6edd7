/* margins: judged by the documents in force and by who is connected. */
#include "node/operator/margins.h"
#include "common/admission/rules.h"
#include <string.h>

struct outlook {
    const struct node *node;
    const struct mesh *mesh;
    struct msg_margins_get question;
    struct losses *least;
    struct margins *all;
    const struct document *roster, *status;
    const struct envelope *envelope; /* that is being judged */
};

static bool is_sealed_to(const struct envelope *e, const struct roster_node *n)
{
    for (const struct envelope_stage *s = e->stages; s < e->stages + e->stage_count; s++)
        for (const struct envelope_member *m = s->members; m < s->members + s->count; m++)
            if (m->profile == n->profile && memcmp(m->seal, n->seal, EC_POINT_LEN) == 0)
                return true;
    return false;
}

/* As far as this node knows: of who takes no part in gossip, nothing bad. */
static bool is_there(const void *arg, const char *node)
{
    const struct outlook *o = arg;
    const struct roster_node *n = roster_find(o->roster, bytes_str(node));
    for (size_t i = 0; i < o->question.lost.count; i++)
        if (bytes_is(o->question.lost.at[i].text, node))
            return false;
    return n != NULL && is_sealed_to(o->envelope, n) && rules_in_service(o->status, "", node, NULL) == 0 &&
           (o->mesh == NULL || !mesh_misses(o->mesh, node));
}

static void add_margin(const struct outlook *o, int bears)
{
    const struct envelope *e = o->envelope;
    size_t index = o->all->message.margins.margins.count++;
    struct msg_margin *m = &o->all->at[index];
    *m = (struct msg_margin){.owner = BYTES_OF(e->owner),
                             .id = BYTES_OF(e->id),
                             .generation = e->generation,
                             .operation = bytes_str(e->operation),
                             .bears = bears > 0 ? (uint64_t)bears : 0,
                             .lacks = bears < 0 ? (uint64_t)-bears : 0,
                             .lost.at = o->all->lost[index]};
    for (const struct envelope_stage *s = e->stages; s < e->stages + e->stage_count; s++)
        for (size_t i = 0; i < s->count && m->lost.count < MARGINS_NAMED; i++)
            if (!is_there(o, s->members[i].node))
                m->lost.at[m->lost.count++].text = bytes_str(s->members[i].node);
}

static void judge(void *arg, struct document *d)
{
    struct outlook *o = arg;
    const struct node *n = o->node;
    struct losses own = {0};
    if (d->type != DOCUMENT_ENVELOPE || d->expires_ms <= n->clock.now_ms(n->clock.arg) ||
        d != shelf_find_envelope(n->shelf, d->envelope.owner, d->envelope.id))
        return;
    o->envelope = &d->envelope;
    losses_envelope(o->all != NULL ? &own : o->least, d, is_there, o);
    if (o->all != NULL)
        add_margin(o, own.bears);
}

static void judge_all(struct outlook o)
{
    o.roster = shelf_find(o.node->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    o.status = shelf_find(o.node->shelf, DOCUMENT_STATUS, BYTES_NONE);
    if (o.roster != NULL && o.status != NULL)
        shelf_each(o.node->shelf, judge, &o);
}

void margins_fill(const struct node *n, const struct mesh *mesh, const struct msg_margins_get *question,
                  struct margins *ret)
{
    ret->message.type = MESSAGE_MARGINS;
    ret->message.margins.margins.at = ret->at;
    judge_all((struct outlook){.node = n, .mesh = mesh, .question = *question, .all = ret});
}

void margins_limit(const struct node *n, const struct mesh *mesh, struct losses *l)
{
    judge_all((struct outlook){.node = n, .mesh = mesh, .least = l});
}
