/* consent: the operator's permission for this token to pass its shares to one successor of one node.
 *
 * A consent is the file REPLACED.yaml in `consent_dir`. It counts only if the directory and the file belong to tokend's
 * user and nobody else can write them, so the node cannot give itself one. Workers read it again for every request.
 *
 * It names keys by their fingerprints (context_party). tokend cannot tell from a request whether the share's policy has
 * `shares: in_token`, so the consent also lists the policies whose shares may enter tokend's memory. The policy's name
 * is part of a share's context, so a share of another policy does not open under one of those names. */
#ifndef ENFILADE_NODE_TOKEND_CONSENT_H
#define ENFILADE_NODE_TOKEND_CONSENT_H

#include "node/tokend/config.h"
#include "node/tokend/transfer_request.h"

#define CONSENT_LIST_MAX 64
#define CONSENT_ANY_POLICY "*"
#define CONSENT_SUFFIX ".yaml"

struct consent_party {
    char node[NAME_MAX_LEN + 1];
    uint8_t fingerprint[PARTY_FINGERPRINT_LEN];
};

struct consent {
    char network[NAME_MAX_LEN + 1], node[NAME_MAX_LEN + 1], replaced[NAME_MAX_LEN + 1];
    uint64_t given_ms, expires_ms;
    struct consent_party successor, helpers[CONSENT_LIST_MAX];
    char in_memory[CONSENT_LIST_MAX][NAME_MAX_LEN + 1]; /* names of policies, or CONSENT_ANY_POLICY */
    size_t helper_count, in_memory_count;
};

/* Each reads one value, as it is written in the file and on the command line. A party is NAME=FINGERPRINT. `field`
 * names the value in the error, which is ERR_FORMAT. */
MUST_CHECK int consent_take_party(const char *text, const char *field, struct consent_party *ret, struct err *err);
MUST_CHECK int consent_take_policy(const char *text, const char *field, char ret[NAME_MAX_LEN + 1], struct err *err);

/* ERR_CONFIG, ERR_FORMAT, ERR_NOMEM. */
MUST_CHECK int consent_parse(struct bytes text, const char *source, struct consent *ret, struct err *err);
void consent_text(const struct consent *c, struct buf *out);

/* `replaced` must be a valid name. ERR_CONFIG if the path is too long. */
MUST_CHECK int consent_path(const struct tokend_config *config, struct bytes replaced, char ret[TOKEND_PATH_MAX],
                            struct err *err);
/* Reads this node's consent to the replacement of a node, even if it has expired. ERR_NOT_FOUND if there is none;
 * ERR_CONFIG if the file does not count; the errors of consent_parse. */
MUST_CHECK int consent_load(const struct tokend_config *config, struct bytes replaced, struct consent *ret,
                            struct err *err);
/* Visits every consent, also the expired ones, until visit returns an error. For a file that does not count, c is NULL
 * and `fault` says why. Other errors are those of file_fault. */
typedef int (*consent_visit)(void *arg, const struct consent *c, const struct err *fault, struct err *err);
MUST_CHECK int consent_each(const struct tokend_config *config, consent_visit visit, void *arg, struct err *err);
/* Returns 0 if the consent allows this MOVE, SPLIT or SUM now, and otherwise ERR_REFUSED with the reason. */
MUST_CHECK int consent_allows(const struct consent *c, const struct transfer *t, uint64_t now_ms, struct err *err);

#endif
