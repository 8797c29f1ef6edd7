/* members_tolerance: builds the envelope that a put would store, without shares, and counts what it tolerates. */
#include "common/base/cleanup.h"
#include "common/documents/roster_keys.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/admin/base/alloc.h"
#include <string.h>

static struct envelope_stage make_stage(const struct document *roster, const struct seal_stage *chosen,
                                        struct arena *memory)
{
    struct envelope_stage stage = {.need = chosen->need, .count = chosen->count};
    WORDS_COPY(stage.name, chosen->name);
    stage.members = alloc_in(memory, chosen->count, sizeof(*stage.members));

    for (size_t i = 0; i < chosen->count; i++) {
        const struct roster_node *node = roster_find(roster, bytes_str(chosen->nodes[i]));
        WORDS_COPY(stage.members[i].node, node->name);
        memcpy(stage.members[i].seal, roster_keys_newest_seal(node), EC_POINT_LEN);
        stage.members[i].profile = node->profile;
        stage.members[i].slot = (unsigned)i + 1;
    }
    return stage;
}

struct document *members_envelope(const struct document *roster, const struct seal_stage *stages, size_t count,
                                  struct arena *memory)
{
    struct document *d = alloc_in(memory, 1, sizeof(*d));
    d->type = DOCUMENT_ENVELOPE;

    struct envelope *e = &d->envelope;
    e->stages = alloc_in(memory, count, sizeof(*e->stages));
    e->sharings = alloc_in(memory, count, sizeof(*e->sharings));
    e->stage_count = count;

    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !str_equal(stages[i].template, stages[i - 1].template))
            e->sharings[e->sharing_count++].stages = &e->stages[i];

        struct envelope_sharing *sharing = &e->sharings[e->sharing_count - 1];
        WORDS_COPY(sharing->template, stages[i].template);
        sharing->stages[sharing->stage_count++] = make_stage(roster, &stages[i], memory);
    }
    return d;
}

size_t members_count_nodes(const struct roster *roster, enum node_role role)
{
    size_t count = 0;
    for (size_t i = 0; roster != NULL && i < roster->count; i++)
        count += (roster->nodes[i].roles & role) != 0;
    return count;
}

/* A node does not mirror itself, and one that is leaving is about to be no mirror. */
static size_t count_mirrors(const struct members_request *r)
{
    size_t count = 0;
    for (size_t i = 0; i < r->roster->roster.count; i++)
        count += (r->roster->roster.nodes[i].roles & NODE_MIRROR) != 0 && (r->is_leaving == NULL || !r->is_leaving[i]);
    return count > COMMITTEE_MAX ? COMMITTEE_MAX : count - (count > 0);
}

struct tolerance members_count_spares(const struct members_request *r, const struct seal_stage *stages, size_t count)
{
    CLEANUP(arena_done) struct arena memory = {0};
    const struct document *d = members_envelope(r->roster, stages, count, &memory);

    struct tolerance least = {.margin = 0};
    tolerance_add_mirrors(&least, tolerance_audit_level(r->policy), count_mirrors(r), count_mirrors(r));

    const struct tolerance_question q = {{.roster = r->roster}, r->policy, .envelope = d};
    const struct tolerance of_members = tolerance_of_envelope(&q, NULL);
    tolerance_add(&least, &of_members);
    return least;
}

struct tolerance members_tolerance(struct members_request r)
{
    static const struct document no_status;
    CLEANUP(arena_done) struct arena memory = {0};
    bool *is_attested = alloc_in(&memory, r.roster->roster.count + 1, sizeof(bool));
    memset(is_attested, true, r.roster->roster.count);
    r.is_attested = is_attested;
    if (r.status == NULL)
        r.status = &no_status;

    struct seal_stage *stages = alloc_in(&memory, STAGES_ALL_MAX, sizeof(*stages));
    size_t count = 0;
    struct err why = {0};
    if (members_choose(&r, stages, &count, &why) == 0)
        return members_count_spares(&r, stages, count);

    struct tolerance none = {.margin = -1};
    WORDS_COPY(none.why, why.text);
    return none;
}

bool members_include(const struct envelope_stage *stage, const char *node)
{
    for (size_t i = 0; i < stage->count; i++)
        if (str_equal(stage->members[i].node, node))
            return true;
    return false;
}
