/* vault_transit: converts between Vault's JSON and the calls of wrapping_key. */
#include "orchestrator/bridge/vault_transit.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include "common/base/split.h"
#include "orchestrator/fields/fields.h"
#include <inttypes.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <string.h>

#define CIPHERTEXT_PREFIX "vault:v"
#define KEY_TYPE "aes256-gcm96"
#define TEXT_MAX (2 * VAULT_PLAINTEXT_MAX) /* of one input in base64 */
#define DATA_KEY_BITS 256u                 /* unless the client chooses */

/* A batch or a rewrap may need several keys, which need not be in memory at the same time. So while a request waits for
 * a walk, it saves its results so far, then the plaintext if there is one, and then this struct. */
struct progress {
    size_t done_count, failed_count;
    enum http_code failure; /* the highest status of an item */
    bool is_decrypted;      /* a rewrap has its plaintext, and waits for the current key */
    size_t plain_len;
};

struct transit {
    struct vault_call *call;
    const char *parameter; /* the member that has the input, or NULL for a data key */
    /* Converts `text`, and writes the members of the result. After an error it has written nothing. */
    int (*convert)(struct transit *t, struct err *err);
    const char *key;                /* the name of the secret */
    uint8_t *text, *plain, *cipher; /* each has room for the longest input and the overhead */
    size_t text_len;
    uint64_t least_version; /* of the key that encrypts, for this input */
    struct progress progress;
};

/* The members of a request, or of an item in a batch. `raw` is empty for one that is absent. */
struct parameters {
    struct field input, reference, batch, partial_code, key_version, bits;
};

static int rewrap_text(struct transit *t, struct err *err);

static const char *find_key(const struct vault_call *c)
{
    for (size_t i = 0; i < c->api->keys.count; i++)
        if (bytes_equal(c->api->keys.at[i].path, c->path))
            return c->api->keys.at[i].name;
    return NULL;
}

/* Vault's clients keep a key's version in 32 bits, so it cannot be the id. */
static uint64_t version_of(const struct wrapping_key_id *id)
{
    return min_u64(id->version, INT32_MAX);
}

/* ---- parameters */

/* node-vault puts all arguments of its call into the body. Vault ignores these two, and takes the name from the URL. */
static bool has_no_effect(const struct field *f)
{
    if (str_equal(f->key, "name") || str_equal(f->key, "requestOptions"))
        return true;
    if (str_equal(f->key, "type") && bytes_is(f->raw, "\"" KEY_TYPE "\""))
        return true;
    return f->kind == FIELD_NULL || bytes_is(f->raw, "false") || bytes_is(f->raw, "\"\"") || bytes_is(f->raw, "0");
}

/* A client may send back the results of an encryption as they are, with their key_version. */
static struct field *place_of(const struct transit *t, const struct field *f, bool is_item, struct parameters *p)
{
    if (t->parameter == NULL)
        return str_equal(f->key, "bits") ? &p->bits : NULL;
    if (str_equal(f->key, "key_version") && str_equal(t->parameter, "ciphertext"))
        return &p->key_version;
    if (str_equal(f->key, t->parameter))
        return &p->input;
    if (is_item)
        return str_equal(f->key, "reference") && f->kind == FIELD_STRING ? &p->reference : NULL;
    if (str_equal(f->key, "batch_input") && f->kind == FIELD_ARRAY)
        return &p->batch;
    return str_equal(f->key, "partial_failure_response_code") && f->kind == FIELD_LITERAL ? &p->partial_code : NULL;
}

/* Parameters such as associated_data promise a protection, so they are refused and not ignored. After an error, *p
 * still has the item's reference. */
static int read_parameters(const struct transit *t, struct fields members, bool is_item, struct parameters *p,
                           struct err *err)
{
    struct field f;
    int rc = 0;
    while (members.kind == FIELD_OBJECT && fields_next(&members, &f)) {
        struct field *place = place_of(t, &f, is_item, p);
        if (place != NULL && place->raw.len > 0)
            rc = err_set(err, ERR_USAGE, "the parameter '%s' is given twice", f.key);
        else if (place != NULL)
            *place = f;
        else if (!has_no_effect(&f))
            rc = err_set(err, ERR_USAGE, "enfilade-bridge does not support the parameter '%s' with this value", f.key);
    }

