/* evidence_bench: CPU time of a verification over that of the signatures in it.
 *
 * evidence_bench UNIX DIR. The first round fills the memo of chains and collateral, so that
 * the signatures of the later ones are those that cannot be avoided. Both are timed in the same rounds. */
#include "common/evidence/kit/key.h"
#include "common/evidence/match.h"
#include "orchestrator/evidence/evidence_file.h"
#include <time.h>

#define ROUNDS 100

static double signatures_us;
static unsigned signature_count;

int __wrap_EVP_DigestVerify(EVP_MD_CTX *ctx, const uint8_t *sig, size_t sig_len, const uint8_t *data, size_t len);
int __real_EVP_DigestVerify(EVP_MD_CTX *ctx, const uint8_t *sig, size_t sig_len, const uint8_t *data, size_t len);
int __wrap_EVP_PKEY_verify(EVP_PKEY_CTX *ctx, const uint8_t *sig, size_t sig_len, const uint8_t *data, size_t len);
int __real_EVP_PKEY_verify(EVP_PKEY_CTX *ctx, const uint8_t *sig, size_t sig_len, const uint8_t *data, size_t len);

static double processor_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

int __wrap_EVP_DigestVerify(EVP_MD_CTX *ctx, const uint8_t *sig, size_t sig_len, const uint8_t *data, size_t len)
{
    double start = processor_us();
    int rc = __real_EVP_DigestVerify(ctx, sig, sig_len, data, len);
    signatures_us += processor_us() - start;
    signature_count++;
    return rc;
}

/* ECDSA, of a hash. */
int __wrap_EVP_PKEY_verify(EVP_PKEY_CTX *ctx, const uint8_t *sig, size_t sig_len, const uint8_t *data, size_t len)
{
    double start = processor_us();
    int rc = __real_EVP_PKEY_verify(ctx, sig, sig_len, data, len);
    signatures_us += processor_us() - start;
    signature_count++;
    return rc;
}

static double one_round(const struct evidence_file *x, uint64_t now_ms)
{
    struct err err = {.code = 0};
    double start = processor_us();
    struct verification q = evidence_file_inquiry(x, now_ms, &err);
    if (evidence_verify(x->format, &q) != 0) {
        fprintf(stderr, "%s\n", err.text);
        exit(EXIT_DENIED);
    }
    (void)match_claims(x->format, NULL, &q.claims, &(struct match_overrides){0}, &(struct explanation){"", ""});
    claims_done(&q.claims);
    return processor_us() - start;
}

int main(int argc, char **argv)
{
    static struct evidence_file x;
    if (argc != 3 || evidence_file_open(&x, argv[2], NULL, NULL) != 0 || evidence_file_trust(&x, NULL) != 0)
        return EXIT_USAGE;
    uint64_t now_ms = 1000 * strtoull(argv[1], NULL, 10);
    double all_us = 0;
    (void)one_round(&x, now_ms);
    signatures_us = signature_count = 0;
    for (int i = 0; i < ROUNDS; i++)
        all_us += one_round(&x, now_ms);
    if (signature_count == 0) {
        fputs("no signature was seen: another function of OpenSSL verifies them now\n", stderr);
        return EXIT_INTERNAL;
    }
    printf("%-7s ratio %.2f: %4.0f us, %4.0f in %u signatures\n", x.format->name, all_us / signatures_us,
           all_us / ROUNDS, signatures_us / ROUNDS, signature_count / ROUNDS);
    return EXIT_DONE;
}
