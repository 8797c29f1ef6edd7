/* loader: loads a network's documents for a command.
 *
 * A command describes where the documents are and how strict to be (struct loader_source), and gets the loaded set
 * (struct loader). Commands do not list or search directories of documents themselves. README.md compares the modes.
 * With a connected client.yaml, the loader first fills the directory from the nodes (remote_sync), and the command
 * publishes its result through loader.remote. The loader blocks, and uses one thread. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LOADER_LOADER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LOADER_LOADER_H

#include "common/documents/folder.h"
#include "common/documents/shelf.h"
#include "orchestrator/base/config.h"
#include "orchestrator/client/remote/remote.h"

/* The option of every command that signs with a connected configuration, and its line in the help. */
#define LOADER_OFFLINE_OPTION "offline"
#define LOADER_OFFLINE_ROW(type, member)                                                                               \
    OPTION_FLAG(type, member, LOADER_OFFLINE_OPTION, "Use the documents that were fetched last, and contact no node.")

enum loader_mode {
    /* Loads what a workload would use today: the directories of `config`, including its state directory, and then
     * `paths`. An expired document is skipped in a directory, and is an error in `paths`. Without `config`, the first
     * path must be the root. */
    LOADER_CURRENT,
    /* Also loads expired documents, for commands that sign the next version. A document that fails verification is
     * skipped (see loader.skipped). Two different documents with the same version are an error, ERR_USAGE. The state
     * directory of `config` is used only together with `beside`. */
    LOADER_WITH_EXPIRED,
    /* Loads `network`, including expired documents. Any document that fails verification is an error, except an
     * envelope whose owner or policy was removed. */
    LOADER_STRICT,
    /* Verifies nothing, and fills only loader.files. `paths` may name directories, whose envelopes are omitted. With
     * `beside`, it reads only the statuses in that file's directory, and ignores errors. */
    LOADER_UNVERIFIED,
};

/* Unused members are zero. The strings are borrowed until loader_close. Each line is one valid way to say where the
 * documents are, and members in brackets are optional:
 *
 *   LOADER_CURRENT        config [paths]
 *                         paths
 *   LOADER_WITH_EXPIRED   config [extra_directory] [requires_pinned_root]
 *                         network
 *                         directory [extra_directory] [root] [root_hash, with requires_pinned_root]
 *                         beside [config]
 *   LOADER_STRICT         network
 *   LOADER_UNVERIFIED     paths [keeps_envelopes]
 *                         beside
 *
 * `remote` may stand for `config`. The other members do not depend on the place. */
struct loader_source {
    enum loader_mode mode;

    const char *config;       /* a client.yaml */
    const char *network;      /* the directory of a network from `network init`; its own root.note is trusted */
    const char *beside;       /* a document; the other documents in its directory are loaded with it */
    const char *const *paths; /* files that the user named */
    size_t path_count;
    const char *directory;       /* a directory of documents, where no client.yaml names one */
    const char *extra_directory; /* with `directory`: a second one */
    const char *root;            /* with `directory`: a file that may hold the first root */
    const uint8_t *root_hash;    /* with `directory`: the hash of the first root */

    bool requires_pinned_root; /* the root with the pinned hash must exist and verify; see loader.pinned_root */
    bool skips_bad_envelopes;  /* reports them on stderr and continues, so that no owner can block a signer */
    bool keeps_envelopes;      /* in LOADER_UNVERIFIED: the envelopes in a directory are not omitted */
    bool locks;                /* first waits for an exclusive lock on `network`, or else on the directory */

    const char *key; /* the user's KEY, in place of the one in `config`; see loader_key */
    /* These matter only if `config` is connected. */
    bool is_offline;       /* --offline: no node is contacted, and loader.remote is NULL */
    bool suggests_offline; /* the command has that option, and an error may point to it */
    bool accepts_minority; /* for commands that sign nothing: a failed sync is only a warning (loader.sync_error) */
    bool is_selective;     /* in LOADER_WITH_EXPIRED; this and key_name are those of struct remote_source */
    const char *key_name;
    bool signs_status;     /* likewise */
    struct remote *remote; /* in place of `config` and `key`: an open remote, which is borrowed and not synced again */
};

