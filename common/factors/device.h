/* device: declares the terms of the three factors that check which device is calling. */
#ifndef ENFILADE_FACTORS_DEVICE_H
#define ENFILADE_FACTORS_DEVICE_H

#include "common/factors/factor.h"
#include "common/factors/spiffe.h"

#define DEVICE_CAS_MAX 16 /* the same limit as in the root document */
#define DEVICE_PATTERNS_MAX 64

struct device_ca_terms {
    uint8_t (*hashes)[HASH_LEN]; /* of the CAs' certificates */
    size_t count;
};

struct device_pattern { /* "web-*-eu" has the head "web-" and the tail "-eu" */
    name_text head, tail;
    bool has_star; /* if false, the head is the whole name */
};

struct device_name_terms {
    struct device_pattern *patterns;
    size_t count;
    char (*spiffe_patterns)[SPIFFE_ID_MAX + 1]; /* a factor has either these or `patterns` */
    size_t spiffe_count;
};

extern const struct factor_type device_factor, device_ca_factor, device_name_factor;

bool device_ca_holds(const struct device_ca_terms *f, const uint8_t *hash); /* hash is NULL for a guest */
bool device_pattern_matches(const struct device_pattern *p, const char *id);
bool device_name_holds(const struct device_name_terms *f, const char *id);
bool device_name_holds_spiffe(const struct device_name_terms *f, const char *spiffe_id); /* the id may be NULL */
/* Returns whether f is a `device_name` factor that lists SPIFFE ids. */
bool device_name_is_spiffe(const struct factor *f);

#endif
