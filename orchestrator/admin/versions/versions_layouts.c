/* versions_layouts: uses one version of each layout to find out which versions need to be read. */
#include "common/base/cleanup.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/versions/versions_cache.h"
#include "orchestrator/admin/versions/versions_inside.h"
#include <stdlib.h>
#include <string.h>

#define FEW_OWNERS 16u           /* for more, and most of the layouts, one list of all versions is cheaper */
#define SEPARATE_POLICIES_MAX 8u /* each costs two round trips */

static int each_sample_of(struct remote *r, const char *policy, versions_visit_sample visit, void *arg, struct err *err)
{
    CLEANUP(remote_envelopes_done) struct remote_envelopes list = {0};
    TRY(remote_envelopes_list_layouts(r, policy, &list, err));
    return versions_cache_fetch(r, list.at, list.count, visit, arg, err);
}

/* It fails unless the nodes agree and every sample arrives. */
static int each_sample(const struct versions_query *q, versions_visit_sample visit, void *arg, struct err *err)
{
    if (q->policy_count == 0 || q->policy_count > SEPARATE_POLICIES_MAX)
        return each_sample_of(q->remote, "", visit, arg, err);

    for (size_t i = 0; i < q->policy_count; i++)
        TRY(each_sample_of(q->remote, q->policies[i], visit, arg, err));
    return 0;
}

/* ---- the versions of some layouts */

struct place {
    uint8_t owner[ED25519_PUBLIC_LEN];
    char prefix[SECRET_NAME_MAX + 1]; /* the longest one of all wanted layouts */
};

struct narrowing {
    const struct versions_query *query;
    struct place *places;
    size_t place_count, layout_count, wanted_count;
};

static struct place *place_for(struct narrowing *k, const struct envelope *e)
{
    for (size_t i = 0; i < k->place_count; i++)
        if (memcmp(k->places[i].owner, e->owner, sizeof(e->owner)) == 0)
            return &k->places[i];

    k->places = alloc_resize(k->places, k->place_count + 1, sizeof(*k->places));
    struct place *p = &k->places[k->place_count++];
    memcpy(p->owner, e->owner, sizeof(p->owner));
    WORDS_COPY(p->prefix, e->secret_name);
    return p;
}

/* A layout includes a name up to its last slash. */
static int add_if_wanted(void *narrowing, struct document *sample, struct err *)
{
    struct narrowing *k = narrowing;
    k->layout_count++;
    if (!k->query->wants_layout(k->query->arg, sample))
        return 0;

    k->wanted_count++;
    struct place *p = place_for(k, &sample->envelope);
    const char *name = sample->envelope.secret_name;
    size_t len = 0;
    for (size_t i = 0; name[i] != '\0' && name[i] == p->prefix[i]; i++)
        if (name[i] == '/')
            len = i + 1;
    p->prefix[len] = '\0';
    return 0;
}

/* Returns false if every version must be read. The nodes do not list by layout or prefix what is set aside. */
static bool narrow(struct narrowing *k)
{
    const struct versions_query *q = k->query;
    if (q->remote == NULL || q->wants_layout == NULL || q->scope == VERSIONS_ALL)
        return false;
    if (each_sample(q, add_if_wanted, k, &(struct err){0}) != 0)
        return false;
    return k->place_count <= FEW_OWNERS || q->policy_count > 0 || k->wanted_count <= k->layout_count / 2;
}

static int read_places(const struct narrowing *k, versions_visit visit, struct err *err)
{
    struct versions_query q = *k->query;
    for (const struct place *p = k->places; p < k->places + k->place_count; p++) {
        q.owner = p->owner;
        q.prefix = p->prefix;
        TRY(versions_read(&q, visit, q.arg, err));
    }
    return 0;
}

int versions_each(const struct versions_query *q, versions_visit visit, struct err *err)
{
    struct narrowing k = {.query = q};
    const bool is_narrow = narrow(&k);
    const int rc = is_narrow ? read_places(&k, visit, err) : versions_read(q, visit, q->arg, err);
    free(k.places);

    if (rc == 0 && !is_narrow && q->remote != NULL && q->shows_progress)
        (void)!remote_envelopes_sync(q->remote, NULL); /* for later commands with --offline */
    return rc;
}

/* ---- only the layouts */

struct sampling {
    versions_visit_sample visit;
    void *arg;
    int rc; /* of the last visit */
};

static int visit_sample(void *sampling, struct document *sample, struct err *err)
{
    struct sampling *k = sampling;
    k->rc = k->visit(k->arg, sample, err);
    return k->rc;
}

static int visit_as_sample(void *sampling, const struct stored_version *v, struct err *err)
{
    return visit_sample(sampling, v->envelope, err);
}

int versions_each_layout(const struct versions_query *q, versions_visit_sample visit, struct err *err)
{
    struct sampling k = {visit, q->arg, 0};
    const int rc = each_sample(q, visit_sample, &k, err);
    if (rc == 0 || k.rc != 0 || q->is_best_effort)
        return rc;

    *err = (struct err){0};
    return versions_read(&(struct versions_query){q->remote, .scope = VERSIONS_NOT_SET_ASIDE}, visit_as_sample, &k,
                         err);
}
