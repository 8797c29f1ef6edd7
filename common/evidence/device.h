/* device: describes one machine as the inventory lists it, for comparison with evidence. */
#ifndef ENFILADE_EVIDENCE_DEVICE_H
#define ENFILADE_EVIDENCE_DEVICE_H

#include "common/crypto/hash.h"
#include "common/reader/reader.h"

/* Each hash is SHA-256. It is all zeros if the device has no such key. */
struct device {
    name_text id;
    uint8_t key_hash[HASH_LEN]; /* SPKI of the device certificate's key */
    uint8_t ak_hash[HASH_LEN];  /* TPMT_PUBLIC of the attestation key */
    uint8_t ek_hash[HASH_LEN];  /* TPMT_PUBLIC of the endorsement key, or its certificate (DER) */
    uint8_t chip_id[64];
    size_t chip_id_len;
};

#endif
