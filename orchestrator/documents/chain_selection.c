/* chain_selection: takes a chain from a file, from the configuration server or from the generator, and checks it. */
#include "orchestrator/documents/chain_selection.h"
#include "common/admission/preference.h"
#include "common/base/cleanup.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/documents/user_text.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/documents/latency_probe.h"
#include <string.h>

#define CHAIN_LIFETIME_MS HOUR_MS /* of generated chains, when the policy allows that much */

static struct chain_world world_of(const struct gather_request *s, const struct document *policy,
                                   const struct document *envelope)
{
    const struct shelf *shelf = depot_shelf(s->depot);
    return (struct chain_world){
        .policy = policy, .envelope = envelope, .roster = shelf_roster(shelf), .status = shelf_status(shelf)};
}

static struct chain_request wish_of(const struct gather_request *s, const char *operation)
{
    return (struct chain_request){.operation = operation,
                                  .now_ms = now_ms(),
                                  .lifetime_ms = CHAIN_LIFETIME_MS,
                                  .needs = s->needs,
                                  .hints = s->health != NULL ? s->health->hints : NULL,
                                  .hint_count = s->health != NULL ? s->health->count : 0,
                                  .explanation = s->explanation};
}

static void explain(const struct gather_request *s, const char *lines, const char *more)
{
    if (s->explanation != NULL)
        buf_printf(s->explanation, "%s%s\n", lines, more);
}

static int check_chain(const struct gather_request *s, struct document *chain, struct document *envelope,
                       struct gather_result *ret, struct err *err)
{
    struct shelf *shelf = depot_shelf(s->depot);
    struct document *policy = shelf_find_hash(shelf, DOCUMENT_POLICY, chain->chain.policy_hash);

    /* A chain must not bring an input for the key, because a server could then choose what is signed. */
    if (chain->chain.input.use != KEY_USE_NONE)
        return err_set(err, ERR_CHAIN, "the chain specifies what to %s, which only the caller may do",
                       context_use_name(chain->chain.input.use));
    if (policy == NULL)
        return err_set(err, ERR_DOCUMENTS, "the policy that the chain names is missing");

    const struct chain_world w = world_of(s, policy, envelope);
    const struct chain_request wish = wish_of(s, chain->chain.operation);
    TRY(chain_check(&w, chain, wish.now_ms, err));
    TRY(chain_meets(&w, chain, &wish, err));

    ret->chain = document_ref(chain);
    ret->policy = document_ref(policy);
    ret->envelope = document_ref(envelope);
    return 0;
}

static bool is_for(const struct document *chain, const char *operation)
{
    return chain->type == DOCUMENT_CHAIN && str_equal(chain->chain.operation, operation);
}

static int try_chain(const struct gather_request *s, const char *operation, struct bytes text, const char *source,
                     struct document *envelope, struct gather_result *ret, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *chain = NULL;
    TRY(document_parse(text, source, &chain, err));
    if (!is_for(chain, operation))
        return err_set(err, ERR_CHAIN, "%s is not a chain for '%s'", source, operation);
    return check_chain(s, chain, envelope, ret, err);
}

static int generate_chain(const struct gather_request *s, const struct chain_request *wish, struct document *envelope,
                          struct gather_result *ret, struct err *err)
{
    const char *policy = envelope->envelope.policy_name;
    const struct chain_world w = world_of(s, shelf_policy_in_force(depot_shelf(s->depot), bytes_str(policy)), envelope);
    if (w.policy == NULL)
        return err_set(err, ERR_DOCUMENTS, "policy '%s' is not active, or the version that the status names is missing",
                       policy);

    CLEANUP(buf_done) struct buf text;
    int rc = chain_choose(&w, wish, &text, err);
    if (rc == 0)
        rc = try_chain(s, wish->operation, buf_view(&text), "generated chain", envelope, ret, err);
    ret->is_generated = rc == 0;
    return rc;
}

/* All members of the envelope are listed, and any of them may serve together. */
static bool leaves_free_choice(const struct gather_result *p)
{
    const struct chain *c = &p->chain->chain;
    for (size_t i = 0; i < c->stage_count; i++)
        if (c->stages[i].count != envelope_stage_of(&p->envelope->envelope, c, i + 1)->count)
            return false;
    return c->lineup == LINEUP_ANY;
}

/* If possible, the walk itself chooses among equal members, and the chain's text is the same for every walk. If the
 * choice of one member restricts another, the generator must choose at random. */
static int generate_spread(const struct gather_request *s, const char *operation, struct document *envelope,
                           struct gather_result *ret, struct err *err)
{
    struct chain_request wish = wish_of(s, operation);
    size_t explained_len = s->explanation != NULL ? s->explanation->len : 0;

    if (s->spread != 0 && !preference_spans_stages(s->needs)) {
        TRY(generate_chain(s, &wish, envelope, ret, err));
        ret->is_spread = leaves_free_choice(ret);
        if (ret->is_spread) {
            explain(s, "equal members take turns: ", "another member may be asked instead of one named here");
            return 0;
        }

        /* The choice is not free, so this chain and its explanation are discarded. */
        document_unref(ret->chain);
        document_unref(ret->policy);
        document_unref(ret->envelope);
        ret->chain = ret->policy = ret->envelope = NULL;
        if (s->explanation != NULL)
            s->explanation->len = explained_len;
    }

