/* roster_successors: reads, writes, chooses and carries over the roster's successors. */
#include "common/documents/roster_successors.h"
#include "common/base/split.h"
#include "common/documents/former_nodes.h"
#include <string.h>

static const struct successor_pair *find_pair(const struct successor_pair *pairs, size_t count, const char *replaced,
                                              const char *successor)
{
    for (size_t i = 0; i < count; i++)
        if (str_equal(pairs[i].replaced, replaced) || str_equal(pairs[i].successor, successor))
            return &pairs[i];
    return NULL;
}

bool roster_successors_has(const struct roster *roster, const char *replaced, const char *successor)
{
    for (size_t i = 0; i < roster->successor_count; i++)
        if (str_equal(roster->successors[i].replaced, replaced) &&
            str_equal(roster->successors[i].successor, successor))
            return true;
    return false;
}

static size_t lines_max(const struct roster *roster)
{
    return ROSTER_SUCCESSORS_PER_NODE * roster->count;
}

/* Appends the pair if it is new and its successor is in the roster. Returns false if there is no room for it. */
static bool add_line(struct roster *roster, const struct successor_pair *pair)
{
    if (former_nodes_find_hsm(roster, pair->successor) == NULL || str_equal(pair->replaced, pair->successor) ||
        roster_successors_has(roster, pair->replaced, pair->successor))
        return true;

    if (roster->successor_count == lines_max(roster))
        return false;
    roster->successors[roster->successor_count++] = *pair;
    return true;
}

static bool parse_line(struct bytes line, struct successor_pair *ret)
{
    const struct bytes replaced = bytes_take_until(&line, ' ');
    const struct bytes successor = line;
    if (!name_ok(replaced) || !name_ok(successor))
        return false;

    *ret = (struct successor_pair){.replaced = ""};
    WORDS_COPY_BYTES(ret->replaced, replaced);
    WORDS_COPY_BYTES(ret->successor, successor);
    return true;
}

int roster_successors_read(struct reader *r, struct roster *roster)
{
    struct cursor c = {r->text};
    struct bytes line;
    struct successor_pair pair;
    while (roster->count > 0 && cursor_find_line(&c, ROSTER_SUCCESSOR_LINE, &line)) {
        if (!parse_line(line, &pair))
            continue;
        if (roster->successors == NULL)
            TRY(read_array(r, lines_max(roster), sizeof(*roster->successors), &roster->successors));
        if (!add_line(roster, &pair))
            break; /* nodes refuse the successors of later lines, as they do without a line */
    }
    return 0;
}

void roster_successors_write(const struct roster *roster, struct buf *out)
{
    for (size_t i = 0; i < roster->successor_count; i++)
        buf_printf(out, ROSTER_SUCCESSOR_LINE "%s %s\n", roster->successors[i].replaced,
                   roster->successors[i].successor);
}

static bool has_had_node(const struct roster *roster, const char *name)
{
    return former_nodes_include(roster, name) || former_nodes_find_hsm(roster, name) != NULL;
}

int roster_successors_check(const struct roster *last, const struct roster *next, const struct document *status,
                            const char *replaced, const char *successor, struct err *err)
{
    if (!has_had_node(last, replaced) && !status_revokes(status, REVOKED_NODE, bytes_str(replaced)))
        return err_set(err, ERR_CONFIG, "the network has no HSM node %s, and has not removed one", replaced);
    if (former_nodes_find_hsm(next, successor) == NULL || str_equal(replaced, successor))
        return err_set(err, ERR_CONFIG, "the successor of %s must be another HSM node of the roster", replaced);
    return 0;
}

int roster_successors_inherit(const struct roster *last, const struct successor_pair *pairs, size_t count,
                              struct roster *next, struct arena *memory, struct err *err)
{
    next->successor_count = 0;
    next->successors = arena_alloc(memory, lines_max(next) + 1, sizeof(*next->successors));
    if (next->successors == NULL)
        return err_nomem(err);

