/* cosign: mirrors' signatures over other nodes' checkpoints, and how many of them confirm one. */
#include "common/ledger/cosign.h"

#include "common/base/cleanup.h"
#include <inttypes.h>
#include <string.h>

#define KEY_ID_LEN 4
#define TIME_LEN 8

static void put_heading(uint64_t time_s, struct buf *ret)
{
    buf_printf(ret, "cosignature/v1\ntime %" PRIu64 "\n", time_s);
}

int cosign_message(const struct checkpoint *c, uint64_t time_s, struct buf *ret)
{
    put_heading(time_s, ret);
    checkpoint_text(c, ret);
    return buf_ok(ret) ? 0 : ERR_NOMEM;
}

static int verify_text(struct bytes text, const struct note_key *key, const uint8_t cosignature[COSIGN_LEN],
                       struct err *err)
{
    struct cursor cursor = {BYTES(cosignature, COSIGN_LEN)};
    uint64_t time_s = 0;
    if (cursor_u64be(&cursor, &time_s) != 0 || time_s > INT64_MAX)
        return err_set(err, ERR_SIGNATURE, "the cosignature of %s has no time", key->name);
    CLEANUP(buf_done) struct buf message;
    buf_init(&message, NOTE_MAX);
    put_heading(time_s, &message);
    buf_put(&message, text);
    int rc = buf_ok(&message) ? ed25519_verify(key->public, buf_view(&message), cursor.left) : ERR_NOMEM;
    return rc == 0 ? 0 : err_set(err, rc, "the cosignature of %s is wrong", key->name);
}

int cosign_verify(const struct checkpoint *c, const struct note_key *mirror, const uint8_t cosignature[COSIGN_LEN],
                  struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, CHECKPOINT_MAX);
    checkpoint_text(c, &text);
    return buf_ok(&text) ? verify_text(buf_view(&text), mirror, cosignature, err)
                         : err_set(err, ERR_NOMEM, "out of memory");
}

void cosign_line(const struct note_key *key, const uint8_t cosignature[COSIGN_LEN], struct buf *out)
{
    uint8_t blob[KEY_ID_LEN + COSIGN_LEN];
    note_key_id_as(key, NOTE_TYPE_COSIGNATURE, blob);
    memcpy(blob + KEY_ID_LEN, cosignature, COSIGN_LEN);
    note_line(key->name, BYTES_OF(blob), out);
}

int cosign_make(struct bytes text, uint64_t time_s, const struct ed25519_key *key, uint8_t ret[COSIGN_LEN])
{
    CLEANUP(buf_done) struct buf message;
    buf_init(&message, NOTE_MAX);
    put_heading(time_s, &message);
    buf_put(&message, text);
    u64be_put(time_s, ret);
    return buf_ok(&message) ? ed25519_sign(key, buf_view(&message), ret + TIME_LEN) : ERR_NOMEM;
}

void cosign_key_text(const struct note_key *mirror, struct buf *out)
{
    note_key_text_as(mirror, NOTE_TYPE_COSIGNATURE, out);
}

/* ---- counting */

struct count {
    const struct note_key *keys;
    size_t key_count;
    bool signed_[COSIGN_KEYS_MAX];
    uint8_t last[COSIGN_LEN]; /* that held */
};

/* Lines of nobody known are passed over; one of a known mirror must hold. */
static int count_line(void *arg, struct bytes text, struct bytes name, struct bytes blob, struct err *err)
{
    struct count *count = arg;
    for (size_t i = 0; i < count->key_count; i++) {
        const struct note_key *key = &count->keys[i];
        uint8_t id[KEY_ID_LEN];
        if (!bytes_is(name, key->name))
            continue;
        note_key_id_as(key, NOTE_TYPE_COSIGNATURE, id);
        if (memcmp(id, blob.p, KEY_ID_LEN) != 0)
            continue;
        if (blob.len != KEY_ID_LEN + COSIGN_LEN)
            return err_set(err, ERR_SIGNATURE, "the cosignature of %s has the wrong length", key->name);
        TRY(verify_text(text, key, blob.p + KEY_ID_LEN, err));
        memcpy(count->last, blob.p + KEY_ID_LEN, COSIGN_LEN);
        count->signed_[i] = true;
    }
    return 0;
}

