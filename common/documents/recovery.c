/* recovery: reads and writes the recovery keys of policies and the recovery shares of envelopes. */
#include "common/documents/recovery.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/base/split.h"
#include "common/crypto/mlkem.h"
#include "common/documents/schema.h"
#include <string.h>

#define LINE_LEN_MAX 2048u

/* ---- comparing */

int recovery_find_share(const struct envelope *e, const uint8_t key[EC_POINT_LEN])
{
    for (size_t i = 0; i < e->recovery.count; i++)
        if (memcmp(e->recovery.shares[i].key, key, EC_POINT_LEN) == 0)
            return (int)i;
    return -1;
}

enum recovery_state recovery_state_of(const struct envelope *e, const struct policy *p)
{
    if (e->recovery.count == 0)
        return p->recovery.count > 0 && e->key.use == KEY_USE_NONE ? RECOVERY_MISSING : RECOVERY_NONE;

    bool is_same = e->recovery.count == p->recovery.count && e->recovery.need == p->recovery.need;
    for (size_t i = 0; is_same && i < p->recovery.count; i++)
        is_same = recovery_find_share(e, p->recovery.keys[i].point) >= 0;
    return is_same ? RECOVERY_CURRENT : RECOVERY_OUTDATED;
}

enum recovery_state recovery_state_on(const struct envelope *e, const struct document *policy)
{
    static const struct policy none;
    return recovery_state_of(e, policy != NULL ? &policy->policy : &none);
}

const char *recovery_state_name(enum recovery_state state)
{
    static const char *const names[] = {
        [RECOVERY_NONE] = "none",
        [RECOVERY_CURRENT] = "current",
        [RECOVERY_MISSING] = "missing",
        [RECOVERY_OUTDATED] = "outdated",
    };
    return names[state];
}

bool recovery_is_due(const struct envelope *e, const struct policy *p)
{
    enum recovery_state state = recovery_state_of(e, p);
    return state == RECOVERY_MISSING || state == RECOVERY_OUTDATED;
}

/* ---- the policy */

struct raw_recovery_key {
    char *name, *key, *mlkem;
};

static const cyaml_schema_field_t key_fields[] = {
    FIELD_TEXT("name", struct raw_recovery_key, name),
    FIELD_TEXT("key", struct raw_recovery_key, key),
    CYAML_FIELD_STRING_PTR("mlkem", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_recovery_key, mlkem, 1,
                           BASE64_MAX(MLKEM_PUBLIC_LEN)),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t key_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_recovery_key, key_fields)};
const cyaml_schema_field_t recovery_fields[] = {
    FIELD_TEXT("need", struct raw_recovery, need),
    CYAML_FIELD_SEQUENCE("keys", CYAML_FLAG_POINTER, struct raw_recovery, keys, &key_value, 1, RECOVERY_KEYS_MAX),
    CYAML_FIELD_END,
};

static int read_key(struct reader *r, const struct raw_recovery_key *raw, bool needs_mlkem, struct recovery_key *ret)
{
    TRY(read_name(r, "name", raw->name, ret->name));
    TRY(read_point(r, "key", raw->key, ret->point));
    if (raw->mlkem == NULL && needs_mlkem)
        return read_fail(r, ERR_FORMAT, NULL,
                         "has no `mlkem`, which `post_quantum` requires; create the key with OpenSSL 3.5 or later");

    if (raw->mlkem == NULL)
        return 0;
    TRY(read_base64(r, "mlkem", raw->mlkem, MLKEM_PUBLIC_LEN, &ret->mlkem));
    return mlkem_public_is_valid(ret->mlkem) ? 0 : read_fail(r, ERR_FORMAT, "mlkem", "is not an ML-KEM-768 public key");
}

/* A point and its negative have the same private key, up to its sign, so only the x coordinates are compared. */
static const char *repeated_field(const struct recovery_key *a, const struct recovery_key *b)
{
    if (str_equal(a->name, b->name))
        return "name";
    if (memcmp(a->point, b->point, 1 + EC_POINT_LEN / 2) == 0)
        return "key";
    return a->mlkem.len > 0 && bytes_equal(a->mlkem, b->mlkem) ? "mlkem" : NULL;
}

int recovery_read_policy(struct reader *r, const struct raw_recovery *raw, struct policy *p)
{
    struct policy_recovery *all = &p->recovery;
    if (raw == NULL)
        return 0;

    reader_at(r, "recovery");
    TRY(read_unsigned(r, "need", raw->need, 1, raw->keys_count, &all->need));
    TRY(read_array(r, raw->keys_count, sizeof(*all->keys), &all->keys));

    for (; all->count < raw->keys_count; all->count++) {
        struct recovery_key *key = &all->keys[all->count];
        reader_at(r, "recovery.keys[%zu]", all->count);
        TRY(read_key(r, &raw->keys[all->count], p->post_quantum != POST_QUANTUM_UNSET, key));
        for (size_t i = 0; i < all->count; i++)
            if (repeated_field(&all->keys[i], key) != NULL)
                return read_fail(r, ERR_FORMAT, repeated_field(&all->keys[i], key), "the same as that of keys[%zu]", i);
    }
    return 0;
}

