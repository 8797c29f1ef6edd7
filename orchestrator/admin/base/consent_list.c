/* consent_list: merges what the repairs of many envelopes need from each node. */
#include "orchestrator/admin/base/consent_list.h"
#include "common/documents/repair.h"
#include "common/documents/roster_keys.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdio.h>
#include <string.h>

static void party_word(const struct document *roster, const char *node, const uint8_t seal[EC_POINT_LEN],
                       char ret[CONSENT_WORD_MAX])
{
    const struct bytes mlkem = roster_find(roster, bytes_str(node))->mlkem;
    uint8_t hash[HASH_LEN], fingerprint[PARTY_FINGERPRINT_LEN];
    char hex[2 * PARTY_FINGERPRINT_LEN + 1];
    sha256(mlkem, hash);
    context_party(bytes_str(roster->network), bytes_str(node), seal, mlkem.len > 0 ? BYTES_OF(hash) : BYTES_NONE,
                  fingerprint);

    hex_encode(BYTES_OF(fingerprint), hex);
    (void)snprintf(ret, CONSENT_WORD_MAX, "%.*s=%s", (int)NAME_MAX_LEN, node, hex);
}

/* What does not fit is left out. A later run lists it, after the other repairs are done. */
static void add_word(struct consent_words *words, const char *word)
{
    for (size_t i = 0; i < words->count; i++)
        if (str_equal(words->at[i], word))
            return;
    if (words->count < CLI_LIST_MAX)
        words_copy(words->at[words->count++], CONSENT_WORD_MAX, word);
}

static int find_or_add(struct consent_list *l, const struct chain_world *w, const struct repair_route *route,
                       const char *node, struct wanted_consent **ret, struct err *err)
{
    for (size_t i = 0; i < l->count; i++) {
        *ret = l->at[i];
        if (str_equal(l->at[i]->node, node) && str_equal(l->at[i]->replaced, route->holder->node))
            return 0;
    }

    if (l->count == CONSENT_LIST_COUNT_MAX)
        return err_set(err, ERR_FULL, "the repairs need more than %u consents", CONSENT_LIST_COUNT_MAX);
    struct wanted_consent *c = alloc_in(&l->memory, 1, sizeof(*c));

    WORDS_COPY(c->node, node);
    WORDS_COPY(c->operator_, roster_find(w->roster, bytes_str(node))->operator_);
    WORDS_COPY(c->replaced, route->holder->node);
    WORDS_COPY(c->successor, route->successor->name);
    party_word(w->roster, c->successor, roster_keys_newest_seal(route->successor), c->successor_word);
    *ret = l->at[l->count++] = c;
    return 0;
}

static void add_helpers(struct wanted_consent *c, const struct chain_world *w, const struct envelope_stage *s)
{
    char word[CONSENT_WORD_MAX];
    add_word(&c->policies, w->policy->name);

    for (size_t i = 0; i < s->count; i++) {
        const struct envelope_member *m = &s->members[i];
        if (str_equal(m->node, c->node) || !repair_is_in_service(m, w->roster, w->status))
            continue;
        party_word(w->roster, m->node, m->seal, word);
        add_word(&c->helpers, word);
    }
}

static bool has_successor_for_other_node(const struct consent_list *l, const struct repair_route *route)
{
    for (size_t i = 0; i < l->count; i++)
        if (str_equal(l->at[i]->successor, route->successor->name) &&
            !str_equal(l->at[i]->replaced, route->holder->node))
            return true;
    return false;
}

int consent_list_add(struct consent_list *l, const struct chain_world *w, const struct repair_route *route,
                     uint32_t missing, struct err *err)
{
    const struct envelope_stage *s = &w->envelope->envelope.stages[route->stage];
    const bool only_holder = s->need == 1 && route->donor == route->holder;
    if (route->method == REPAIR_BY_RESEAL || has_successor_for_other_node(l, route))
        return 0;

    for (size_t i = 0; i < s->count; i++) {
        const struct envelope_member *m = &s->members[i];
        struct wanted_consent *c = NULL;
        if (!repair_is_in_service(m, w->roster, w->status) || (only_holder && m != route->holder))
            continue;

        TRY(find_or_add(l, w, route, m->node, &c, err));
        if (!str_equal(c->successor, route->successor->name))
            continue;

        c->need = s->need > c->need ? s->need : c->need;
        c->is_missing = c->is_missing || (missing >> m->slot & 1) != 0;
        if (route->method == REPAIR_BY_REBUILD)
            add_helpers(c, w, s);
    }
    return 0;
}

void consent_list_done(struct consent_list *l)
{
    arena_done(&l->memory);
    l->count = 0;
}

size_t consent_list_arguments(const struct wanted_consent *c, const char *ret[CONSENT_ARGUMENTS_MAX])
{
    size_t count = 0;
    ret[count++] = "--replace";
    ret[count++] = c->replaced;
    ret[count++] = "--successor";
    ret[count++] = c->successor_word;
    for (size_t i = 0; i < c->helpers.count; i++) {
        ret[count++] = "--helper";
        ret[count++] = c->helpers.at[i];
    }
    for (size_t i = 0; i < c->policies.count; i++) {
        ret[count++] = "--in-memory";
        ret[count++] = c->policies.at[i];
    }
    return count;
}

void consent_list_write_command(const struct wanted_consent *c, struct buf *out)
{
    const char *arguments[CONSENT_ARGUMENTS_MAX];
    size_t count = consent_list_arguments(c, arguments);
    buf_str(out, "enfilade node consent");
    for (size_t i = 0; i < count; i++)
        buf_printf(out, " %s", arguments[i]);
}
