/* named: connects to the network, and finds out what it holds under a secret's name. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_NAMED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_NAMED_H

#include "orchestrator/admin/remote/remote_secret.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/json.h"

struct named_options {
    bool is_selective; /* the command needs only the user's own policies */
    const char *config, *key;
    bool json;
};

/* clang-format off */
/* NOLINTBEGIN(bugprone-macro-parentheses): `o` is a member's name */
#define NAMED_ROWS(type, o) \
    OPTION_TEXT(type, o.key, "key", "KEY", "Use this key instead of the one that client.yaml names."), \
    OPTION_CONFIG(type, o.config), OPTION_JSON(type, o.json)
#define NAMED_OUTAGE_ROW(type, flag) \
    OPTION_FLAG(type, flag, "allow-outage", "Go on even if a reader of the current version could not open the " \
                "next one, or if a pending change removes your key from the team.")
/* NOLINTEND(bugprone-macro-parentheses) */
/* clang-format on */

struct named {
    const char *name;
    uint8_t owner[ED25519_PUBLIC_LEN], id[ENVELOPE_ID_LEN];
    struct signed_by by; /* from named_own: how the remote's key signs for the owner */
};

MUST_CHECK int named_check_name(const char *name, struct err *err); /* ERR_USAGE */
/* Opens the remote, and contacts no node. */
MUST_CHECK int named_open(const struct named_options *o, struct remote **ret, struct err *err);
/* Opens the remote and syncs it. Call remote_close also after an error. */
MUST_CHECK int named_connect(const struct named_options *o, struct remote **ret, struct err *err);

/* Returns the owner that the root gives this name, or NULL. */
const struct root_owner *named_root_owner(const struct remote *r, const char *name);
/* Returns ERR_POLICY, with a message that names the present owners of this name. `own` lists the prefixes of the
 * user, or is "". */
int named_refuse_foreign(const struct remote *r, const struct root_owner *owner, const char *name, const char *own,
                         struct err *err);
/* Identifies the secret of this name that belongs to the remote's key, or to its team. ERR_CONFIG if there is no key,
 * and ERR_REVOKED if it has left that team. */
MUST_CHECK int named_own(const struct remote *r, const char *name, struct named *ret, struct err *err);
/* The same for the owner that the root gives this name, or for the remote's key if there is no such owner. */
MUST_CHECK int named_find(const struct remote *r, const char *name, struct named *ret, struct err *err);
/* Identifies the secret of this name that its previous owner had before a takeover. Returns false if there was none. */
bool named_former(const struct remote *r, const char *name, struct named *ret);

/* Returns the highest number up to which all versions are removed or withdrawn, or 0. */
uint64_t named_withdrawn_up_to(const struct secret_state *state);
/* Call this for a secret without a current version. It returns ERR_NOT_FOUND, with a message that says whether it was
 * removed or never existed, and what brings it back. */
int named_absent(const char *name, const struct remote_secret *s, struct err *err);

/* Returns "expires at TIME" or "expired at TIME", or nothing if the version has no end. */
struct description named_expiry(uint64_t expires_ms);
/* Like cli_fail, but with this exit code and one more key in the JSON object. */
int named_fail(const struct err *err, bool json, int exit_code, const char *key, const char *value);
/* Reports the voters that lack what was just published: as `missing_at` in j, or as warnings if j is NULL. */
void named_report_missing(const struct remote *r, const char *what, struct json *j);

#endif