    const bool has_input = t->parameter == NULL || p->batch.raw.len > 0 || p->input.kind == FIELD_STRING;
    if (rc == 0 && !has_input)
        return err_set(err, ERR_USAGE, "%s must be a JSON object with the string '%s'",
                       is_item ? "each item" : "the body", t->parameter);
    return rc;
}

/* The `vault` command sends numbers as strings. *value stays as it is if the member is absent or null. */
static int read_number(const struct field *f, uint64_t *value, struct err *err)
{
    if (f->raw.len == 0 || f->kind == FIELD_NULL)
        return 0;
    const struct bytes digits = f->kind == FIELD_STRING ? BYTES(f->raw.p + 1, f->raw.len - 2) : f->raw;
    return vault_call_number(digits, f->key, value, err);
}

/* The program `base64` writes line ends, and Vault ignores them. JSON escapes them, so each is a piece of its own. */
static void on_text(void *arg, struct bytes piece)
{
    struct transit *t = arg;
    if (piece.p[0] == '\r' || piece.p[0] == '\n')
        return;

    const size_t len = min_size(piece.len, TEXT_MAX + 1 - t->text_len);
    memcpy(t->text + t->text_len, piece.p, len);
    t->text_len += len;
}

/* The room is locked and wiped page by page, so a batch gets only what its longest item needs. */
static int make_room(struct transit *t, size_t longest_len)
{
    const size_t room = min_size(longest_len, TEXT_MAX) + WRAPPING_KEY_OVERHEAD;
    t->text = wiped_heap_alloc(3 * room);
    t->call->is_out_of_memory = t->text == NULL;
    if (t->text == NULL)
        return ERR_NOMEM;

    t->plain = t->text + room;
    t->cipher = t->plain + room;
    return 0;
}

/* `outer` has the members of the whole request, which are the same as `p` outside a batch. */
static int convert(struct transit *t, const struct parameters *outer, const struct parameters *p, struct err *err)
{
    uint64_t outer_version = 0, version = 0;
    if (t->convert == rewrap_text) {
        TRY(read_number(&outer->key_version, &outer_version, err));
        TRY(read_number(&p->key_version, &version, err));
    }
    t->least_version = max_u64(outer_version, version);

    t->text_len = 0;
    TRY(field_write(&p->input, on_text, t, err));
    if (t->text_len > TEXT_MAX)
        return err_set(err, ERR_USAGE, "the plaintext may have up to %zu bytes", VAULT_PLAINTEXT_MAX);
    return t->convert(t, err);
}

/* ---- one input */

/* Like base64_decode, which would copy the text to memory that is not locked. Only the canonical spelling passes. */
static int decode_plaintext(struct transit *t, size_t *ret_len)
{
    const struct bytes text = BYTES(t->text, t->text_len);
    if (text.len % 4 != 0 || EVP_DecodeBlock(t->plain, text.p, (int)text.len) < 0)
        return ERR_FORMAT;

    size_t len = text.len / 4 * 3;
    for (size_t i = 1; len > 0 && i <= 2 && text.p[text.len - i] == '='; i++)
        len--;

    const int again_len = EVP_EncodeBlock(t->cipher, t->plain, (int)len);
    *ret_len = len;
    return bytes_equal(BYTES(t->cipher, (size_t)again_len), text) ? 0 : ERR_FORMAT;
}

static int encrypt_plain(struct transit *t, size_t len, struct err *err)
{
    struct wrapping_key_id id;
    TRY(wrapping_key_encrypt(&t->call->api->source, t->key, BYTES(t->plain, len), &id, t->cipher, err));

    /* Whoever rewraps to a new version may remove the old key next, so it must not be used once more. */
    if (version_of(&id) < t->least_version)
        return err_set(err, ERR_USAGE,
                       "key_version is %" PRIu64 ", but enfilade-bridge has version %" PRIu64
                       " of this key. After a rotation, try again in a minute. Otherwise leave key_version out",
                       t->least_version, version_of(&id));

    vault_call_printf(t->call, "\"ciphertext\":\"" CIPHERTEXT_PREFIX "%s:", id.text);
    vault_call_base64(t->call, BYTES(t->cipher, len + WRAPPING_KEY_OVERHEAD));
    vault_call_printf(t->call, "\",\"key_version\":%" PRIu64, version_of(&id));
    return 0;
}

