/* payload_download: takes the whole payload from one node, so that a wrong hash identifies the node that caused it. */
#include "orchestrator/walk/payload_download.h"
#include "common/base/macros.h"
#include "common/base/rng.h"
#include "common/dial/payload_fetch.h"
#include "common/documents/payload_holders.h"
#include "orchestrator/base/loop.h"
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define ROUNDS 4u /* a holder may receive the envelope a moment later than the workload */
#define ROUND_PAUSE_MS 700u
#define REASONS_MAX 600u
#define CHUNKS_AHEAD 15u /* 8 MiB for each round trip. They wait in the sockets, and take no memory here */

int payload_temporary_file(const char *directory, FILE **ret, struct err *err)
{
    const char *const places[] = {directory, secure_getenv("TMPDIR"), "/var/tmp", "/tmp"};
    int fd = -1;
    for (size_t i = 0; fd < 0 && i < COUNT_OF(places); i++)
        if (places[i] != NULL)
            fd = open(places[i], O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (fd < 0)
        fd = memfd_create("payload", MFD_CLOEXEC);

    FILE *file = fd >= 0 ? fdopen(fd, "w+") : NULL;
    if (file == NULL) {
        int rc = err_set(err, ERR_IO, "cannot create a temporary file: %s", strerror(errno));
        if (fd >= 0)
            (void)close(fd);
        return rc;
    }
    *ret = file;
    return 0;
}

struct attempt {
    const struct document *envelope;
    FILE *file;
    EVP_MD_CTX *hash;
    uint64_t received;
    bool is_waiting;
    bool is_final; /* a write has failed, the deadline has passed or the call was cancelled: no other node can help */
    struct err err;
};

static void fail_locally(struct attempt *a)
{
    a->is_final = true;
    (void)err_set(&a->err, ERR_IO,
                  "cannot write the download to a temporary file in the state directory or $TMPDIR: %s",
                  strerror(errno));
}

static void on_chunk(void *arg, struct bytes chunk, const struct err *err)
{
    struct attempt *a = arg;
    if (a->err.code != 0) /* further answers may arrive before the loop returns */
        return;

    a->is_waiting = false;
    a->received += chunk.len;
    if (err != NULL) {
        a->err = *err;
        return;
    }

    if (fwrite(chunk.p, 1, chunk.len, a->file) != chunk.len || fflush(a->file) != 0) {
        fail_locally(a);
        return;
    }

    if (EVP_DigestUpdate(a->hash, chunk.p, chunk.len) != 1)
        (void)err_set(&a->err, ERR_INTERNAL, "cannot hash the payload");
}

static int await_chunk(const struct payload_download *d, struct attempt *a)
{
    uint64_t began_ms = loop_now_ms(d->loop), len = a->envelope->envelope.payload_len;
    a->is_waiting = true;
    if (!loop_run_while(d->loop, &a->is_waiting, *d->until_ms)) {
        a->is_final = true;
        if (loop_is_cancelled(d->loop))
            return err_plain(&a->err, ERR_CANCELLED);
        return err_set(&a->err, ERR_DEADLINE,
                       "only %llu of the secret's %llu bytes were downloaded in time; raise deadline_s in client.yaml",
                       (unsigned long long)a->received, (unsigned long long)len);
    }

    if (a->err.code == 0 && d->progress != NULL) {
        *d->until_ms += loop_now_ms(d->loop) - began_ms;
        d->progress(a->received, len);
    }
    return a->err.code;
}

static int receive_chunks(const struct payload_download *d, struct payload_fetch *fetch, struct attempt *a)
{
    TRY(await_chunk(d, a));
    while (a->received < a->envelope->envelope.payload_len) {
        TRY(payload_fetch_next(fetch, &a->err));
        TRY(await_chunk(d, a));
    }
    return 0;
}

static int download_from(const struct payload_download *d, const struct roster_node *node, struct attempt *a)
{
    const struct envelope *e = &a->envelope->envelope;
    struct payload_fetch_order order = {
        .len = e->payload_len, .ahead_count = CHUNKS_AHEAD, .on_chunk = on_chunk, .arg = a};
    struct dial_target target = {.node = node, .source = d->config->source, .proxy = d->config->proxy};

    for (size_t i = 0; i < d->config->server_count; i++)
        if (str_equal(d->config->servers[i].node, node->name))
            target.address = d->config->servers[i].address;

    memcpy(order.envelope_hash, a->envelope->hash, HASH_LEN);

    a->received = 0;
    a->err = (struct err){.code = 0};
    if (fseek(a->file, 0, SEEK_SET) != 0 || EVP_DigestInit_ex(a->hash, EVP_sha256(), NULL) != 1)
        return err_set(&a->err, ERR_IO, "cannot start the download");

    struct tls_context *tls = NULL;
    struct payload_fetch *fetch = NULL;
    TRY(depot_tls(d->depot, &tls, &a->err));
    int rc = payload_fetch_start(d->loop, tls, &target, &order, &fetch, &a->err);
    if (rc == 0)
        rc = receive_chunks(d, fetch, a);
    payload_fetch_free(fetch);
    TRY(rc);

    /* The envelope is signed, so its hash keeps a node from replacing the payload. */
    uint8_t hash[HASH_LEN];
    if (EVP_DigestFinal_ex(a->hash, hash, NULL) != 1 || !hash_equal(hash, e->payload_hash))
        return err_set(&a->err, ERR_PAYLOAD, "its copy does not have the hash that the envelope names");
    return 0;
}

/* The first holder is chosen at random. That spreads the load, and a slow holder cannot delay every download. */
static void find_sources(const struct payload_download *d, const struct envelope *e, struct payload_holders *ret)
{
    const struct shelf *shelf = depot_shelf(d->depot);
    const struct rng rng = rng_system();
    uint8_t random = 0;
    payload_holders_find(shelf_roster(shelf), shelf_last_status(shelf), e->payload_hash, ret);
    if (ret->holder_count == 0 || d->config->keeps_order || rng.fill(rng.arg, &random, 1) != 0)
        return;

    const struct roster_node *first = ret->at[random % ret->holder_count];
    ret->at[random % ret->holder_count] = ret->at[0];
    ret->at[0] = first;
}

static int download(const struct payload_download *d, struct attempt *a, struct err *err)
{
    struct payload_holders sources;
    char reasons[REASONS_MAX] = "";
    bool is_damaged[PAYLOAD_CANDIDATES_MAX] = {false};

    find_sources(d, &a->envelope->envelope, &sources);
    for (size_t turn = 0; sources.count > 0 && turn < ROUNDS * sources.count; turn++) {
        size_t i = turn % sources.count, used = strlen(reasons);
        if (i == 0 && turn > 0)
            loop_pause(d->loop, ROUND_PAUSE_MS);
        if (is_damaged[i])
            continue;

        int rc = download_from(d, sources.at[i], a);
        if (rc == 0)
            return 0;
        if (a->is_final)
            return err_set(err, rc, "%s", a->err.text);

        is_damaged[i] = rc == ERR_PAYLOAD;
        if (turn < sources.count)
            (void)snprintf(reasons + used, sizeof(reasons) - used, "%s%s: %.200s", used > 0 ? "; " : "",
                           sources.at[i]->name, a->err.text);
    }
    return err_set(err, ERR_UNAVAILABLE, "no node delivered the secret's payload (%s)", reasons);
}

int payload_download(const struct payload_download *d, const struct document *envelope, struct payload_source *ret,
                     struct err *err)
{
    struct err why = {.code = 0};
    int rc = payload_find(envelope, d->config->payload, ret, &why);
    if (rc == 0)
        return 0;
    if (rc != ERR_NOT_FOUND || !payload_is_on_nodes(&envelope->envelope))
        return err_set(err, rc, "%s", why.text);

    TRY(payload_temporary_file(d->config->state, &ret->file, err));
    struct attempt a = {.envelope = envelope, .file = ret->file, .hash = EVP_MD_CTX_new()};
    if (a.hash == NULL)
        return err_nomem(err);
    rc = download(d, &a, err);
    EVP_MD_CTX_free(a.hash);
    TRY(rc);

    if (fseek(ret->file, 0, SEEK_SET) != 0)
        return err_set(err, ERR_IO, "cannot read the download: %s", strerror(errno));
    return 0;
}
