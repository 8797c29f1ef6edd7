/* claims: defines the names of checks and the shared caveats, and looks up fields by path. */
#include "common/evidence/claims.h"
#include <jansson.h>
#include <string.h>

const struct caveat caveat_debug = {"debug", CHECK_DEBUG, .is_grave = true,
                                    .words = "it can be debugged, so its memory is not secret"};
const struct caveat caveat_migration = {"migration", CHECK_POLICY, .words = "a migration agent can export its memory"};
const struct caveat caveat_no_collateral = {"no-collateral", CHECK_COLLATERAL, .is_grave = true,
                                            .words = "the vendor's collateral is missing"};
const struct caveat caveat_stale_collateral = {"stale-collateral", CHECK_COLLATERAL, .is_grave = true,
                                               .words = "the vendor's collateral is out of date"};
const struct caveat caveat_no_revocation = {"no-revocation", CHECK_COLLATERAL,
                                            .words = "the vendor's revocation data is missing"};
const struct caveat caveat_test_key = {"test-key", CHECK_TEST_KEY,
                                       .words = "it is signed with a test key whose private key is published"};
const struct caveat caveat_unknown_key = {"unknown-key", CHECK_TRUST, .is_grave = true,
                                          .words = "the key that signed it is not trusted"};
const struct caveat caveat_unmarked_ak = {"unmarked-ak", CHECK_KEY,
                                          .words = "its certificate does not mark the key as an attestation key"};

const char *check_code(enum check check)
{
#define CHECK_CODE(name, code) code,
    static const char *const codes[] = {"ok", CHECK_TABLE(CHECK_CODE)};
    return codes[check];
}

void claims_done(struct claims *c)
{
    json_decref(c->fields);
    c->fields = NULL;
}

json_t *claims_at(const struct claims *c, const char *path)
{
    json_t *at = c->fields;
    while (*path != '\0') {
        size_t len = strcspn(path, ".");
        at = json_object_getn(at, path, len);
        path += len + (path[len] == '.');
    }
    return at;
}

json_t *claims_member(json_t *object, const char *name, json_t *(*make)(void))
{
    if (json_object_get(object, name) == NULL)
        (void)json_object_set_new(object, name, make());
    return json_object_get(object, name);
}

const char *claims_text(const struct claims *c, const char *path)
{
    return json_string_value(claims_at(c, path));
}

int claims_check_nonce(const struct claims *c, struct bytes nonce)
{
    struct bytes data = BYTES(c->report_data, c->report_data_len);
    return bytes_equal(data, nonce) && !bytes_is_zero(data) ? 0 : ERR_BIND;
}
