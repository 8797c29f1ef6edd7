/* user_key_token: signs with an Ed25519 key in a PKCS#11 token. */
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/admin/key/token_session.h"

static int token_sign(void *holder, struct bytes text, struct signature *ret, struct err *err)
{
    struct token_session *h = holder;
    CK_MECHANISM mechanism = {.mechanism = CKM_EDDSA};
    CK_ULONG len = ED25519_SIGNATURE_LEN;

    if (h->has_refused_pin)
        return err_set(err, ERR_CONFIG, "the token has refused the PIN, so it is not tried again");

    CK_RV rv = h->call->C_SignInit(h->session, &mechanism, h->key);
    if (rv == CKR_OK && h->always_asks) {
        const int rc = token_session_log_in(h, CKU_CONTEXT_SPECIFIC, err);
        h->has_refused_pin = rc == ERR_CONFIG;
        TRY(rc);
    }

    *ret = (struct signature){.len = ED25519_SIGNATURE_LEN};
    if (rv == CKR_OK)
        rv = h->call->C_Sign(h->session, (CK_BYTE *)text.p, text.len, ret->bytes, &len);
    return rv == CKR_OK ? 0 : token_session_failed("signing", rv, err);
}

static int open_selected(const struct token_selector *s, struct user_key *ret, struct err *err)
{
    *ret = (struct user_key){.signer = {.sign = token_sign}, .close = token_session_close};
    TRY(token_session_open(s, 0, &ret->signer.holder, err));
    TRY(token_session_find_pair(ret->signer.holder, s, CKK_EC_EDWARDS, ret->signer.public, err));
    return hardware_key_wrap(ret, err);
}

int user_key_open_uri(const char *uri, struct user_key *ret, struct err *err)
{
    struct token_selector selector;
    TRY(token_selector_from_uri(uri, &selector, err));
    return open_selected(&selector, ret, err);
}

int user_key_open_module(const struct user_key_source *source, struct user_key *ret, struct err *err)
{
    struct token_selector selector;
    TRY(token_selector_from_options(source, &selector, err));
    return open_selected(&selector, ret, err);
}
