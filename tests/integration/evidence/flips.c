/* flips: changes single bits of evidence, and prints "PART BYTE" for each change that still verifies.
 *
 * flips UNIX STRIDE FIRST DIR PART: every STRIDE-th bit of that part, from the FIRST on. */
#include "orchestrator/evidence/evidence_file.h"
#include <stdio.h>
#include <stdlib.h>

/* -1, or the number of its caveats. */
static int outcome(const struct evidence_file *x, uint64_t now_ms)
{
    struct verification q = evidence_file_inquiry(x, now_ms, &(struct err){.code = 0});
    int rc = evidence_verify(x->format, &q);
    claims_done(&q.claims);
    return rc != 0 ? -1 : (int)q.claims.caveat_count;
}

int main(int argc, char **argv)
{
    static struct evidence_file x;
    if (argc != 6 || evidence_file_open(&x, argv[4], NULL, NULL) != 0 || evidence_file_trust(&x, NULL) != 0)
        return EXIT_USAGE;
    uint64_t now_ms = 1000 * strtoull(argv[1], NULL, 10);
    size_t stride = strtoul(argv[2], NULL, 10);
    struct bytes part = piece_part(piece_part(&x.piece, argv[5]).len > 0 ? &x.piece : &x.item, argv[5]);
    uint8_t *data = (uint8_t *)(uintptr_t)part.p;
    int usual = outcome(&x, now_ms);
    if (usual < 0 || part.len == 0)
        return EXIT_DENIED;
    for (size_t bit = strtoul(argv[3], NULL, 10); bit < 8 * part.len; bit += stride) {
        data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        if (outcome(&x, now_ms) >= 0)
            printf("%s %zu\n", argv[5], bit / 8);
        data[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    return outcome(&x, now_ms) == usual ? EXIT_DONE : EXIT_INTERNAL;
}
