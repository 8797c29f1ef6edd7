/* tpm_bundle_input: the input of tpm_bundle_fuzz.c, which has no lengths that a mutation would make wrong.
 *
 * It has three groups of texts: the host's directory, a first handover and a second one. */
#ifndef ENFILADE_TESTS_FUZZ_TPM_BUNDLE_INPUT_H
#define ENFILADE_TESTS_FUZZ_TPM_BUNDLE_INPUT_H

#include "common/base/duration.h"
#include "tests/lib/network.h"

#define END_OF_TEXT 0x1e
#define END_OF_GROUP 0x1d
#define GROUP_COUNT 3u
#define BUNDLE_NOW_MS (NETWORK_NOW_MS + DAY_MS)

#endif
