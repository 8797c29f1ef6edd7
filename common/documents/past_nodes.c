/* past_nodes: searches the rosters' texts for the name of a node's log key, and parses only those that have it. */
#include "common/documents/past_nodes.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "common/documents/former_nodes.h"
#include <stdio.h>
#include <string.h>

struct search {
    const struct past_nodes *past;
    const char *name;
    const uint8_t *key; /* for compare_with_past */
    bool has_other_key;
    struct buf newest; /* for past_nodes_find */
    uint64_t newest_version;
};

static bool may_list(const struct search *s, struct bytes note)
{
    char key_name[sizeof(name_text) + sizeof("//log+")];
    (void)snprintf(key_name, sizeof(key_name), "/%s/log+", s->name);
    return bytes_contain(note, key_name);
}

static bool is_authentic(const struct search *s, struct bytes note)
{
    return s->past->is_authentic == NULL || s->past->is_authentic(s->past->source, note);
}

/* Returns the HSM node, or NULL. The caller releases *ret_roster in both cases. */
static const struct roster_node *parse_node(struct bytes note, const char *name, struct document **ret_roster)
{
    struct bytes text;
    if (note_text(note, &text, NULL) != 0 || document_parse(text, "a past roster", ret_roster, NULL) != 0 ||
        (*ret_roster)->type != DOCUMENT_ROSTER)
        return NULL;

    const struct roster_node *n = roster_find(*ret_roster, bytes_str(name));
    return n != NULL && (n->roles & NODE_HSM) != 0 ? n : NULL;
}

static bool keep_newest(void *arg, struct bytes note)
{
    struct search *s = arg;
    struct document_claim claim;
    if (!may_list(s, note) || document_peek(note, &claim, NULL) != 0)
        return true;
    if (claim.version < s->newest_version || !is_authentic(s, note))
        return true;

    s->newest_version = claim.version;
    s->newest.len = 0;
    buf_put(&s->newest, note);
    return true;
}

static void look_up(const struct past_nodes *past, struct past_node *node)
{
    struct search s = {.past = past, .name = node->name};
    struct document *roster = NULL;
    const struct roster_node *n = NULL;
    buf_init(&s.newest, NOTE_MAX);
    if (past->each_roster(past->source, keep_newest, &s) == 0 && buf_ok(&s.newest) && s.newest.len > 0)
        n = parse_node(buf_view(&s.newest), node->name, &roster);

    if (n != NULL) {
        memcpy(node->region, n->region, sizeof(node->region));
        memcpy(node->operator_, n->operator_, sizeof(node->operator_));
        memcpy(node->vendor, n->vendor, sizeof(node->vendor));
    }

    document_unref(roster);
    buf_done(&s.newest);
}

const struct past_node *past_nodes_find(struct past_nodes *past, const char *name)
{
    if (past == NULL || past->each_roster == NULL)
        return NULL;

    struct past_node *node = NULL;
    for (size_t i = 0; i < PAST_NODES_CACHED; i++)
        if (str_equal(past->cache[i].name, name))
            node = &past->cache[i];

    if (node == NULL) {
        node = &past->cache[past->lookup_count++ % PAST_NODES_CACHED];
        *node = (struct past_node){.name = ""};
        WORDS_COPY(node->name, name);
        look_up(past, node);
    }
    return node->operator_[0] != '\0' ? node : NULL;
}

static bool compare_key(void *arg, struct bytes note)
{
    struct search *s = arg;
    CLEANUP_POINTER(document_unref) struct document *roster = NULL;
    const struct roster_node *n = may_list(s, note) ? parse_node(note, s->name, &roster) : NULL;
    s->has_other_key = n != NULL && memcmp(n->log.public, s->key, ED25519_PUBLIC_LEN) != 0 && is_authentic(s, note);
    return !s->has_other_key;
}

/* Returns 0 if every past roster that lists this HSM node has this log key, or if `past` is NULL. */
static int compare_with_past(const struct past_nodes *past, const char *name, const uint8_t key[ED25519_PUBLIC_LEN])
{
    struct search s = {.past = past, .name = name, .key = key};
    if (past != NULL && past->each_roster != NULL)
        TRY(past->each_roster(past->source, compare_key, &s));
    return s.has_other_key ? ERR_EQUIVOCATION : 0;
}

/* ---- a name keeps its log key */

static bool has_other_log_key(const struct roster *roster, const char *node, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct roster_node *present = former_nodes_find_hsm(roster, node);
    bool has_other = present != NULL && memcmp(present->log.public, key, ED25519_PUBLIC_LEN) != 0;
    for (size_t i = 0; i < roster->former_count && !has_other; i++)
        has_other =
            str_equal(roster->former[i].name, node) && memcmp(roster->former[i].log_key, key, ED25519_PUBLIC_LEN) != 0;
    return has_other;
}

/* A key that counts in `last` always passes, because a stored roster may have changed it. */
static int check_log_key(const struct roster *last, const struct roster *next, const struct past_nodes *past,
                         const char *node, const uint8_t key[ED25519_PUBLIC_LEN], struct err *err)
{
    if (former_nodes_has_log_key(last, node, key))
        return 0;

    int rc = ERR_EQUIVOCATION;
    if (!has_other_log_key(last, node, key) && !has_other_log_key(next, node, key))
        rc = compare_with_past(past, node, key);

    if (rc == ERR_EQUIVOCATION)
        return err_set(
            err, rc, "the roster changes the log key of node %s: restore that node's backup, or join under a new name",
            node);
    if (rc != 0)
        return err_set(err, rc, "the past rosters cannot be read: %s", err_advice_text(rc));
    return 0;
}

int past_nodes_check_log_keys(const struct roster *last, const struct roster *next, const struct past_nodes *past,
                              struct err *err)
{
    for (size_t i = 0; i < next->count; i++)
        if ((next->nodes[i].roles & NODE_HSM) != 0)
            TRY(check_log_key(last, next, past, next->nodes[i].name, next->nodes[i].log.public, err));
    for (size_t i = 0; i < next->former_count; i++)
        TRY(check_log_key(last, next, past, next->former[i].name, next->former[i].log_key, err));
    return 0;
}
