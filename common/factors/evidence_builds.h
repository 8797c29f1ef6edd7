/* evidence_builds: checks verified claims against build statements, and against systemd's signature over PCR 11. */
#ifndef ENFILADE_FACTORS_EVIDENCE_BUILDS_H
#define ENFILADE_FACTORS_EVIDENCE_BUILDS_H

#include "common/evidence/build_terms.h"
#include "common/factors/factor.h"

#define BUILDS_USED_MAX 16 /* in one log entry; must match proto/shape.c */

enum build_revocation { BUILD_REVOKED_SIGNER, BUILD_REVOKED_VERSION, BUILD_REVOKED_PCR11 };

struct build_facts { /* what only a node knows; common/collateral/collateral_builds.h fills it in */
    /* Returns the note of the series with the highest version up to max_version, or an empty view. */
    struct bytes (*find)(const void *statements, const char *series, uint64_t max_version);
    const void *statements;
    bool (*is_revoked)(const void *status, enum build_revocation what, const uint8_t hash[HASH_LEN]);
    const void *status;
    struct bytes pcr_signatures; /* the workload's file of signatures over PCR 11 */
};

/* The statements and signatures that admitted a workload. Any beyond the limit are left out. */
struct builds_used {
    struct build_used {
        const char *type; /* "build" or "pcr11" */
        name_text name;
        uint64_t version;
        uint8_t hash[HASH_LEN];    /* of the statement's text, or the signed policy digest */
        uint8_t subject[HASH_LEN]; /* the signer's key, or the PCR's value */
    } at[BUILDS_USED_MAX];
    size_t count;
};

/* Returns 0, ERR_EVIDENCE or ERR_REVOKED, and explains a failure. It adds to `used`, which may be NULL, only on
 * success. */
MUST_CHECK int evidence_builds_check(const struct reference *want, const struct appraise_evidence *e,
                                     const struct appraise_facts *facts, struct builds_used *used,
                                     struct explanation *ret);
/* Does that check fail because no statement lists the evidence's measurements? `want` must ask for a build. */
bool evidence_builds_is_unlisted(const struct reference *want, const struct appraise_evidence *e,
                                 const struct appraise_facts *facts);
/* Returns ERR_REVOKED if the status in `node` revokes anything that `used` lists. */
MUST_CHECK int evidence_builds_recheck(const struct builds_used *used, const struct build_facts *node, struct err *err);

#endif
