/* plan_successors: a line outlasts the node that it replaces, because a record of that repair may have been withheld.
 */
#include "orchestrator/admin/commands/plan/plan_successors.h"
#include "common/base/word_list.h"
#include "common/documents/former_nodes.h"
#include "common/documents/roster_successors.h"
#include "orchestrator/admin/base/alloc.h"
#include <string.h>

struct lines { /* it may have duplicates */
    struct successor_pair *at;
    size_t count;
};

static void add(struct lines *l, const char *replaced, const char *successor)
{
    words_copy(l->at[l->count].replaced, sizeof(name_text), replaced);
    words_copy(l->at[l->count].successor, sizeof(name_text), successor);
    l->count++;
}

static bool has_successor(const struct lines *l, const char *replaced)
{
    for (size_t i = 0; i < l->count; i++)
        if (str_equal(l->at[i].replaced, replaced))
            return true;
    return false;
}

static bool is_in_file(const struct network_file *f, const struct successor_pair *pair)
{
    for (const struct file_member *n = f->nodes; n < f->nodes + f->nodes_count; n++)
        if (str_equal(n->name, pair->successor))
            return word_list_has((const char *const *)n->succeeds, n->succeeds_count, pair->replaced);
    return false;
}

static int add_from_file(const struct planning *p, const struct roster *wanted, struct lines *l, struct err *err)
{
    const struct network_file *f = p->file;
    for (const struct file_member *n = f->nodes; n < f->nodes + f->nodes_count; n++)
        for (size_t i = 0; i < n->succeeds_count; i++) {
            int rc = roster_successors_check(&plan_current(p, DOCUMENT_ROSTER)->roster, wanted, p->status,
                                             n->succeeds[i], n->name, err);
            if (rc != 0)
                return err_wrap(err, rc, "%s: `succeeds` of node %s", p->options->path, n->name);
            add(l, n->succeeds[i], n->name);
        }
    return 0;
}

static bool is_decided_by_file(const struct network_file *f, const struct successor_pair *pair)
{
    for (const struct file_member *n = f->nodes; n < f->nodes + f->nodes_count; n++)
        if (n->succeeds_count > 0 && str_equal(n->name, pair->successor))
            return true;
    return false;
}

/* If more nodes leave than are added, the first successor also gets the remaining ones. */
static void add_for_leaving(const struct network_file *f, const struct roster *current, const struct roster *wanted,
                            const struct lines *paired, struct lines *l)
{
    for (size_t i = 0; i < paired->count; i++)
        if (!is_decided_by_file(f, &paired->at[i]))
            add(l, paired->at[i].replaced, paired->at[i].successor);
    if (paired->count == 0)
        return;

    for (const struct roster_node *n = current->nodes; n < current->nodes + current->count; n++)
        if ((n->roles & NODE_HSM) != 0 && former_nodes_find_hsm(wanted, n->name) == NULL && !has_successor(l, n->name))
            add(l, n->name, paired->at[0].successor);
}

int plan_successors(struct planning *p, struct roster *wanted, struct err *err)
{
    const struct roster *current = &plan_current(p, DOCUMENT_ROSTER)->roster;
    struct lines paired = {.count = 0}, l = {.count = 0};
    size_t most = current->successor_count + wanted->count + current->count + 1;
    for (size_t i = 0; i < p->file->nodes_count; i++)
        most += p->file->nodes[i].succeeds_count;
    l.at = alloc_in(&p->memory, most, sizeof(*l.at));

    for (size_t i = 0; i < current->successor_count; i++) {
        const struct successor_pair *pair = &current->successors[i];
        if (former_nodes_find_hsm(wanted, pair->replaced) == NULL || is_in_file(p->file, pair))
            add(&l, pair->replaced, pair->successor);
    }

    TRY(add_from_file(p, wanted, &l, err));

    struct roster named = *wanted;
    named.successors = l.at;
    named.successor_count = l.count;
    TRY(roster_successors_pair(current, &named, &p->memory, &paired.at, &paired.count, err));

    add_for_leaving(p->file, current, wanted, &paired, &l);
    return roster_successors_inherit(&(struct roster){.count = 0}, l.at, l.count, wanted, &p->memory, err);
}
