/* key_list: asks the library for public keys and signatures. */
#include "orchestrator/pkcs11/key_list.h"
#include "common/base/cleanup.h"
#include "common/base/yaml.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct enf *open_handle(void)
{
    struct enf *e = NULL;
    int rc = enf_open(NULL, &e);
    if (rc != 0)
        (void)fprintf(stderr, "enfilade-pkcs11: no keys: %s (%s)\n", enf_error(NULL), enf_error_name(rc));
    return rc == 0 ? e : NULL;
}

/* Performs r and frees it. `made` is the result of creating r. */
static int fetch(int made, struct enf_request *r, struct enf_secret **ret, struct err *err)
{
    int rc = made == 0 ? enf_perform(r) : made;
    *ret = rc == 0 ? enf_take_secret(r) : NULL;
    if (rc != 0)
        err_set(err, rc, "%s (%s)", made == 0 ? enf_result_of(r)->text : enf_error(NULL), enf_error_name(rc));
    enf_request_free(r);
    return rc;
}

static int read_certificates(struct listed_key *key, struct bytes spki, const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf file;
    TRY(file_read(path, CERTIFICATES_FILE_MAX, &file, err));

    int rc = certificates_parse(buf_view(&file), spki, &key->certificates, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", path);
    return 0;
}

/* A key whose certificate cannot be used is still listed, because it is needed to request a new certificate. */
static void add_certificates(struct listed_key *key, struct bytes spki, const char *path)
{
    struct err err = {0};
    if (read_certificates(key, spki, path, &err) != 0)
        (void)fprintf(stderr, "enfilade-pkcs11: %s: listed without its certificate: %s\n", key->name, err.text);
}

/* ENF_ERR_USAGE means that the name is a secret or a decryption key. After any other failure, the lookup is retried
 * later. */
static void look_up(struct enf *e, struct listed_key *key, const char *certificate_path)
{
    struct enf_request *r = NULL;
    struct enf_secret *result = NULL;
    struct bytes public;
    struct err err = {0};
    int made = enf_request_public_key(e, key->name, ENF_KEY_SIGN, &r);
    int rc = fetch(made, r, &result, &err);
    const struct bytes spki = rc == 0 ? BYTES(enf_secret_data(result), enf_secret_len(result)) : BYTES_NONE;

    key->is_asked = rc == 0 || rc == ENF_ERR_USAGE;
    if (!key->is_asked)
        key_list_print(key->name, err.text);

    key->can_sign = rc == 0 && key_type_from_spki(spki, &key->type, &public) == 0;
    if (key->can_sign)
        memcpy(key->public, public.p, public.len);
    if (key->can_sign && certificate_path != NULL)
        add_certificates(key, spki, certificate_path);

    enf_secret_free(result);
}

/* client.yaml is read again for each lookup, so the name may have moved. */
static const char *certificate_path_of(const struct enf *e, const char *name)
{
    for (size_t i = 0; enf_name(e, i) != NULL; i++)
        if (str_equal(enf_name(e, i), name))
            return enf_certificate_path(e, i);
    return NULL;
}

static bool is_due(const struct listed_key *key, const void *name, size_t len)
{
    return !key->is_asked && (name == NULL || (strlen(key->name) == len && memcmp(key->name, name, len) == 0));
}

bool key_list_load(struct key_list *list, const void *name, size_t name_len)
{
    bool is_new = list->count == 0, has_work = is_new;
    for (size_t i = 0; i < list->count; i++)
        has_work |= is_due(&list->keys[i], name, name_len);
    if (!has_work)
        return true;

    struct enf *e = open_handle();
    if (e == NULL)
        return false;
    for (; is_new && list->count < KEY_LIST_MAX && enf_name(e, list->count) != NULL; list->count++)
        words_copy(list->keys[list->count].name, sizeof(list->keys->name), enf_name(e, list->count));

    for (size_t i = 0; i < list->count; i++)
        if (is_due(&list->keys[i], name, name_len))
            look_up(e, &list->keys[i], certificate_path_of(e, list->keys[i].name));
    enf_close(e);
    return true;
}

/* Tells the user why the program waits. */
static void on_notice(void *, const struct enf_notice *notice)
{
    if (str_equal(notice->what, "approvals"))
        key_list_print(notice->what, notice->text);
}

struct enf *key_list_handle(struct key_list *list)
{
    if (list->e != NULL)
        return list->e;

    list->e = open_handle();
    if (list->e != NULL)
        enf_observe_notices(list->e, on_notice, NULL);
    return list->e;
}

void key_list_close(struct key_list *list)
{
    enf_close(list->e);
    for (size_t i = 0; i < list->count; i++)
        certificates_done(&list->keys[i].certificates);
    memset(list, 0, sizeof(*list));
}

int key_list_sign(struct enf *e, const struct listed_key *key, struct bytes input, bool uses_pss, uint8_t *ret,
                  struct err *err)
{
    struct enf_request *r = NULL;
    struct enf_secret *result = NULL;
    const char *reason = secure_getenv("ENFILADE_REASON");
    int made = (uses_pss ? enf_request_sign_pss : enf_request_sign)(e, key->name, input.p, input.len, &r);
    if (made == 0 && reason != NULL && reason[0] != '\0')
        (void)enf_set_reason(r, reason); /* if this fails, the request fails too */

    int rc = fetch(made, r, &result, err);
    if (rc == 0 && enf_secret_len(result) != key_type_signature_len(key->type))
        rc = err_set(err, ENF_ERR_USAGE, "this name now has a key of another type; restart the program");
    if (rc == 0)
        memcpy(ret, enf_secret_data(result), enf_secret_len(result));

    enf_secret_free(result);
    return rc;
}

void key_list_print(const char *name, const char *text)
{
    (void)fprintf(stderr, "enfilade-pkcs11: %s: %s\n", name, text);
}