/* The loaded set. A zeroed one is empty. */
struct loader {
    struct shelf *shelf;                /* the verified documents */
    struct client_config *config;       /* NULL if the source names none */
    char directory[PATH_MAX];           /* where the next versions belong; "" if the source has no directory */
    struct folder files;                /* the files that were read, except in the directories of a workload's view */
    const struct folder_file *named;    /* the file `beside`, in LOADER_WITH_EXPIRED */
    const struct document *pinned_root; /* with requires_pinned_root */
    struct err skipped;                 /* why the last skipped document was refused; code 0 if none was */
    struct remote *remote;              /* NULL unless the configuration is connected and the user is not offline */
    struct err sync_error;              /* with accepts_minority; code 0 if the documents are known to be current */
    const char *network;                /* source.network */
    bool is_test_network;               /* LOADER_STRICT or loader_open_empty: changes go to all its directories */

    /* Private to this directory. */
    struct loader_source source;
    struct user_key key;
    const char *extra_directory;
    struct depot *depot; /* if set, it owns the shelf */
    int lock;
    bool is_locked;
};

/* *ret is empty after a failure. Errors name the file or directory. They are those of config_load, folder_read and
 * shelf_offer, and ERR_USAGE or ERR_CONFIG if there is no root. */
MUST_CHECK int loader_open(const struct loader_source *source, struct loader *ret, struct err *err);
/* Returns whether this client.yaml can be read and is connected, and, unless `network` is NULL, belongs to that one. */
bool loader_is_connected(const char *config, const char *network);
/* Starts an empty set for the network that `network init` is creating in the directory `network`. */
MUST_CHECK int loader_open_empty(const char *network, const char *name, struct loader *ret, struct err *err);
/* Loads the documents again, after a sync if `syncs` is set. The remote and the key stay open, and everything else that
 * was borrowed from l becomes invalid. After a failure l can only be refreshed again or closed. */
MUST_CHECK int loader_refresh(struct loader *l, bool syncs, struct err *err);
/* Returns the user's key: source.key, or else the configuration's. It is opened only once, also if it was used to log
 * in, and stays open until loader_close. Errors: ERR_USAGE if there is none, and those of user_key_open. */
MUST_CHECK int loader_key(struct loader *l, const struct user_key **ret, struct err *err);
void loader_close(struct loader *l);
void loader_unlock(struct loader *l);                /* before work that takes minutes */
void loader_print_skipped(const struct err *reason); /* one line on stderr */

/* Adds every status that can be found, expired or not, so that the next status forgets no revocation. It looks in the
 * directory and in the file `out`, or in all directories of a test network. Sets l->skipped. */
MUST_CHECK int loader_add_statuses(struct loader *l, const char *out, struct err *err);

/* Lists the stored files of one type (DOCUMENT_NONE: all types), unverified and oldest first. Unlike the shelf, the
 * list has superseded versions. *ret is zeroed before the call; call folder_done also after a failure. */
MUST_CHECK int loader_list(const struct loader *l, enum document_type type, struct folder *ret, struct err *err);
/* Verifies a note against each root on the shelf, because its signers may have lost their role since. Expiry is not
 * checked. *ret is a new reference. The error is that of the newest root. */
MUST_CHECK int loader_verify(const struct loader *l, struct bytes note, const char *source, struct document **ret,
                             struct err *err);
/* Parses a file or an unsigned draft without verifying it. *ret is a new reference. */
MUST_CHECK int loader_parse(const struct folder_file *file, struct document **ret, struct err *err);
/* Returns the path of the loaded file that holds d, or NULL. `directory` restricts the search, unless it is NULL. */
const char *loader_path_of(const struct loader *l, const struct document *d, const char *directory);

/* Calls visit for each directory of documents in a test network: the configuration server's, the client's and those of
 * the nodes. The first error ends the iteration. */
typedef int (*loader_visit_directory)(void *arg, const char *directory, struct err *err);
MUST_CHECK int loader_each_directory(const char *network, loader_visit_directory visit, void *arg, struct err *err);

/* Does the first line of the text declare this type? */
bool loader_has_type(struct bytes text, enum document_type type);

#endif
