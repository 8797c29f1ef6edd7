/* describe_short: writes one line for each group of names. */
#include "orchestrator/admin/change/describe_short.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/change/change_names.h"
#include <stdio.h>
#include <string.h>

struct groups {
    json_t *names; /* {GROUP: {VERB: {NAME: true}}} */
    bool has_failed;
};

static void collect(void *groups, const char *group, const char *verb, const char *name)
{
    struct groups *g = groups;
    json_auto_t *part = json_pack("{s{s{sb}}}", group, verb, name, true);
    g->has_failed |= json_object_update_recursive(g->names, part) != 0;
}

static void add_group(const char *group, json_t *verbs, struct change_words *w)
{
    struct description text = {""};
    for (EACH_MEMBER(verb, verbs)) {
        struct access_names names = {.count = 0};
        for (EACH_MEMBER(name, json_object_iter_value(verb)))
            access_names_add(&names, json_object_iter_key(name));
        description_add(&text, "; ", "%s %s", json_object_iter_key(verb), access_names_describe(&names).text);
    }
    change_words_add(w, WORDS_CHANGES, "%s: %s.", group, text.text);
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
    for (EACH_MEMBER(i, names))
        add_group(json_object_iter_key(i), json_object_iter_value(i), w);
    for (size_t i = WORDS_ACCESS; i < WORDS_SECTIONS; i++)
        delete_keys(c->network, &w->lines[i]);
    return 0;
}