    for (size_t i = 0; i < last->successor_count + count; i++) {
        const bool is_kept = i < last->successor_count;
        if (!add_line(next, is_kept ? &last->successors[i] : &pairs[i - last->successor_count]))
            return err_set(err, ERR_CONFIG,
                           "a roster of %zu nodes has room for %zu lines `# successor`; delete those of finished "
                           "repairs from its text, and sign it with `enfilade document sign`",
                           next->count, lines_max(next));
    }
    return 0;
}

/* ---- pairing */

struct pairing {
    const struct roster *before, *after;
    struct successor_pair *pairs;
    size_t count;
};

static bool is_missing_from(const struct roster *roster, const struct roster_node *n)
{
    return (n->roles & NODE_HSM) != 0 && former_nodes_find_hsm(roster, n->name) == NULL;
}

/* Gives the node the first added one that is free, and that has this operator unless that is NULL. */
static void pair_node(struct pairing *p, const name_text replaced, const char *operator_)
{
    for (const struct roster_node *n = p->after->nodes; n < p->after->nodes + p->after->count; n++) {
        bool has_operator = operator_ == NULL || str_equal(n->operator_, operator_);
        if (!has_operator || !is_missing_from(p->before, n) || find_pair(p->pairs, p->count, replaced, n->name) != NULL)
            continue;

        memcpy(p->pairs[p->count].replaced, replaced, sizeof(name_text));
        memcpy(p->pairs[p->count++].successor, n->name, sizeof(name_text));
        return;
    }
}

static bool is_added(const struct pairing *p, const char *name)
{
    const struct roster_node *n = former_nodes_find_hsm(p->after, name);
    return n != NULL && is_missing_from(p->before, n);
}

static bool has_added_successor(const struct pairing *p, const char *replaced)
{
    for (size_t i = 0; i < p->after->successor_count; i++)
        if (str_equal(p->after->successors[i].replaced, replaced) && is_added(p, p->after->successors[i].successor))
            return true;
    return false;
}

static void pair_named_nodes(struct pairing *p)
{
    for (size_t i = 0; i < p->after->successor_count; i++) {
        const struct successor_pair *line = &p->after->successors[i];
        const bool is_free = find_pair(p->pairs, p->count, line->replaced, line->successor) == NULL;
        if (is_free && is_added(p, line->successor) && former_nodes_find_hsm(p->after, line->replaced) == NULL)
            p->pairs[p->count++] = *line;
    }
}

static void pair_removed_nodes(struct pairing *p, bool within_operator)
{
    for (const struct roster_node *n = p->before->nodes; n < p->before->nodes + p->before->count; n++)
        if (is_missing_from(p->after, n) && !has_added_successor(p, n->name))
            pair_node(p, n->name, within_operator ? n->operator_ : NULL);
}

int roster_successors_pair(const struct roster *before, const struct roster *after, struct arena *memory,
                           struct successor_pair **ret, size_t *ret_count, struct err *err)
{
    size_t added_count = 0;
    for (size_t i = 0; i < after->count; i++)
        added_count += is_missing_from(before, &after->nodes[i]);
    struct pairing p = {before, after, arena_alloc(memory, added_count + 1, sizeof(*p.pairs)), 0};
    if (p.pairs == NULL)
        return err_nomem(err);

    pair_named_nodes(&p);
    pair_removed_nodes(&p, true);
    pair_removed_nodes(&p, false);

    /* Added nodes that are left over succeed the newest former nodes that have no successor. */
    for (size_t i = before->former_count; i-- > 0 && p.count < added_count;) {
        const char *former = before->former[i].name;
        if (former_nodes_find_hsm(after, former) == NULL &&
            find_pair(before->successors, before->successor_count, former, "") == NULL)
            pair_node(&p, former, NULL);
    }

    *ret = p.pairs;
    *ret_count = p.count;
    return 0;
}
