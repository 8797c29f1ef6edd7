/* token_selector: says which key in which PKCS#11 token is meant, by a URI (RFC 7512) or by options. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_KEY_TOKEN_SELECTOR_H
#define ENFILADE_ORCHESTRATOR_ADMIN_KEY_TOKEN_SELECTOR_H

#include "orchestrator/admin/key/user_key.h"
#include <limits.h>
#include <p11-kit/pkcs11.h>

#define TOKEN_ATTRIBUTE_MAX 256u

struct token_attribute {
    uint8_t value[TOKEN_ATTRIBUTE_MAX];
    size_t len; /* 0 matches every key */
};

struct token_selector {
    char module[PATH_MAX];
    char pin_file[PATH_MAX]; /* empty: ask the user */
    CK_TOKEN_INFO token;     /* a field that begins with a zero byte matches every token */
    struct token_attribute label, id;
    const struct token_advice *advice;
};

/* What error messages tell the user to write. */
struct token_advice {
    const char *module, *token, *label, *pin_file;
};

/* Both return ERR_USAGE. No message repeats the URI, because it may contain a PIN. ERR_CONFIG means that libp11-kit,
 * which parses URIs, is not installed. */
MUST_CHECK int token_selector_from_uri(const char *uri, struct token_selector *ret, struct err *err);
MUST_CHECK int token_selector_from_options(const struct user_key_source *source, struct token_selector *ret,
                                           struct err *err);

bool token_selector_matches(const struct token_selector *s, const CK_TOKEN_INFO *token);

#endif
