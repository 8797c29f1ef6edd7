/* softhsm: a private copy of SoftHSM's token folder for one process, so that nobody logs in on the real one.
 *
 * SoftHSM 2.6.1 rewrites token.object at every C_Login: truncated to nothing first, then written, without fsync, after
 * its lock was given up. A process that initialises in that moment finds no token, and a crash or power cut in that
 * moment loses the token with all its keys. So every process that logs in works on a copy (as unreadable without the
 * PIN as the real one), made beside the socket, which is meant to be a tmpfs, and dropped as soon as its keys are
 * session objects.
 *
 * A lock around logins would cure the race, but not the power cut. */
#ifndef ENFILADE_NODE_TOKEND_SOFTHSM_H
#define ENFILADE_NODE_TOKEND_SOFTHSM_H

#include "node/tokend/config.h"

#define SOFTHSM_FILES_MAX 4096
#define SOFTHSM_FILE_MAX (1024u * 1024u) /* bytes of one file */

/* *ret = *c with softhsm_conf naming the copy of this process. Without softhsm_conf (another module) just *c.
 * ERR_CONFIG (the file has no directories.tokendir), ERR_IO, ERR_FULL. */
MUST_CHECK int softhsm_copy(const struct tokend_config *c, struct tokend_config *ret, struct err *err);

/* From here until the descriptor is closed, or the process dies, nobody else changes these tokens or their PIN: two at
 * once would put back what the other had read before. ERR_BUSY: somebody does. Without softhsm_conf the PIN's file
 * stands for the tokens. change: false for those who only read, of whom there may be several. ERR_CONFIG,
 * ERR_IO. */
MUST_CHECK int softhsm_lock(const struct tokend_config *c, bool change, int *ret_fd, struct err *err);

/* Is the token with this serial number in the folder of softhsm_conf? Only such a token is copied, exchanged and backed
 * up. A change to any other token takes effect at once. ERR_IO, ERR_CONFIG. */
MUST_CHECK int softhsm_holds(const struct tokend_config *c, struct bytes serial, bool *ret, struct err *err);

/* Puts what C_SetPIN changed in the copy (each token's token.object) in the place of the original, each file whole and
 * synced before the next. tokens: at least so many must have come back, else ERR_INTEGRITY. ERR_IO, ERR_CONFIG. */
MUST_CHECK int softhsm_put_back(const struct tokend_config *c, const struct tokend_config *copy, unsigned tokens,
                                struct err *err);

/* As softhsm_copy, but on the disk beside the token folder (its name plus ".new"), for softhsm_exchange and the
 * process that holds softhsm_lock. What an interrupted one left there is removed first. */
MUST_CHECK int softhsm_copy_beside(const struct tokend_config *c, struct tokend_config *ret, struct err *err);
/* When the module of such a copy is finalised: the folder of the one token in which keys came or went and that of the
 * original change places, all at once (renameat2) and after every file of it is on the disk. Other tokens are not
 * touched. ERR_INTEGRITY: keys changed in no token, or in several. ERR_IO, ERR_CONFIG. */
MUST_CHECK int softhsm_exchange(const struct tokend_config *c, const struct tokend_config *copy, struct err *err);
/* A number that changes with each exchange; 0 without softhsm_conf. ERR_IO, ERR_CONFIG. */
MUST_CHECK int softhsm_stamp(const struct tokend_config *c, uint64_t *ret, struct err *err);
/* Removes that copy, which after an exchange holds the old keys. */
void softhsm_drop_beside(const struct tokend_config *c);

/* A new node's tokens are made apart, in a folder beside the token folder that begins empty, for an interrupted SoftHSM
 * leaves tokens that nobody can use or remove. Once they are whole and on the disk, say so; from then on they are only
 * taken (each token's folder moves, again after an interruption), and the folder is dropped last. Without softhsm_conf
 * *ret = *c, is_whole is false, and the others do nothing. ERR_IO, ERR_CONFIG. */
MUST_CHECK int softhsm_staging_create(const struct tokend_config *c, struct tokend_config *ret, struct err *err);
MUST_CHECK int softhsm_staging_mark_complete(const struct tokend_config *c, struct err *err);
bool softhsm_staging_is_complete(const struct tokend_config *c);
MUST_CHECK int softhsm_staging_commit(const struct tokend_config *c, struct err *err);
void softhsm_staging_remove(const struct tokend_config *c);

/* Removes the copy of that process, if there is one. */
void softhsm_drop(const struct tokend_config *c, pid_t pid);
/* Removes what crashed processes left. The copy of one that lives stays: the PIN may be changed while tokend starts. */
void softhsm_drop_all(const struct tokend_config *c);

#endif