/* ---- the envelope */

/* Copies the rest of a line that begins with `head`. One that is too long becomes "", which no reader accepts. */
static bool take_value(struct bytes line, const char *head, char ret[LINE_LEN_MAX])
{
    if (!bytes_take_prefix(&line, head))
        return false;
    words_copy_bytes(ret, LINE_LEN_MAX, line.len < LINE_LEN_MAX ? line : BYTES_NONE);
    return true;
}

/* The points are checked when they are used, which spares every node and workload that work. */
static int read_share(struct reader *r, char *words, bool is_hybrid, struct recovery_share *ret)
{
    static const char key[] = "recovery-share";
    TRY(read_name(r, key, strsep(&words, " "), ret->name));
    TRY(read_base64_exact(r, key, strsep(&words, " "), ret->key, sizeof(ret->key)));
    TRY(read_base64_exact(r, key, strsep(&words, " "), ret->point, sizeof(ret->point)));
    TRY(read_base64_exact(r, key, strsep(&words, " "), ret->sealed, sizeof(ret->sealed)));
    TRY(read_base64_exact(r, key, strsep(&words, " "), ret->commitment, sizeof(ret->commitment)));

    if ((words != NULL) != is_hybrid)
        return read_fail(r, ERR_FORMAT, key, "must have an ML-KEM ciphertext if the members have one, and only then");
    if (!is_hybrid)
        return 0;

    uint8_t *ciphertext = NULL;
    TRY(read_array(r, MLKEM_CIPHERTEXT_LEN, 1, &ciphertext));
    ret->mlkem_ciphertext = BYTES(ciphertext, MLKEM_CIPHERTEXT_LEN);
    return read_base64_exact(r, key, words, ciphertext, MLKEM_CIPHERTEXT_LEN);
}

static size_t count_shares(struct bytes text)
{
    struct bytes value;
    size_t count = 0;
    for (struct cursor c = {text}; cursor_find_line(&c, RECOVERY_SHARE_LINE, &value);)
        count++;
    return count;
}

int recovery_read_lines(struct reader *r, struct envelope *e)
{
    struct envelope_recovery *all = &e->recovery;
    const size_t count = count_shares(r->text);
    if (count == 0)
        return 0;

    reader_at(r, "%s", "");
    if (count > RECOVERY_KEYS_MAX)
        return read_fail(r, ERR_FORMAT, "recovery-share", "an envelope has at most %d", RECOVERY_KEYS_MAX);
    TRY(read_array(r, count, sizeof(*all->shares), &all->shares));

    char value[LINE_LEN_MAX];
    struct bytes line;
    size_t need_count = 0;
    for (struct cursor c = {r->text}; cursor_line(&c, &line) == 0;) {
        if (take_value(line, RECOVERY_NEED_LINE, value)) {
            TRY(read_unsigned(r, "recovery-need", value, 1, (unsigned)count, &all->need));
            need_count++;
        } else if (take_value(line, RECOVERY_SHARE_LINE, value)) {
            TRY(read_share(r, value, e->is_hybrid, &all->shares[all->count]));
            if (recovery_find_share(e, all->shares[all->count].key) >= 0)
                return read_fail(r, ERR_FORMAT, "recovery-share", "two shares have the same key");
            all->count++;
        }
    }

    return need_count == 1 ? 0 : read_fail(r, ERR_FORMAT, "recovery-need", "must be given once");
}

void recovery_write_lines(const struct envelope *e, struct buf *out)
{
    if (e->recovery.count > 0)
        buf_printf(out, RECOVERY_NEED_LINE "%u\n", e->recovery.need);
    for (size_t i = 0; i < e->recovery.count; i++) {
        const struct recovery_share *s = &e->recovery.shares[i];
        const struct bytes words[] = {BYTES_OF(s->key), BYTES_OF(s->point), BYTES_OF(s->sealed),
                                      BYTES_OF(s->commitment), s->mlkem_ciphertext};

        buf_printf(out, RECOVERY_SHARE_LINE "%s", s->name);
        for (size_t k = 0; k < COUNT_OF(words) && words[k].len > 0; k++) {
            buf_str(out, " ");
            buf_base64(out, words[k]);
        }
        buf_str(out, "\n");
    }
}