static int count_keys(struct bytes note, struct count *count, struct bytes *ret_text, struct err *err)
{
    if (count->key_count > COSIGN_MIRRORS_MAX)
        return err_set(err, ERR_INTERNAL, "more than %d mirrors", COSIGN_MIRRORS_MAX);
    if (note.len > CHECKPOINT_MAX)
        return err_set(err, ERR_FORMAT, "checkpoint: %zu bytes, more than %d", note.len, CHECKPOINT_MAX);
    return note_each(note, count_line, count, ret_text, err);
}

int cosign_signers(struct bytes note, const struct note_key *keys, size_t key_count, bool *ret_signed, struct err *err)
{
    struct count count = {.keys = keys, .key_count = key_count};
    struct bytes text;
    if (key_count > COSIGN_KEYS_MAX)
        return err_set(err, ERR_INTERNAL, "more than %d witnesses", COSIGN_KEYS_MAX);
    TRY(note_each(note, count_line, &count, &text, err));
    memcpy(ret_signed, count.signed_, key_count * sizeof(*ret_signed));
    return 0;
}

int cosign_find(struct bytes note, const struct note_key *key, uint8_t ret[COSIGN_LEN], struct err *err)
{
    struct count count = {.keys = key, .key_count = 1};
    struct bytes text;
    TRY(note_each(note, count_line, &count, &text, err));
    if (!count.signed_[0])
        return err_set(err, ERR_NOT_FOUND, "no cosignature of %s with this key", key->name);
    memcpy(ret, count.last, COSIGN_LEN);
    return 0;
}

int cosign_count(struct bytes note, const struct mirrors *mirrors, bool *ret_signed, unsigned *ret_count,
                 struct err *err)
{
    struct count count = {.keys = mirrors->key, .key_count = mirrors->count};
    struct bytes text;
    struct checkpoint c;
    if (ret_signed != NULL)
        memset(ret_signed, 0, mirrors->count * sizeof(*ret_signed));
    TRY(count_keys(note, &count, &text, err));
    TRY(checkpoint_parse(text, &c, err));
    if (ret_signed != NULL)
        memcpy(ret_signed, count.signed_, mirrors->count * sizeof(*ret_signed));
    *ret_count = (unsigned)note_count(mirrors->key, count.signed_, mirrors->count);
    return 0;
}

unsigned mirrors_quorum(size_t count)
{
    return committee_quorum(count);
}

int checkpoint_confirmed(struct bytes note, const struct note_key *log_key, const struct mirrors *mirrors,
                         struct checkpoint *ret, struct err *err)
{
    return checkpoint_has_quorum(note, log_key, mirrors, AUDIT_CONFIRMED, ret, err);
}

int checkpoint_has_quorum(struct bytes note, const struct note_key *log_key, const struct mirrors *mirrors,
                          enum audit_level level, struct checkpoint *ret, struct err *err)
{
    struct checkpoint c;
    unsigned count = 0, quorum = committee_quorum_for(level, mirrors->count);
    TRY(checkpoint_open(note, log_key, &c, err));
    TRY(cosign_count(note, mirrors, NULL, &count, err));
    if (quorum == 0)
        return err_set(err, ERR_QUORUM, "checkpoint of %s: no mirrors, so nothing confirms it", c.origin);
    if (count < quorum)
        return err_set(err, ERR_QUORUM, "checkpoint of %s, size %" PRIu64 ": %u of the %u cosignatures needed",
                       c.origin, c.size, count, quorum);
    *ret = c;
    return 0;
}
