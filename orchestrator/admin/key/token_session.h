/* token_session: a logged-in session with a person's PKCS#11 token, and the key pair that is used in it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_KEY_TOKEN_SESSION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_KEY_TOKEN_SESSION_H

#include "orchestrator/admin/key/token_selector.h"

struct token_session {
    CK_FUNCTION_LIST *call;
    bool has_initialized; /* false if another open key has initialised the module */
    CK_SESSION_HANDLE session;
    CK_OBJECT_HANDLE key; /* the private key */
    CK_BBOOL always_asks; /* the key's CKA_ALWAYS_AUTHENTICATE */
    bool has_refused_pin; /* for one use of the key */
    struct secret *pin;   /* kept only if the key needs it for each use; NULL with a PIN pad */
};

/* flags is 0 or CKF_RW_SESSION. *ret_session is a struct token_session. If it was set, close it also after an error.
 * Errors: ERR_CONFIG, ERR_NOT_FOUND, ERR_USAGE, ERR_TOKEN, ERR_NOMEM. */
MUST_CHECK int token_session_open(const struct token_selector *s, CK_FLAGS flags, void **ret_session, struct err *err);
void token_session_close(void *session);
/* Sets h->key. type is CKK_EC, with a public key of EC_POINT_LEN bytes, or CKK_EC_EDWARDS, with ED25519_PUBLIC_LEN.
 * ERR_NOT_FOUND unless exactly one pair matches. */
MUST_CHECK int token_session_find_pair(struct token_session *h, const struct token_selector *s, CK_KEY_TYPE type,
                                       uint8_t *ret_public, struct err *err);
MUST_CHECK int token_session_log_in(const struct token_session *h, CK_USER_TYPE as, struct err *err);
int token_session_failed(const char *what, CK_RV rv, struct err *err); /* returns ERR_TOKEN */

#endif
