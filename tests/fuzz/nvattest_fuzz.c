/* nvattest_fuzz: reads any input as the output of nvattest, and as a manifest whose signer is to be found. */
#include "common/evidence/nvidia/nvidia.h"
#include "orchestrator/evidence/nvattest_output.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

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
    if (q.is_out_of_memory)
        abort();
    verification_release(&q);
    return 0;
}