static int decrypt_to_plain(struct transit *t, size_t *ret_len, struct err *err)
{
    struct bytes text = BYTES(t->text, t->text_len);
    struct wrapping_key_id id;
    size_t len = 0;
    if (!bytes_take_prefix(&text, CIPHERTEXT_PREFIX) || wrapping_key_parse_id(bytes_take_until(&text, ':'), &id) != 0 ||
        base64_decode(text, t->cipher, text.len, &len) != 0)
        return err_set(err, ERR_USAGE, "the ciphertext was not made by enfilade-bridge");

    TRY(wrapping_key_decrypt(&t->call->api->source, t->key, &id, BYTES(t->cipher, len), t->plain, err));
    *ret_len = len - WRAPPING_KEY_OVERHEAD;
    return 0;
}

static int encrypt_text(struct transit *t, struct err *err)
{
    size_t len = 0;
    if (decode_plaintext(t, &len) != 0)
        return err_set(err, ERR_USAGE, "the plaintext must be base64, with padding");
    if (len > VAULT_PLAINTEXT_MAX)
        return err_set(err, ERR_USAGE, "the plaintext may have up to %zu bytes", VAULT_PLAINTEXT_MAX);
    return encrypt_plain(t, len, err);
}

static void put_plain(struct transit *t, size_t len)
{
    vault_call_printf(t->call, "\"plaintext\":\"");
    vault_call_base64(t->call, BYTES(t->plain, len));
    vault_call_printf(t->call, "\"");
}

static int decrypt_text(struct transit *t, struct err *err)
{
    size_t len = 0;
    TRY(decrypt_to_plain(t, &len, err));
    put_plain(t, len);
    return 0;
}

static int rewrap_text(struct transit *t, struct err *err)
{
    struct progress *p = &t->progress;
    if (!p->is_decrypted)
        TRY(decrypt_to_plain(t, &p->plain_len, err));

    const int rc = encrypt_plain(t, p->plain_len, err);
    p->is_decrypted = rc == SECRET_PENDING;
    return rc;
}

/* ---- waiting for a walk */

static void save(struct transit *t)
{
    struct vault_call *c = t->call;
    if (t->progress.is_decrypted)
        vault_call_put(c, BYTES(t->plain, t->progress.plain_len));
    vault_call_put(c, BYTES_OF_VALUE(t->progress));

    *c->saved = c->out;
    c->out = (struct wiped_buf){0};
}

static void take_from_end(struct wiped_buf *from, void *to, size_t len)
{
    from->len -= len;
    memcpy(to, from->p + from->len, len);
}

static void begin_or_resume(struct transit *t, const char *beginning)
{
    struct vault_call *c = t->call;
    if (c->saved->len == 0) {
        t->progress = (struct progress){.failure = HTTP_BAD_REQUEST};
        vault_call_printf(c, "%s", beginning);
        return;
    }

    c->out = *c->saved;
    *c->saved = (struct wiped_buf){0};
    take_from_end(&c->out, &t->progress, sizeof(t->progress));
    if (t->progress.is_decrypted)
        take_from_end(&c->out, t->plain, t->progress.plain_len);
}

/* ---- batches */

