/* remote_stored: narrows the search by the layouts, and then reads the versions below one common prefix for each owner.
 */
#include "orchestrator/admin/remote/remote_stored.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdlib.h>

struct searching { /* for one owner */
    const struct remote_stored_search *search;
    const uint8_t *owner;
    bool has_candidates;
    char common[SECRET_NAME_MAX + 1]; /* the longest prefix of all wanted layouts */
};

static bool is_wanted(const struct searching *s, const struct envelope *e)
{
    return e->secret_name[0] != '\0' && memcmp(e->owner, s->owner, sizeof(e->owner)) == 0 &&
           s->search->is_wanted(s->search->arg, e);
}

static void add_candidate(struct searching *s, const char *name)
{
    if (!s->has_candidates)
        WORDS_COPY(s->common, name);
    s->has_candidates = true;

    size_t len = 0;
    for (size_t i = 0; name[i] != '\0' && name[i] == s->common[i]; i++)
        if (name[i] == '/')
            len = i + 1;
    s->common[len] = '\0';
}

static int on_layout(void *searchings, struct document *d, struct err *err)
{
    struct searching *all = searchings;
    (void)err;
    for (size_t i = 0; i < all->search->owner_count; i++)
        if (is_wanted(&all[i], &d->envelope))
            add_candidate(&all[i], d->envelope.secret_name);
    return 0;
}

static int on_version(void *searching, struct document *d, struct err *err)
{
    const struct searching *s = searching;
    (void)err;
    if (is_wanted(s, &d->envelope))
        s->search->visit(s->search->arg, d);
    return 0;
}

/* A closed version with other rules than a later one comes back only with the policy role's signatures. If the later
 * one has the same rules, that one is found. */
static int drop_closed(const struct remote *r, struct remote_envelopes *list, struct err *err)
{
    size_t kept = 0;
    struct remote_envelope latest = {.generation = 0};
    for (size_t i = 0; i < list->count; i++) {
        const struct remote_envelope e = list->at[i];
        if (i == 0 || !remote_batches_is_same_secret(&latest, &e))
            latest = e;

        struct secret_state state;
        TRY(remote_envelopes_state(r, list, e.owner, e.id, &state, err));
        const bool is_closed = secret_state_is_closed(&state, (struct secret_version){e.generation, e.origin});
        if (e.generation >= state.blocked_below && !(is_closed && e.generation < latest.generation))
            list->at[kept++] = e;
    }
    list->count = kept;
    return 0;
}

static int read_versions(struct remote *r, struct searching *s, struct err *err)
{
    CLEANUP(remote_envelopes_done) struct remote_envelopes list = {0};
    TRY(remote_envelopes_list_prefix(r, s->owner, s->common, true, &list, err));
    TRY(drop_closed(r, &list, err));
    return list.count > 0 ? remote_batches_fetch(r, list.at, list.count, on_version, s, err) : 0;
}

int remote_stored_each(struct remote *r, const struct remote_stored_search *search, struct err *err)
{
    struct searching *all = alloc_zeroed(search->owner_count, sizeof(*all));
    for (size_t i = 0; i < search->owner_count; i++)
        all[i] = (struct searching){.search = search, .owner = search->owners[i]};
    const bool has_layouts =
        remote_envelopes_each_layout(r, search->policies, search->policy_count, on_layout, all, &(struct err){0}) == 0;

    int rc = 0;
    for (size_t i = 0; i < search->owner_count; i++) {
        struct err why = {0};
        if (!has_layouts)
            all[i] = (struct searching){.search = search, .owner = search->owners[i], .has_candidates = true};
        if (all[i].has_candidates && read_versions(r, &all[i], &why) != 0)
            rc = err_set(err, why.code, "%s", why.text);
    }
    free(all);
    return rc;
}
