/* requester_facts: describes somebody who may ask for a secret, as a factor's `admits` sees them.
 *
 * There is no request yet, so some facts are unknown. */
#ifndef ENFILADE_FACTORS_REQUESTER_FACTS_H
#define ENFILADE_FACTORS_REQUESTER_FACTS_H

#include "common/factors/factor.h"

enum requester_kind {
    REQUESTER_GUEST,     /* has a self-signed certificate */
    REQUESTER_CERTIFIED, /* has a certificate from a device CA, but is not enrolled */
    REQUESTER_ENROLLED,
};

struct json_t;

/* All pointers are borrowed. A zeroed struct is a stranger who has nothing. */
struct requester {
    enum requester_kind kind;
    const struct device *device; /* its row in the inventory; NULL stands for whichever enrolled workload suits best */
    const struct json_t *pcrs;   /* NULL, or the values that are known of it, like {"pcrs.7": HEX} */

    /* The holder of a token, a fleet's machine or a measured image is described by a factor that admits it, which may
     * be of another policy. `subject` is then one of the token's subjects or patterns, or one of the fleet's keys. */
    const struct factor *evidence;
    const char *subject;

    bool has_any_evidence; /* it may also have any token or evidence that needs no enrolment */
};

/* No policy refuses this requester and admits another. */
#define REQUESTER_ANYBODY (&(const struct requester){REQUESTER_ENROLLED, .has_any_evidence = true})

/* Returns false if the leaf must count as unmet. */
typedef bool (*requester_filter)(const struct factor *leaf, const void *arg);

struct requester_facts {
    struct requester who;
    const char *secret_name; /* NULL stands for whichever secret suits best */
    bool assumes_conditions; /* addresses, times, approvals, vouchers and the certificate's CA are as required */

    /* What the network's documents say. Each function may be NULL, and then stands in nobody's way. */
    bool (*is_key_revoked)(const void *documents, const struct note_key *key);
    bool (*has_device_ca)(const void *documents, const uint8_t *hash); /* a hash of NULL stands for any CA */
    const void *documents;

    requester_filter filter; /* may be NULL */
    const void *filter_arg;
    struct err *why; /* NULL, or receives the first cause that a factor gives; its code must start as 0 */
};

/* The answer of a factor that depends on something which no document says, such as the time of the request. */
enum admitted requester_facts_if_conditions_hold(const struct requester_facts *facts);
size_t requester_facts_count_unrevoked(const struct requester_facts *facts, const struct note_key *keys, size_t count);
/* Returns ADMITTED_NO, and records a cause that no requester can overcome by itself. */
[[gnu::format(printf, 3, 4)]] enum admitted requester_facts_refuse(const struct requester_facts *facts, int code,
                                                                   const char *format, ...);

#endif
