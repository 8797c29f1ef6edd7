/* nvattest_fuzz: reads any input as the output of nvattest, as a manifest whose signer is to be found, and as the
 * answer of a Confidential Containers guest. */
#include "common/evidence/nvidia/nvidia.h"
#include "orchestrator/evidence/nvattest_output.h"
#include "orchestrator/jwt/guest_evidence.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fuzz_guest(struct verification *q, struct bytes text)
{
    struct piece piece;
    if (guest_evidence_read(q, text, &piece) != 0)
        return;
    if (piece.count == 0)
        abort();
    for (size_t i = 0; i < piece.count; i++)
        if (piece.parts[i].data.len > PIECE_PART_MAX)
            abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct nvattest_devices devices = {.count = 0};
    struct err err = {.code = 0};
    struct verification q = {.err = &err};
    int rc = nvattest_output_read(&q, BYTES(data, size), &devices);
    if ((rc == 0 && devices.count == 0) || devices.count > NVATTEST_DEVICES_MAX)
        abort();
    for (size_t i = 0; i < devices.count; i++)
        if (devices.at[i].count != 2)
            abort();
    (void)nvidia_signer_pem(&q, BYTES(data, size));
    fuzz_guest(&q, BYTES(data, size));
    if (q.is_out_of_memory)
        abort();
    verification_release(&q);
    return 0;
}
