/* change_session: chooses a change, shows it and prints the result, for the commands `plan` and `change`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_CHANGE_CHANGE_SESSION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_CHANGE_CHANGE_SESSION_H

#include "orchestrator/admin/change/change_pending.h"
#include "orchestrator/admin/change/change_words.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/cli/cli.h"

/* clang-format off */
/* NOLINTBEGIN(bugprone-macro-parentheses): `s` is a member's name */
#define CHANGE_SESSION_ROWS(type, s) \
    OPTION_TEXT(type, s.key, "key", "KEY", "Your key (default: the one in client.yaml)."), \
    OPTION_CONFIG(type, s.config), OPTION_JSON(type, s.json)
#define CHANGE_SESSION_FULL_ROW(type, s) \
    OPTION_FLAG(type, s.is_full, "full", \
                "Also show examples of what a policy newly admits, the lines of its text that differ, the hashes of " \
                "workloads' keys, each warning by itself, and those that the change does not cause. " \
                "--json always has these. " \
                "Under \"Already in force\", it lists every owner, workload and policy.")
/* NOLINTEND(bugprone-macro-parentheses) */
/* clang-format on */

struct change_session { /* zero it, and then set the options */
    bool is_selective;  /* the command calls change_session_load_policies after it has chosen */
    const char *config, *key, *root_hash;
    bool json, is_full;
    bool is_compared;  /* the command has planned the chosen change itself, so the reader need compare nothing */
    bool is_proposing; /* and is about to post it as a new one */
    bool accepts_minority, accepts_unconnected;

    struct loader loader;          /* without a remote, its shelf also has the base of a change from a file */
    struct change_pending pending; /* what the nodes hold */
    struct pending_change own;     /* a change from a file, or one that was just planned */
    const char *file;              /* that `own` was read from, or NULL; borrowed until change_session_show */
    struct buf more_base;          /* of that file; see change_base.h */
    struct pending_change *chosen; /* `own`, or one of `pending` */
    struct change_words words;     /* of `chosen`, after change_session_show */
    bool has_words;
    bool has_changed; /* the command has added a signature, or has posted or cancelled the change */
    const struct ed25519_signer *opened_key; /* after change_session_key; call that first if the reader will sign */
    struct user_key bare_key;                /* with root_hash, where there is no configuration */
};

/* Loads the configuration and its documents. Unless is_offline is set, it also syncs and reads the pending changes. A
 * configuration that is not connected is then ERR_USAGE, unless accepts_unconnected is set. */
MUST_CHECK int change_session_open(struct change_session *s, bool is_offline, struct err *err);
MUST_CHECK int change_session_key(struct change_session *s, const struct ed25519_signer **ret, struct err *err);

bool change_session_is_id(const char *word);
/* Chooses a change that the nodes hold, also a finished one. It may replace `pending`. ERR_NOT_FOUND. */
MUST_CHECK int change_session_choose(struct change_session *s, const char *id, struct err *err);
/* Chooses a change that the caller has made, and takes ownership of it, also after a failure. */
MUST_CHECK int change_session_adopt(struct change_session *s, struct change *c, struct err *err);
/* Opens the session, and chooses the change in a file with its signatures. Offline, the documents that it starts from
 * are accepted only if they follow from the root that the configuration or root_hash pins. */
MUST_CHECK int change_session_open_file(struct change_session *s, const char *path, bool is_offline, struct err *err);
/* Does p conflict with the chosen change? One that has all its signatures does not hold up an urgent change, nor one
 * that change_waiting.h allows. */
bool change_session_is_blocked_by(const struct change_session *s, const struct pending_change *p);
/* Call this before proposing the chosen change. ERR_BUSY: another one is half applied, or this one was cancelled. */
MUST_CHECK int change_session_check_new(const struct change_session *s, struct err *err);
/* Posts the chosen change if it is new, and otherwise this signature, which may be empty. */
MUST_CHECK int change_session_post(struct change_session *s, struct bytes record, struct err *err);
/* Writes the chosen change and its signatures. */
MUST_CHECK int change_session_write_file(const struct change_session *s, const char *path, struct err *err);

/* Describes the chosen change in `words`. Unless `json` is set, it prints them with the signers and the conflicts. */
MUST_CHECK int change_session_show(struct change_session *s, struct err *err);
/* Only adds the description to `w`. Unless `p` is the chosen change, that lacks what is already in force. */
MUST_CHECK int change_session_describe(const struct change_session *s, const struct pending_change *p,
                                       struct change_words *w, struct err *err);
/* Appends the keys id, state, summary, missing, conflicts and so on to an open object. */
void change_session_write_json(const struct change_session *s, const struct pending_change *p, struct json *j);
/* Prints a line on stdout, unless `json` is set. */
void change_session_say(const struct change_session *s, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* If rc is 0 and `json` is set, prints the chosen change. Closes the session, and returns rc or the exit code. */
int change_session_finish(struct change_session *s, int rc);

/* Loads the policies that the chosen change concerns, or all if none is chosen. */
MUST_CHECK int change_session_load_policies(struct change_session *s, struct err *err);

#endif