/* Writes the item's result or error. Returns 0, or SECRET_PENDING without having written anything. */
static int answer_item(struct transit *t, const struct parameters *outer, const struct field *item)
{
    struct vault_call *c = t->call;
    struct progress *progress = &t->progress;
    const size_t len_before = c->out.len;
    struct parameters p = {0};
    struct err err = {0};
    vault_call_put(c, bytes_str(progress->done_count > 0 ? ",{" : "{"));

    int rc = read_parameters(t, item->kind == FIELD_OBJECT ? fields_inside(item) : (struct fields){0}, true, &p, &err);
    if (rc == 0)
        rc = convert(t, outer, &p, &err);
    if (rc == SECRET_PENDING) {
        c->out.len = len_before;
        return rc;
    }

    if (rc != 0) {
        vault_call_printf(c, "\"error\":");
        vault_call_error(c, &err);
        progress->failed_count++;
        if (rc != ERR_NOT_FOUND && vault_call_status_of(rc) > progress->failure) /* 404 would stand for the URL */
            progress->failure = vault_call_status_of(rc);
    }

    vault_call_put(c, bytes_str(",\"reference\":"));
    vault_call_put(c, p.reference.raw.len > 0 ? p.reference.raw : bytes_str("\"\""));
    vault_call_put(c, bytes_str("}"));
    progress->done_count++;
    return 0;
}

static int check_batch(const struct parameters *p, uint64_t *ret_partial_code, size_t *ret_longest_len, struct err *err)
{
    struct field item;
    size_t count = 0;
    for (struct fields items = fields_inside(&p->batch); fields_next(&items, &item); count++)
        *ret_longest_len = (size_t)max_u64(*ret_longest_len, item.raw.len);
    if (count == 0 || count > VAULT_BATCH_MAX)
        return err_set(err, ERR_USAGE, "batch_input must have 1 to %u items", VAULT_BATCH_MAX);

    TRY(vault_call_number(p->partial_code.raw, p->partial_code.key, ret_partial_code, err));
    return *ret_partial_code == 0 ? 0 : vault_call_check_status(*ret_partial_code, err);
}

static int answer_batch(struct transit *t, const struct parameters *p, struct err *err)
{
    struct vault_call *c = t->call;
    struct fields items = fields_inside(&p->batch);
    const struct progress *progress = &t->progress;
    struct field item;
    uint64_t partial_code = 0;
    size_t longest_len = 0;
    TRY(check_batch(p, &partial_code, &longest_len, err));
    TRY(make_room(t, longest_len));

    begin_or_resume(t, "{" VAULT_BEFORE_DATA "{\"batch_results\":[");
    for (size_t i = 0; !c->is_out_of_memory && fields_next(&items, &item); i++) {
        if (i == progress->done_count)
            TRY(answer_item(t, p, &item));
        if (t->convert == encrypt_text && c->out.len > VAULT_ENCRYPTED_MAX)
            return err_set(err, ERR_USAGE, "the results of a batch may have up to %zu bytes; send several batches",
                           VAULT_ENCRYPTED_MAX);
    }
    vault_call_printf(c, "]}}");

    const bool is_partial = partial_code != 0 && progress->failed_count < progress->done_count;
    if (progress->failed_count > 0)
        c->code = is_partial ? (enum http_code)partial_code : progress->failure;
    return 0;
}

/* ---- handlers */

/* A data key needs no parameters, and clients then send no body, or JSON's null. */
static int read_request(struct transit *t, struct parameters *p, struct err *err)
{
    const struct vault_call *c = t->call;
    t->key = find_key(c);
    if (t->key == NULL)
        return err_set(err, ERR_POLICY, "enfilade-bridge was not started with --key %.*s", VAULT_SHOWN(c->path));

    const struct bytes body = c->request->body;
    const bool is_absent = body.len == 0 || bytes_is(body, "null") || bytes_is(body, "null\n");
    struct fields members;
    if (fields_init(&members, body, NULL) != 0)
        members = (struct fields){0};
    if (t->parameter == NULL && !is_absent && members.kind != FIELD_OBJECT)
        return err_set(err, ERR_USAGE, "the body must be empty, or a JSON object");
    return read_parameters(t, members, false, p, err);
}

static int answer(struct transit *t, struct err *err)
{
    struct vault_call *c = t->call;
    struct parameters p = {0};
    TRY(read_request(t, &p, err));
    if (p.batch.raw.len > 0)
        return answer_batch(t, &p, err);

    TRY(make_room(t, p.input.raw.len));
    begin_or_resume(t, "{" VAULT_BEFORE_DATA "{");
    TRY(convert(t, &p, &p, err));
    vault_call_printf(c, "}}");
    return 0;
}

