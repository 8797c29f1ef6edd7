/* signer_lease: asks all nodes for the lease, and returns a minority so that another signer can get a majority. */
#include "orchestrator/admin/signer/signer_lease.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/rng.h"

#define EXTEND_MS 2000u

int signer_lease_init(struct signer_lease *l, struct err *err)
{
    struct rng rng = rng_system();
    *l = (struct signer_lease){.is_held = false};
    if (rng.fill(rng.arg, l->holder, sizeof(l->holder)) != 0)
        return err_set(err, ERR_INTERNAL, "no random numbers");
    return 0;
}

static int find_name(struct signer_lease *l, const struct remote *r, struct err *err)
{
    const struct document *root = shelf_root(r->shelf);
    const struct role_keys *role = &root->root.role[ROLE_STATUS];
    for (size_t i = 0; i < role->count; i++) {
        const char *name = role->keys[i].name;
        size_t len = strlen(name), max = sizeof(l->name) - 1;
        if (memcmp(role->keys[i].public, r->key->signer.public, ED25519_PUBLIC_LEN) != 0)
            continue;

        words_copy(l->name, sizeof(l->name), len > max ? name + len - max : name);
        if (role->threshold != 1)
            return err_set(err, ERR_USAGE, "the status role needs %u signatures, and a signer has one key",
                           role->threshold);
        return 0;
    }
    return err_set(err, ERR_USAGE, "this key is not a status key of root %llu; waiting for a change that adds it",
                   (unsigned long long)root->version);
}

static void note_other(struct signer_lease *l, struct bytes name)
{
    size_t len = min_size(name.len, sizeof(l->other) - 1);
    for (size_t i = 0; i < len; i++)
        l->other[i] = (char)(name.p[i] > ' ' && name.p[i] <= '~' ? name.p[i] : '?');
    l->other[len] = '\0';
}

/* Returns the number of nodes that agreed. */
static size_t ask(struct signer_lease *l, struct remote *r, uint64_t duration_ms)
{
    const struct message m = {.type = MESSAGE_LEASE, .lease = {BYTES_OF(l->holder), bytes_str(l->name), duration_ms}};
    size_t granted = 0;
    (void)remote_ask_all(r, &m, MESSAGE_LEASED, REMOTE_WAIT_MAJORITY);
    for (size_t i = 0; i < r->count; i++)
        granted += r->nodes[i]->answer != NULL && r->nodes[i]->answer->leased.code == 0;
    return granted;
}

/* A standby only reads the Views, so that it does not take the lease of a node that has just restarted. Returns how
 * many nodes name no signer. */
static size_t read_views(struct signer_lease *l, const struct remote *r)
{
    size_t free_count = 0;
    l->other[0] = '\0';
    for (size_t i = 0; i < r->count; i++) {
        const struct message *view = r->nodes[i]->view;
        if (view != NULL && view->view.signer.len == 0)
            free_count++;
        else if (view != NULL)
            note_other(l, view->view.signer);
    }
    return free_count;
}

int signer_lease_poll(struct signer_lease *l, struct remote *r, struct err *err)
{
    uint64_t now_ms = clock_system_monotonic_ms();
    int rc = find_name(l, r, err);
    if (rc != 0) {
        l->is_held = false;
        return rc;
    }

    if (!l->is_held) {
        const size_t free_count = read_views(l, r);
        if (free_count < r->majority)
            return 0;
    }
    if (now_ms < l->next_request_ms)
        return 0;

    l->is_held = ask(l, r, SIGNER_LEASE_MS) >= r->majority;
    l->next_request_ms = now_ms + EXTEND_MS;
    if (l->is_held)
        return 0;

    struct rng rng = rng_system();
    uint8_t jitter = 0; /* two signers that have split the nodes must not collide again */
    (void)rng.fill(rng.arg, &jitter, sizeof(jitter));
    signer_lease_release(l, r, (uint64_t)jitter * 12);
    return 0;
}

void signer_lease_release(struct signer_lease *l, struct remote *r, uint64_t pause_ms)
{
    if (l->name[0] != '\0')
        (void)ask(l, r, 0);
    l->is_held = false;
    l->next_request_ms = clock_system_monotonic_ms() + pause_ms;
}
