/* enroll_file: what enrolment passes between a device and those who admit it: its keys, or a challenge. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_JOIN_ENROLL_FILE_H
#define ENFILADE_ORCHESTRATOR_CLIENT_JOIN_ENROLL_FILE_H

#include "common/base/yaml.h"
#include "common/crypto/hash.h"

struct enroll_file {
    char id[NAME_MAX_LEN + 1];
    struct buf ek, ak;          /* TPMT_PUBLIC */
    struct buf ek_certificates; /* DER in a row, the EK's first */
    struct buf spki;            /* the device key */
    struct buf blob;            /* the challenge */
};
void enroll_file_init(struct enroll_file *f);
void enroll_file_done(struct enroll_file *f);

#endif
