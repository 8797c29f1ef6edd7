/* callers: decides who may use the bridge, by the user at a unix socket and by a token. */
#ifndef ENFILADE_BRIDGE_CALLERS_H
#define ENFILADE_BRIDGE_CALLERS_H

#include "common/base/options.h"
#include "common/crypto/hash.h"

/* Zeroed, it admits nobody. If it has both users and a token, a caller needs both. */
struct callers {
    uint32_t uids[CLI_LIST_MAX + 1];
    size_t uid_count;
    bool has_token;
    uint8_t token_hash[HASH_LEN];
    uint64_t minute, refusal_count; /* limits the log lines */
};

/* Admits the bridge's own user and these, which are names or numbers. ERR_CONFIG. */
MUST_CHECK int callers_set_users(struct callers *c, const struct cli_list *users, struct err *err);
/* Requires the token in this file. ERR_CONFIG, ERR_IO. */
MUST_CHECK int callers_set_token(struct callers *c, const char *path, struct err *err);
/* ERR_POLICY for a caller who is refused. The first refusals of each minute are logged. */
MUST_CHECK int callers_check(struct callers *c, uint32_t uid, struct bytes token, struct err *err);
/* The same for a request that needs no token. */
MUST_CHECK int callers_check_user(struct callers *c, uint32_t uid, struct err *err);

#endif
