/* describe_short: writes one line for each group of names. */
#include "orchestrator/admin/describe/describe_short.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_names.h"
#include <stdio.h>
#include <string.h>

struct groups {
    json_t *names; /* {GROUP: {VERB: {NAME: whether it has addresses}}} */
    bool has_failed;
};

static void add_traits(const struct roster_node *n, struct description *label)
{
    for (size_t i = 0; i < n->address_count; i++)
        description_add(label, i == 0 ? " at " : " or ", "%s", n->addresses[i]);

    description_add(label, " ", "(region %s", n->region);
    if ((n->roles & NODE_HSM) != 0)
        description_add(label, ", ", "vendor %s", n->vendor);
    description_add(label, "", ")");
}

static void collect(void *groups, struct change_name n)
{
    struct groups *g = groups;
    struct description label = printed_text("%s", n.name);
    if (n.node != NULL)
        add_traits(n.node, &label);

    json_auto_t *part = json_pack("{s{s{sb}}}", n.group, n.verb, label.text, n.node != NULL);
    g->has_failed |= json_object_update_recursive(g->names, part) != 0;
}

/* The signers have typed the names, but not the addresses, so no node is left out. */
static void write_names(json_t *names, struct buf *out)
{
    const size_t count = json_object_size(names);
    size_t shown_count = 0;
    for (EACH_MEMBER(i, names)) {
        if (shown_count >= ACCESS_NAMES_SHOWN && !json_is_true(json_object_iter_value(i)))
            break;
        if (shown_count++ > 0)
            buf_str(out, shown_count == count ? " and " : ", ");
        buf_str(out, json_object_iter_key(i));
    }
    if (shown_count < count)
        buf_printf(out, " and %zu more", count - shown_count);
}

static void add_group(const char *group, json_t *verbs, struct change_words *w)
{
    CLEANUP(buf_done) struct buf text = {.max = CHANGE_MAX};
    for (EACH_MEMBER(verb, verbs)) {
        buf_printf(&text, "%s%s ", text.len > 0 ? "; " : "", json_object_iter_key(verb));
        write_names(json_object_iter_value(verb), &text);
    }
    w->lines[WORDS_CHANGES].failed |= !buf_ok(&text);
    change_words_add(w, WORDS_CHANGES, "%s: %.*s.", group, PRINTF_BYTES(text));
}

/* Deletes what describe_key has put after each name. */
static void delete_keys(const char *network, struct buf *lines)
{
    char start[NAME_MAX_LEN + 4];
    (void)snprintf(start, sizeof(start), " (%s/", network);
    char *at = buf_cstr(lines);
    if (at == NULL)
        return;

    while ((at = strstr(at, start)) != NULL) {
        const size_t len = 2 + strcspn(at + 1, ") \n");
        if (at[len - 1] == ')')
            memmove(at, at + len, strlen(at + len) + 1);
        else
            at++;
    }
    lines->len = strlen((const char *)lines->p);
}

int describe_short(const struct change *c, struct change_words *w, struct err *err)
{
    json_auto_t *names = json_object();
    struct groups groups = {names, false};
    TRY(change_names_each(c, collect, &groups, err));
    if (groups.has_failed)
        return err_nomem(err);

    w->lines[WORDS_CHANGES].len = 0;
    const bool had_all_names = root_find_prefix(&c->base_root->root, "") != NULL;
    if (!had_all_names && root_find_prefix(&change_last_root(c)->root, "") != NULL)
        change_words_add(w, WORDS_CHANGES,
                         "A team without a prefix gets all other names: every one that no prefix covers. If a prefix "
                         "is missing before the = of --team, do not sign.");
    for (EACH_MEMBER(i, names))
        add_group(json_object_iter_key(i), json_object_iter_value(i), w);
    for (size_t i = WORDS_ACCESS; i < WORDS_SECTIONS; i++)
        delete_keys(c->network, &w->lines[i]);
    return 0;
}
