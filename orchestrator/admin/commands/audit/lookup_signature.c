/* lookup_signature: tries every public key that the name has had, because no entry commits to a walk's version. */
#include "orchestrator/admin/commands/audit/lookup_signature.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/remote/remote_secret.h"
#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <string.h>

#define FILE_MAX 65536u
#define VERSIONS_MAX 65536u

struct version {
    uint64_t number;
    struct envelope_key key;
    uint8_t signature[KEY_TYPE_SIGNATURE_MAX]; /* in the form that sign_scheme_verify takes for this key */
    bool is_tried; /* the signature fits its type, and no earlier element has the same key */
};

static bool convert(struct bytes file, struct version *v)
{
    const size_t len = key_type_signature_len(v->key.type);
    if (file.len == len) {
        memcpy(v->signature, file.p, len);
        return true;
    }
    if (v->key.type != KEY_TYPE_P256 && v->key.type != KEY_TYPE_P384)
        return false;

    const int half = (int)len / 2;
    ECDSA_SIG *pair = d2i_ECDSA_SIG(NULL, &file.p, (long)file.len);
    const bool fits = pair != NULL && BN_bn2binpad(ECDSA_SIG_get0_r(pair), v->signature, half) > 0 &&
                      BN_bn2binpad(ECDSA_SIG_get0_s(pair), v->signature + half, half) > 0;
    ECDSA_SIG_free(pair);
    ERR_clear_error();
    return fits;
}

static void add_version(struct lookup_signature *s, const struct document *d)
{
    if (d == NULL || d->envelope.key.use != KEY_USE_SIGN)
        return;

    struct version v = {.number = d->version, .key = d->envelope.key};
    const struct version *all = (const void *)s->versions.p;
    bool is_new_key = true;
    for (size_t i = 0; i < s->versions.len / sizeof(v); i++) {
        if (memcmp(all[i].key.public, v.key.public, key_type_public_len(v.key.type)) != 0)
            continue;
        if (all[i].number == v.number)
            return;
        is_new_key = false;
    }

    v.is_tried = is_new_key && convert(buf_view(&s->file), &v);
    s->has_fitting_key |= v.is_tried;
    buf_put(&s->versions, BYTES(&v, sizeof(v)));
}

int lookup_signature_open(struct lookup_signature *s, const char *path, const char *name, struct remote *r,
                          struct err *err)
{
    if (file_read(path, FILE_MAX, &s->file, err) != 0)
        return err_wrap(err, ERR_USAGE, "--signature");
    buf_init(&s->versions, VERSIONS_MAX * sizeof(struct version));

    CLEANUP(remote_secret_done) struct remote_secret secret = {.count = 0};
    for (size_t at = r != NULL ? shelf_roots_count(r->shelf) : 0; at > 0;) {
        TRY(remote_secret_get_by_name(r, name, &at, &secret, err));
        for (size_t i = 0; i < secret.count; i++)
            add_version(s, secret.envelopes[i]);
    }
    return 0;
}

bool lookup_signature_matches(void *arg, const struct walk_record *p)
{
    struct lookup_signature *s = arg;
    if (p->input.use != KEY_USE_SIGN)
        return false;
    add_version(s, p->envelope);

    const struct version *all = (const void *)s->versions.p;
    bool has_version = false;
    for (size_t i = 0; i < s->versions.len / sizeof(*all); i++) {
        const struct version *v = &all[i];
        const struct bytes signature = BYTES(v->signature, key_type_signature_len(v->key.type));
        if (v->is_tried && sign_scheme_verify(p->input.scheme, v->key.type, v->key.public, chain_input_data(&p->input),
                                              signature) == 0)
            return true;
        has_version |= v->number == p->version;
    }

    s->lacks_key |= !has_version && p->outcome == OUTCOME_GRANTED;
    return false;
}

void lookup_signature_done(struct lookup_signature *s)
{
    buf_done(&s->file);
    buf_done(&s->versions);
}
