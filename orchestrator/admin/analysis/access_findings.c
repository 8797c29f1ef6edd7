/* access_findings: tries each person, and then each combination of people in the order of their size. */
#include "orchestrator/admin/analysis/access_findings.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/base/printed.h"
#include <string.h>

#define COMBINATIONS_MAX 100000u /* of one size */

/* ---- one person */

const struct access_finding *access_findings_match(const struct access_findings *f, const struct access_finding *like)
{
    for (size_t i = 0; i < f->count; i++)
        if (f->at[i].way == like->way && str_equal(f->at[i].who, like->who))
            return &f->at[i];
    return NULL;
}

void access_findings_add(struct access_findings *f, const struct access_finding *added)
{
    const struct access_finding *known = access_findings_match(f, added);
    if (known == NULL && f->count == ACCESS_FINDINGS_MAX) {
        f->has_more = true;
    } else if (known == NULL) {
        f->at[f->count++] = *added;
    } else if (!str_equal(known->last_policy, added->last_policy)) {
        if (known->fix != added->fix)
            f->at[known - f->at].fix = added->way->fix;
        f->at[known - f->at].policy_count++;
        WORDS_COPY(f->at[known - f->at].last_policy, added->last_policy);
    }
}

static void add(struct access_findings *f, const char *who, const struct access_way *way, const struct access *a)
{
    struct access_finding added = {.way = way, .fix = access_ways_fix(way, a->is_old), .policy_count = 1};
    CLEANUP(buf_done) struct buf printable = {.max = 4 * sizeof(added.who)};
    buf_printable(&printable, bytes_str(who));
    const char *text = buf_cstr(&printable);
    WORDS_COPY(added.who, text != NULL ? text : "?");

    WORDS_COPY(added.first_policy, a->policy->name);
    WORDS_COPY(added.last_policy, a->policy->name);
    access_findings_add(f, &added);
}

static bool is_sole_owner(const struct access_question *q)
{
    const struct policy *p = q->access->policy;
    if (q->envelope != NULL)
        return access_is_sole_owner(q->access, q->group, q->envelope->owner, q->envelope->secret_name);
    for (size_t i = 0; i < p->owner_count; i++)
        if (!access_is_sole_owner(q->access, q->group, p->owners[i].public, NULL))
            return false;
    return true;
}

static void add_each_person(struct access_findings *f, const struct access *a, const struct envelope *envelope)
{
    struct access_group group = {.people = &a->people};
    struct access_question q = {.access = a, .envelope = envelope, .group = &group};
    const struct access_way *unnamed = access_ways_find(&q, ACCESS_READS);
    if (unnamed != NULL)
        add(f, unnamed->holder, unnamed, a);

    group.count = 1;
    for (size_t i = 0; i < a->people.count; i++) {
        if (a->people.at[i].person != i)
            continue;

        group.persons[0] = i;
        q.is_sole_owner = is_sole_owner(&q);
        for (enum access_effect effect = 0; effect <= ACCESS_DESTROYS; effect++) {
            const struct access_way *way = access_ways_find(&q, effect);
            if (way != NULL)
                add(f, a->people.at[i].name, way, a);
        }
    }
}

void access_findings_add_policy(struct access_findings *f, const struct access *a)
{
    add_each_person(f, a, NULL);
}

int access_findings_add_secret(struct access_findings *f, struct access *a, const struct document *sealed,
                               const struct envelope *effective, struct err *err)
{
    TRY(access_examine(a, sealed, effective, err));
    add_each_person(f, a, effective);
    return 0;
}

struct description access_findings_describe(const struct access_finding *f)
{
    struct description text =
        printed_text("%s%s can %s under policy %s", f->who, f->way->holder == NULL ? " alone" : "",
                     access_ways_deed(f->way), f->first_policy);
    if (f->policy_count > 1)
        description_add(&text, " ", "and %zu more", f->policy_count - 1);
    description_add(&text, ", ", "%s", f->way->how);
    return text;
}

