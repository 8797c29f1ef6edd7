/* signing_keys: asks tokend for the list, with one request at a time. */
#include "node/base/signing_keys.h"
#include "common/admission/key_ids.h"
#include "common/base/duration.h"
#include "node/token/ids.h"
#include <string.h>
#include <sys/stat.h>

#define DEADLINE_MS 10000u
#define RETRY_MS 10000u
#define PERIOD_MS (10 * MINUTE_MS) /* a vendor's tool can change the keys without tokend */

static uint64_t read_socket_ns(const struct node *n)
{
    struct stat st;
    if (n->config->socket == NULL || stat(n->config->socket, &st) != 0)
        return 0;
    return (uint64_t)st.st_mtim.tv_sec * 1000000000U + (uint64_t)st.st_mtim.tv_nsec;
}

static void on_listed(void *node, const struct message *reply, const struct err *)
{
    struct node *n = node;
    struct signing_keys *k = &n->signing_keys;
    k->is_asking = false;
    k->is_known = false;
    k->next_ms = clock_monotonic_ms(&n->clock) + (reply != NULL ? PERIOD_MS : RETRY_MS);

    if (reply == NULL || reply->token_public.signing_keys.len > sizeof(k->ids))
        return;

    k->is_known = true;
    k->len = reply->token_public.signing_keys.len;
    if (k->len > 0)
        memcpy(k->ids, reply->token_public.signing_keys.p, k->len);
}

void signing_keys_tick(struct node *n)
{
    struct signing_keys *k = &n->signing_keys;
    const uint64_t socket_ns = read_socket_ns(n);
    const bool has_changed = socket_ns != k->socket_ns;
    if (k->is_asking || (!has_changed && clock_monotonic_ms(&n->clock) < k->next_ms))
        return;

    k->is_known = k->is_known && !has_changed;
    k->socket_ns = socket_ns;

    struct message m = {.type = MESSAGE_TOKEN_PUBLIC_GET, .token_public_get.with_unprotected = IDS_OF_ALL_KEYS};
    k->is_asking = n->token->ask(n->token, &m, DEADLINE_MS, on_listed, n) == 0;
    if (!k->is_asking)
        k->next_ms = 0;
}

bool signing_keys_list(const struct node *n, struct bytes *ret_ids)
{
    const struct signing_keys *k = &n->signing_keys;
    if (!k->is_known || k->socket_ns == 0 || k->socket_ns != read_socket_ns(n))
        return false;

    *ret_ids = BYTES(k->ids, k->len);
    return true;
}

int signing_keys_check(struct node *n, const struct document *envelope, struct err *err)
{
    struct bytes ids;
    if (!signing_keys_list(n, &ids) || key_ids_include(ids, envelope))
        return 0;

    n->signing_keys.next_ms = 0;
    return err_set(err, ERR_KEYS,
                   "the HSM lacks this key. It was removed, or the node was restored from an earlier backup");
}