static int answer_or_save(struct transit t, struct err *err)
{
    const int rc = answer(&t, err);
    if (rc == SECRET_PENDING)
        save(&t);
    wiped_heap_free(t.text);
    return rc;
}

int vault_transit_encrypt(struct vault_call *c, struct err *err)
{
    return answer_or_save((struct transit){.call = c, .parameter = "plaintext", .convert = encrypt_text}, err);
}

int vault_transit_decrypt(struct vault_call *c, struct err *err)
{
    return answer_or_save((struct transit){.call = c, .parameter = "ciphertext", .convert = decrypt_text}, err);
}

int vault_transit_rewrap(struct vault_call *c, struct err *err)
{
    return answer_or_save((struct transit){.call = c, .parameter = "ciphertext", .convert = rewrap_text}, err);
}

/* While it waits for a walk, it keeps nothing, and makes another key afterwards. */
static int make_data_key(struct transit *t, bool is_shown, struct err *err)
{
    struct parameters p = {};
    uint64_t bits = DATA_KEY_BITS;
    TRY(read_request(t, &p, err));
    TRY(read_number(&p.bits, &bits, err));
    if (bits != 128 && bits != 256 && bits != 512)
        return err_set(err, ERR_USAGE, "bits must be 128, 256 or 512");

    const size_t len = bits / 8;
    TRY(make_room(t, len));
    if (RAND_priv_bytes(t->plain, (int)len) != 1)
        return err_set(err, ERR_INTERNAL, "the random generator has failed");

    vault_call_printf(t->call, "{" VAULT_BEFORE_DATA "{");
    TRY(encrypt_plain(t, len, err));
    if (is_shown) {
        vault_call_printf(t->call, ",");
        put_plain(t, len);
    }
    vault_call_printf(t->call, "}}");
    return 0;
}

static int answer_data_key(struct vault_call *c, bool is_shown, struct err *err)
{
    struct transit t = {.call = c};
    const int rc = make_data_key(&t, is_shown, err);
    wiped_heap_free(t.text);
    return rc;
}

int vault_transit_plain_data_key(struct vault_call *c, struct err *err)
{
    return answer_data_key(c, true, err);
}

int vault_transit_wrapped_data_key(struct vault_call *c, struct err *err)
{
    return answer_data_key(c, false, err);
}

/* An id begins with the day on which its key was made. Returns 0 if it does not. */
static uint64_t created_s(const struct wrapping_key_id *id)
{
    char text[CLOCK_TEXT_LEN + 1];
    uint64_t ms = 0;
    (void)snprintf(text, sizeof(text), "%.4s-%.2s-%.2sT00:00:00Z", id->text, id->text + 4, id->text + 6);
    return clock_parse(text, &ms) == 0 ? ms / 1000 : 0;
}

/* A workload cannot list secrets, so `keys` has only the current key. The earlier ones still decrypt. */
int vault_transit_describe_key(struct vault_call *c, struct err *err)
{
    const char *key = find_key(c);
    struct wrapping_key_id id;
    if (key == NULL)
        return err_set(err, ERR_NOT_FOUND, "enfilade-bridge was not started with --key %.*s", VAULT_SHOWN(c->path));
    TRY(wrapping_key_current(&c->api->source, key, &id, err));

    vault_call_printf(c, "{" VAULT_BEFORE_DATA "{\"name\":");
    vault_call_string(c, c->path);
    vault_call_printf(c,
                      ",\"type\":\"" KEY_TYPE "\",\"key_id\":\"%s\","
                      "\"latest_version\":%" PRIu64 ",\"keys\":{\"%" PRIu64 "\":%" PRIu64 "},"
                      "\"min_available_version\":0,\"min_decryption_version\":1,\"min_encryption_version\":0,"
                      "\"supports_encryption\":true,\"supports_decryption\":true,\"supports_derivation\":false,"
                      "\"supports_signing\":false,\"derived\":false,\"exportable\":false,\"imported_key\":false,"
                      "\"allow_plaintext_backup\":false,\"deletion_allowed\":false,\"auto_rotate_period\":0}}",
                      id.text, version_of(&id), version_of(&id), created_s(&id));
    return 0;
}
