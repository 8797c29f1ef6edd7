/* gramine: the attester for SGX enclaves that run under Gramine, through the files in /dev/attestation.
 *
 * Closing `user_report_data` stores the value for the whole process, and opening `quote` makes a quote with it. Source:
 * Gramine, libos/src/fs/dev/attestation.c. */
#include "common/base/cleanup.h"
#include "orchestrator/attest/evidence_dir.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FOLDER_DEFAULT "/dev/attestation"
#define TYPE_MAX 32
#define REPORT_DATA_AT 368 /* in a quote of version 3 or 4 */
#define V5_SHIFT 6         /* version 5 has the body's type and size before it */
#define TRIES 3

struct gramine {
    int folder;
};

/* Gramine does not synchronise these files. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* `auto` skips an enclave without DCAP, because the error is ERR_NOT_FOUND. */
static int check_type(int folder, const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf type = {.max = TYPE_MAX};
    int error = evidence_dir_read_file(folder, "attestation_type", &type);
    bool is_dcap = bytes_is(buf_view(&type), "dcap");

    if (error != 0)
        return err_set(err, ERR_NOT_FOUND, "%s/attestation_type: %s: start the program with gramine-sgx", path,
                       strerror(error));
    if (!is_dcap)
        return err_set(err, ERR_NOT_FOUND, "set sgx.remote_attestation = \"dcap\" in the enclave's manifest");
    return 0;
}

static int gramine_open(const char *const *settings, void **ret, struct err *err)
{
    const char *path = settings_text(settings, "attestation", FOLDER_DEFAULT);
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0)
        return err_set(err, ERR_NOT_FOUND, "%s: %s: start the program with gramine-sgx", path, strerror(errno));

    struct gramine *g = malloc(sizeof(*g));
    int rc = g != NULL ? check_type(folder, path, err) : ERR_NOMEM;
    if (rc != 0) {
        (void)close(folder);
        free(g);
        return rc;
    }

    g->folder = folder;
    *ret = g;
    return 0;
}

static void gramine_close(void *attester)
{
    struct gramine *g = attester;
    (void)close(g->folder);
    free(g);
}

static bool is_bound(struct bytes quote, const uint8_t *bind)
{
    size_t at = REPORT_DATA_AT + (quote.len > 0 && quote.p[0] == 5 ? V5_SHIFT : 0);
    return quote.len >= at + ATTEST_BIND_LEN && memcmp(quote.p + at, bind, ATTEST_BIND_LEN) == 0;
}

/* Returns ERR_BUSY if other code of this process wrote its own report data in between. */
static int ask(const struct gramine *g, const uint8_t *bind, struct buf *quote, struct err *err)
{
    int fd = openat(g->folder, "user_report_data", O_WRONLY | O_CLOEXEC);
    int error = fd < 0 || write(fd, bind, ATTEST_BIND_LEN) < 0 ? errno : 0;
    if (fd >= 0)
        (void)close(fd);
    if (error != 0)
        return err_set(err, ERR_IO, "user_report_data: %s", strerror(error));

    error = evidence_dir_read_file(g->folder, "quote", quote);
    if (error != 0)
        return err_set(err, error == EFBIG ? ERR_IO : ERR_UNAVAILABLE,
                       "quote: %s: is aesmd running on the host, and can it reach its PCCS?", strerror(error));
    return is_bound(buf_view(quote), bind) ? 0 : ERR_BUSY;
}

static int gramine_make(void *attester, const struct attest_job *job, struct buf *out, struct err *err)
{
    for (unsigned tries = 0; tries < TRIES; tries++) {
        struct piece p = {.format = bytes_str("sgx")};
        CLEANUP(buf_done) struct buf quote = {.max = EVIDENCE_MAX / 2};

        pthread_mutex_lock(&lock);
        int rc = ask(attester, job->bind, &quote, err);
        pthread_mutex_unlock(&lock);

        piece_add(&p, "quote.bin", buf_view(&quote));
        if (rc == 0)
            rc = piece_pack(&p, out, err);
        if (rc != ERR_BUSY)
            return rc;
    }
    return err_set(err, ERR_UNAVAILABLE,
                   "the quote has other report data: does this program write user_report_data too?");
}

const struct attester_kind gramine_attester = {
    .name = "gramine",
    .source = "Gramine",
    .keys = "attestation",
    .formats = "sgx",
    .open = gramine_open,
    .make = gramine_make,
    .close = gramine_close,
};
