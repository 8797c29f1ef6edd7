/* key_list: asks the library for public keys and signatures. */
#include "orchestrator/pkcs11/key_list.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DEFAULT_CONFIG "/etc/enfilade/client.yaml"

static void print_error(const char *name, int code, const char *text)
{
    (void)fprintf(stderr, "enfilade-pkcs11: %s: %s (%s)\n", name, text, enf_error_name(code));
}

static struct enf *open_handle(void)
{
    const char *given = secure_getenv("ENFILADE_CONFIG");
    struct enf *e = NULL;
    int rc = enf_open(given != NULL && given[0] != '\0' ? given : DEFAULT_CONFIG, &e);
    if (rc != 0)
        print_error("no keys", rc, enf_error(NULL));
    return rc == 0 ? e : NULL;
}

/* Performs r and frees it. `made` is the result of creating r. A failure with expected_code is not printed. */
static int fetch(const char *name, int made, struct enf_request *r, int expected_code, uint8_t *ret, size_t len)
{
    int rc = made == 0 ? enf_perform(r) : made;
    struct enf_secret *s = rc == 0 ? enf_take_secret(r) : NULL;
    if (rc != 0 && rc != expected_code)
        print_error(name, rc, made == 0 ? enf_result_of(r)->text : enf_error(NULL));
    if (rc == 0 && enf_secret_len(s) != len)
        rc = ENF_ERR_INTERNAL;
    if (rc == 0)
        memcpy(ret, enf_secret_data(s), len);
    enf_secret_free(s);
    enf_request_free(r);
    return rc;
}

/* ENF_ERR_USAGE means that the name is a secret or a decryption key. After any other failure, the lookup is retried
 * later. */
static void look_up(struct enf *e, struct listed_key *key)
{
    struct enf_request *r = NULL;
    int made = enf_request_public_key(e, key->name, ENF_KEY_SIGN, &r);
    int rc = fetch(key->name, made, r, ENF_ERR_USAGE, key->spki, sizeof(key->spki));
    key->can_sign = rc == 0;
    key->is_asked = rc == 0 || rc == ENF_ERR_USAGE;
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
        (void)snprintf(list->keys[list->count].name, sizeof(list->keys->name), "%s", enf_name(e, list->count));
    for (size_t i = 0; i < list->count; i++)
        if (is_due(&list->keys[i], name, name_len))
            look_up(e, &list->keys[i]);
    enf_close(e);
    return true;
}

struct enf *key_list_handle(struct key_list *list)
{
    if (list->e == NULL)
        list->e = open_handle();
    return list->e;
}

void key_list_close(struct key_list *list)
{
    enf_close(list->e);
    memset(list, 0, sizeof(*list));
}

int key_list_sign(struct enf *e, const char *name, const uint8_t digest[KEY_LIST_DIGEST_LEN],
                  uint8_t ret[KEY_LIST_SIGNATURE_LEN])
{
    struct enf_request *r = NULL;
    int made = enf_request_sign(e, name, digest, KEY_LIST_DIGEST_LEN, &r);
    return fetch(name, made, r, 0, ret, KEY_LIST_SIGNATURE_LEN);
}