static bool lists_operator(const struct roster *roster, const struct roster_node *node)
{
    for (size_t i = 0; roster != NULL && i < roster->count; i++)
        if (str_equal(roster->nodes[i].name, node->name))
            return str_equal(roster->nodes[i].operator_, node->operator_);
    return false;
}

struct description access_findings_unknown_operators(const struct root *root, const struct roster *roster,
                                                     const struct roster *known)
{
    struct access_names unknown = {.count = 0};
    for (const struct roster_node *n = roster->nodes; n < roster->nodes + roster->count; n++) {
        if (root->is_founding || lists_operator(known, n) || access_people_root_has(root, n->operator_))
            continue;
        const struct description label = printed_text("%s (%s)", n->operator_, n->name);
        access_names_add(&unknown, label.text);
    }

    struct description text = {""};
    if (unknown.count > 0)
        description_add(&text, "",
                        "These operators are none of the network's people: %s. If one of them has connected under "
                        "another name, no warning links that person to their nodes.",
                        access_names_describe(&unknown).text);
    return text;
}

/* ---- groups */

/* Somebody who has only a name is an operator or holds a recovery key, and matters only with a share. */
static bool matters(const struct access *a, const struct envelope *envelope, size_t person)
{
    const struct access_group alone = {&a->people, {person}, 1};
    for (size_t i = person; i < a->people.count; i++)
        if (a->people.at[i].person == person && a->people.at[i].key != NULL)
            return true;

    for (size_t i = 0; i < envelope->recovery.count; i++)
        if (access_group_has_name(&alone, envelope->recovery.shares[i].name))
            return true;
    return access_ways_has_member(a, envelope, &alone) ||
           (a->next != NULL && access_ways_has_member(a, a->next, &alone));
}

/* Advances to the next combination of `size` ascending numbers below `count`. Returns false after the last. */
static bool advance(size_t *chosen, size_t size, size_t count)
{
    size_t i = size;
    while (i > 0 && chosen[i - 1] == count - size + i - 1)
        i--;
    if (i == 0)
        return false;

    chosen[i - 1]++;
    for (; i < size; i++)
        chosen[i] = chosen[i - 1] + 1;
    return true;
}

struct search {
    const struct access *access;
    const struct envelope *envelope;
    enum access_effect effect;
    uint16_t persons[ACCESS_ENTRIES_MAX];
    size_t count;
};

static void try_size(const struct search *s, size_t size, struct access_groups *found)
{
    struct access_group group = {.people = &s->access->people, .count = size};
    const struct access_question q = {.access = s->access, .envelope = s->envelope, .group = &group};
    size_t chosen[ACCESS_GROUP_MAX] = {0};
    for (size_t i = 0; i < size; i++)
        chosen[i] = i;

    do {
        for (size_t i = 0; i < size; i++)
            group.persons[i] = s->persons[chosen[i]];
        const struct access_way *way = access_ways_find(&q, s->effect);
        if (way == NULL)
            continue;

        found->total++;
        if (found->total > ACCESS_GROUPS_MAX)
            continue;
        found->at[found->count].group = group;
        found->at[found->count++].way = way;
    } while (advance(chosen, size, s->count));
}

void access_findings_smallest(const struct access *a, const struct envelope *envelope, enum access_effect effect,
                              struct access_groups *ret)
{
    struct search s = {.access = a, .envelope = envelope, .effect = effect};
    uint64_t combinations = 1;
    for (size_t i = 0; i < a->people.count; i++)
        if (a->people.at[i].person == i && matters(a, envelope, i))
            s.persons[s.count++] = (uint16_t)i;

    *ret = (struct access_groups){.count = 0};
    for (size_t size = 1; ret->total == 0 && size <= s.count && size <= ACCESS_GROUP_MAX; size++) {
        combinations = combinations * (s.count - size + 1) / size;
        if (combinations > COMBINATIONS_MAX)
            return;
        try_size(&s, size, ret);
        ret->searched = size;
    }
}

bool access_findings_is_new_reader(const struct access_findings *f, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (f->at[i].way->effect == ACCESS_READS && str_equal(f->at[i].who, f->at[index].who))
            return false;
    return f->at[index].way->effect == ACCESS_READS;
}
