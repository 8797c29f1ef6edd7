/* pkcs11: loads PKCS#11 modules, finds tokens, logs in, and turns return codes into error messages.
 *
 * Only single-threaded processes that were forked for this purpose load a module (tokend's workers and init). Three
 * rules follow from SoftHSM's behaviour:
 * - Always pass CKF_OS_LOCKING_OK.
 * - Keep sessions open until the end, because closing the last one logs out.
 * - Once a call may be running, end the process with _exit and never with exit.
 *
 * Source: PKCS#11 2.40; SoftHSM 2.6.1. */
#ifndef ENFILADE_NODE_TOKEND_PKCS11_H
#define ENFILADE_NODE_TOKEND_PKCS11_H

#include "common/base/secret.h"
#include "node/tokend/config.h"
#include "node/tokend/waiver.h"
#include <p11-kit/pkcs11.h>

#define PKCS11_SERIAL_LEN 16 /* CK_TOKEN_INFO.serialNumber */

enum pkcs11_token { PKCS11_MAIN, PKCS11_LOG, PKCS11_TOKEN_COUNT };

struct partition { /* one token, and the module that leads to it */
    void *library; /* of dlopen; NULL: the main token's */
    CK_FUNCTION_LIST *call;
    CK_SLOT_ID slot;
    CK_SESSION_HANDLE session;       /* for using keys: read-only if the token permits that; 0: not open */
    CK_SESSION_HANDLE write_session; /* for creating and removing keys; may be the same session, or 0 */
    unsigned accept;                 /* waiver.h */
    bool is_softhsm, is_yubihsm;
    bool refuses_extractable; /* in the template for unwrapping */
    uint8_t serial[PKCS11_SERIAL_LEN];
};

struct pkcs11 {
    struct partition token[PKCS11_TOKEN_COUNT];
    bool is_one_token; /* both are the same */
    struct dialect dialect;
    const struct tokend_config *writer; /* borrowed by a login with `write`, for pkcs11_reload */
};

/* Returns 0 for CKR_OK, and otherwise ERR_TOKEN with the message "<what>: CKR_NAME (0x…)". The code is ERR_CONFIG if
 * the token lacks the mechanism, attribute or function. */
MUST_CHECK int pkcs11_ok(CK_RV rv, struct err *err, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Resets the watchdog and acts on a delayed signal (sessions.h). pkcs11_ok does this too. */
void pkcs11_call_done(void);

/* Lets probe observe the calls into every module that this process loads from now on. */
struct pkcs11_tracer {
    CK_FUNCTION_LIST *(*wrap)(CK_FUNCTION_LIST *module);
    const char *(*explain)(CK_RV rv); /* returns the text that pkcs11_ok appends to its message */
};
void pkcs11_trace(const struct pkcs11_tracer *with);

/* Sets SOFTHSM2_CONF if configured; libp11 needs it too. ERR_NOMEM. */
MUST_CHECK int pkcs11_environment(const struct tokend_config *c, struct err *err);
/* Sets the environment, loads and initialises the modules. ERR_TOKEN, ERR_CONFIG. */
MUST_CHECK int pkcs11_load(const struct tokend_config *c, struct pkcs11 *ret, struct err *err);
void pkcs11_unload(struct pkcs11 *p); /* closes the sessions too; only while no call is running */

/* Finds the slot of the initialised token with this name (pkcs11_slots.h). Errors: ERR_NOT_FOUND; ERR_KEYS if several
 * tokens have the name, with the serial numbers of two of them. */
MUST_CHECK int pkcs11_find(CK_FUNCTION_LIST *call, const char *name, CK_SLOT_ID *ret_slot, struct err *err);
/* Opens a session on each token and logs in. Only one process logs in at a time (pkcs11_pin_try). It reads log_pin_file
 * itself. Errors: ERR_TOKEN, ERR_NOT_FOUND, ERR_CONFIG (see pkcs11_pin_allowed and pkcs11_pin_verdict). */
MUST_CHECK int pkcs11_login(struct pkcs11 *p, const struct tokend_config *c, const struct secret *pin, bool write,
                            struct err *err);
/* After a login with `write`: unloads the modules, loads them and logs in again. All handles become invalid. */
MUST_CHECK int pkcs11_reload(struct pkcs11 *p, struct err *err);
/* Uses a read-write session from now on, for a token that refuses session objects in a read-only one. Returns false if
 * the session is read-write already or none can be opened. */
bool pkcs11_use_write_session(struct partition *t);
/* Can this many further sessions be open at once? It tries, because few modules report their limit. */
bool pkcs11_has_sessions(const struct partition *t, size_t count);

/* Does the token list the mechanism with this flag? A vendor's number can mean something else in another vendor's
 * module, so ask before trying one. */
bool pkcs11_offers(const struct partition *t, CK_MECHANISM_TYPE mechanism, CK_FLAGS flag);

/* Shares the record of a refused PIN between this process and the children that it forks later. None of them tries that
 * PIN again until its file changes, because a token locks itself after a few wrong PINs. Errors: ERR_NOMEM. */
MUST_CHECK int pkcs11_pin_share(struct err *err);

/* Reads the PIN from its file, which must be a regular file that belongs to this user and that nobody else can read. A
 * byte-order mark and one final line ending (LF or CRLF) are removed, so a PIN that ends in a line ending needs a
 * second one in the file. Errors: ERR_CONFIG, also if the token has refused the PIN of this same file.
 *
 * Call it before softhsm_copy. During a change of the PIN, the tokens get the new PIN before the file does. In this
 * order only the old file can be recorded as refused, and never the new one. */
MUST_CHECK int pkcs11_pin(const char *path, struct secret **ret_pin, struct err *err);

/* Call these two before and after every login with the PIN that pkcs11_pin read last in this process. pkcs11_pin_try
 * takes a lock among the processes of pkcs11_pin_share. pkcs11_pin_tried releases it, and so does the death of the
 * process. After ERR_CONFIG (the token has refused this PIN to another process, also before a restart), the caller does
 * not hold the lock and must not log in. */
MUST_CHECK int pkcs11_pin_try(const char *path, const char *token, struct err *err);
void pkcs11_pin_tried(const char *path, const char *token, CK_RV verdict);

/* Checks the flags of CK_TOKEN_INFO before a login. Returns ERR_CONFIG, with the state and the remedy, if the PIN is
 * locked or only one try is left. The last try is left to a person who knows the PIN. */
MUST_CHECK int pkcs11_pin_allowed(CK_FLAGS flags, const char *label, struct err *err);
/* Turns the result of C_Login into an error. A wrong, locked or expired PIN is ERR_CONFIG, because a restart does not
 * help. Other failures are as in pkcs11_ok. */
MUST_CHECK int pkcs11_pin_verdict(CK_RV rv, const char *pin_file, const char *label, struct err *err);

/* template: the attributes of one object, with room for their values. Do not copy it: it points into itself. */
#define TEMPLATE_MAX 24
struct template
{
    CK_ATTRIBUTE at[TEMPLATE_MAX];
    CK_ULONG count;
    CK_ULONG number[TEMPLATE_MAX];
};
void template_flag(struct template *t, CK_ATTRIBUTE_TYPE type, bool value);
void template_number(struct template *t, CK_ATTRIBUTE_TYPE type, CK_ULONG value);    /* classes, types, one mechanism */
void template_bytes(struct template *t, CK_ATTRIBUTE_TYPE type, struct bytes value); /* borrowed */
/* Removes the attribute. Nothing may be added afterwards. */
void template_drop(struct template *t, CK_ATTRIBUTE_TYPE type);

#endif
