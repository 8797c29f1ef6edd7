/* consent_list: collects the consents that repairs need, and writes the command with which each is given. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_BASE_CONSENT_LIST_H
#define ENFILADE_ORCHESTRATOR_ADMIN_BASE_CONSENT_LIST_H

#include "common/admission/repair_route.h"
#include "common/base/options.h"
#include "common/walk/repair_context.h"

#define CONSENT_LIST_COUNT_MAX 4096u
#define CONSENT_WORD_MAX (NAME_MAX_LEN + 2 + 2 * PARTY_FINGERPRINT_LEN) /* NAME=FINGERPRINT, with its NUL */
#define CONSENT_ARGUMENTS_MAX (4 + 4 * CLI_LIST_MAX)

struct consent_words {
    char at[CLI_LIST_MAX][CONSENT_WORD_MAX];
    size_t count;
};

/* A node has one consent for each replaced node, so it must cover all repairs together. */
struct wanted_consent {
    name_text node, operator_, replaced, successor;
    char successor_word[CONSENT_WORD_MAX];
    struct consent_words helpers, policies; /* of the shares that must be rebuilt */
    unsigned need;                          /* the most members that one of the repairs takes */
    bool is_missing;                        /* the node has refused for lack of it */
};

struct consent_list { /* a zeroed one is empty */
    struct wanted_consent *at[CONSENT_LIST_COUNT_MAX];
    size_t count;
    struct arena memory;
};

/* Adds the consent of every member of the route's stage that is in service, because any `need` of them can take part.
 * `missing` is a set of members as in repair_route.h. A member that is listed with another successor for the same node
 * keeps that one. A successor is listed for one replaced node only, because consents for two would let it collect two
 * shares of an envelope; a later run lists the others. Errors: ERR_FULL, ERR_NOMEM. */
MUST_CHECK int consent_list_add(struct consent_list *l, const struct chain_world *w, const struct repair_route *route,
                                uint32_t missing, struct err *err);
void consent_list_done(struct consent_list *l); /* it is empty afterwards */

/* Writes the options of `enfilade node consent`, which point into c, and returns their number. */
size_t consent_list_arguments(const struct wanted_consent *c, const char *ret[CONSENT_ARGUMENTS_MAX]);
void consent_list_write_command(const struct wanted_consent *c, struct buf *out);

#endif