    wish.spread = s->spread;
    return generate_chain(s, &wish, envelope, ret, err);
}

static int try_file(const struct gather_request *s, const char *operation, const char *path, struct document *envelope,
                    struct gather_result *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf file = {0};
    TRY(file_read(path, NOTE_MAX, &file, err));

    CLEANUP(buf_done) struct buf text = {0};
    CLEANUP_POINTER(document_unref) struct document *chain = NULL;
    char said[USER_TEXT_NOTICE_MAX];
    TRY(user_text_parse(buf_view(&file), path, &text, said, &chain, err));
    if (!is_for(chain, operation))
        return err_set(err, ERR_USAGE, "%s is not a chain for '%s'", path, operation);
    return check_chain(s, chain, envelope, ret, err);
}

static int chain_from_file(const struct gather_request *s, const char *operation, const char *path,
                           struct document *envelope, struct gather_result *ret, struct err *err)
{
    int rc = try_file(s, operation, path, envelope, ret, err);
    if (rc == ERR_STALE) { /* ERR_STALE suggests a retry, but the file would not change */
        rc = ERR_POLICY;
        if (err != NULL)
            err->code = rc;
    }

    if (rc == 0)
        explain(s, "chosen: the chain in ", path);
    return rc;
}

static int refresh_hints(const struct gather_request *s, const struct document *envelope, struct err *err)
{
    if (s->health == NULL)
        return 0;
    node_hints_expire(s->health, loop_now_ms(s->loop));

    if (s->needs == NULL || s->needs->latency_ms == 0)
        return 0;
    const struct latency_probe_request order = {.loop = s->loop,
                                                .depot = s->depot,
                                                .source = s->config->source,
                                                .envelope = &envelope->envelope,
                                                .needs = s->needs,
                                                .until_ms = s->until_ms};
    return latency_probe_run(&order, s->health, err);
}

static void on_unknown_region(void *notices, const char *region, const char *text)
{
    notices_add(notices,
                &(struct enf_notice){.severity = ENF_WARNING, .what = NOTICES_NEEDS, .name = region, .text = text});
}

int chain_selection_make(const struct gather_request *s, const char *operation, const char *path,
                         struct document *envelope, struct gather_result *ret, struct err *err)
{
    const struct document *roster = shelf_roster(depot_shelf(s->depot));
    if (s->needs != NULL && roster != NULL)
        needs_report_unknown_regions(s->needs, &roster->roster, on_unknown_region, s->notices);

    TRY(refresh_hints(s, envelope, err));
    if (path != NULL)
        return chain_from_file(s, operation, path, envelope, ret, err);

    struct bytes text = depot_chain(s->depot, operation);
    struct err given = {0};
    if (text.len > 0 && try_chain(s, operation, text, "the configured chain", envelope, ret, &given) == 0) {
        explain(s, "chosen: the chain that the operators have written for ", operation);
        ret->is_spread = s->spread != 0 && preference_allows_any_order(ret->chain);
        return 0;
    }
    if (given.code != 0)
        explain(s, "the chain that the operators have written: no: ", given.text);

    /* If the configured chain is not admissible, the policy may still allow others. */
    int rc = generate_spread(s, operation, envelope, ret, err);
    if (rc == ERR_HALTED && given.code == rc) /* both errors have the same message */
        return rc;
    if (rc != 0 && given.code != 0)
        return err_wrap(err, rc, "%s; no other chain is possible", given.text);
    return rc;
}

static bool lists(const struct chain_stage *s, unsigned slot)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->members[i].slot == slot)
            return true;
    return false;
}

static bool uses_other_members(const struct chain *old, const struct chain *c)
{
    if (!str_equal(old->template, c->template) || old->stage_count != c->stage_count)
        return true;

    for (size_t s = 0; s < c->stage_count; s++)
        for (unsigned m = 0; m < c->stages[s].need; m++)
            if (!lists(&old->stages[s], c->stages[s].members[m].slot))
                return true;
    return false;
}

bool chain_selection_retry(const struct gather_request *s, struct gather_result *p)
{
    struct chain_request wish = wish_of(s, p->chain->chain.operation);
    if (!p->is_generated || loop_now_ms(s->loop) >= s->until_ms)
        return false;

    CLEANUP(buf_done) struct buf lines = {.max = CHAIN_MAX};
    wish.only_up = true;
    wish.spread = s->spread;
    wish.explanation = &lines;

    struct gather_result other = {.chain = NULL};
    int rc = generate_chain(s, &wish, p->envelope, &other, NULL);
    bool found = rc == 0 && other.policy == p->policy && uses_other_members(&p->chain->chain, &other.chain->chain);
    document_unref(other.policy);
    document_unref(other.envelope);
    if (!found) {
        document_unref(other.chain);
        return false;
    }

    if (s->explanation != NULL)
        buf_printf(s->explanation, "too few members answered, so the chain was generated again:\n%.*s",
                   PRINTF_BYTES(lines));
    document_unref(p->chain);
    p->chain = other.chain;
    p->is_spread = false;
    return true;
}
