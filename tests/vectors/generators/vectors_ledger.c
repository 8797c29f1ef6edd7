/* vectors_ledger: the group of common/ledger: cosignatures and policy files. */
#include "common/ledger/cosign.h"
#include "tests/lib/cosigned_notes.h"
#include "tests/lib/fixed_keys.h"
#include "tests/vectors/generators/vectors_run.h"
#include <stdio.h>
#include <string.h>

#define POLICY_MAX (64u * 1024u)

static void put_text(struct run *r, const char *name, struct buf *b)
{
    vec_set(r, name, json_string(buf_cstr(b)));
    buf_done(b);
}

static void make_cosignature(struct run *r)
{
    struct checkpoint c = {.size = 0};
    struct note_key mirror;
    struct ed25519_key *key = NULL;
    struct buf message, vkey;
    uint8_t cosignature[COSIGN_LEN], public[ED25519_PUBLIC_LEN], id[4];
    struct bytes origin = vec_take_text(r, "origin");
    c.size = vec_take_number(r, "size");
    TAKE(r, "root", c.root);
    uint64_t time_s = vec_take_number(r, "time");
    struct bytes name = vec_take_text(r, "mirror");
    struct secret *seed = vec_take_secret(r, "seed");
    if (r->bad || origin.len > NOTE_NAME_MAX)
        return;
    memcpy(c.origin, origin.p, origin.len);
    buf_init(&message, CHECKPOINT_MAX);
    buf_init(&vkey, 1024);
    vec_check(r, ed25519_key_from_seed(seed, &key), "seed");
    ed25519_key_public(key, public);
    vec_check(r, note_key_make((const char *)name.p, public, &mirror), "mirror");
    vec_check(r, cosign_message(&c, time_s, &message), "message");
    for (int i = 0; i < 8; i++)
        cosignature[i] = (uint8_t)(time_s >> (8 * (7 - i)));
    vec_check(r, ed25519_sign(key, buf_view(&message), cosignature + 8), "cosignature");
    vec_check(r, cosign_verify(&c, &mirror, cosignature, NULL), "cosignature");
    note_key_id_as(&mirror, NOTE_TYPE_COSIGNATURE, id);
    cosign_key_text(&mirror, &vkey);
    PUT(r, "public", public);
    PUT(r, "key_id", id);
    put_text(r, "vkey", &vkey);
    vec_put(r, "message", buf_view(&message));
    PUT(r, "cosignature", cosignature);
    buf_done(&message);
    ed25519_key_free(key);
}

static void take_mirrors(struct run *r, struct mirrors *ret)
{
    const json_t *names = vec_list(r, "mirrors", COSIGN_MIRRORS_MAX);
    ret->count = r->bad ? 0 : json_array_size(names);
    for (size_t i = 0; i < ret->count; i++) {
        const char *vkey = json_string_value(json_array_get(names, i));
        vec_check(r, note_key_parse_as(vkey != NULL ? vkey : "", NOTE_TYPE_COSIGNATURE, &ret->key[i], NULL), "mirrors");
    }
    if (!r->bad)
        vec_set(r, "mirrors", json_deep_copy(names));
}

static void count_cosignatures(struct run *r)
{
    struct mirrors mirrors;
    bool signed_[COSIGN_MIRRORS_MAX];
    unsigned count = 0;
    struct bytes note = vec_take(r, "note");
    take_mirrors(r, &mirrors);
    if (r->bad)
        return;
    int rc = cosign_count(note, &mirrors, signed_, &count, NULL);
    if (vec_must_fail(r) || rc != 0) {
        vec_refused(r, rc);
        return;
    }
    json_t *who = json_array();
    for (size_t i = 0; i < mirrors.count; i++)
        json_array_append_new(who, json_boolean(signed_[i]));
    vec_set(r, "signed", who);
    vec_set(r, "count", json_integer(count));
    vec_set(r, "quorum", json_integer(mirrors_quorum(mirrors.count)));
}

static void write_policy(struct run *r)
{
    struct mirrors mirrors, again;
    struct note_key log, log_again;
    struct buf file;
    unsigned quorum = 0;
    vec_check(r, note_key_parse((const char *)vec_take_text(r, "log").p, &log, NULL), "log");
    take_mirrors(r, &mirrors);
    if (r->bad)
        return;
    buf_init(&file, POLICY_MAX);
    mirrors_policy(&log, &mirrors, &file);
    vec_check(r, mirrors_policy_parse(buf_view(&file), &log_again, &again, &quorum, NULL), "policy");
    if (!r->bad && (again.count != mirrors.count || strcmp(log_again.name, log.name) != 0))
        vec_fail(r, "reads as another", "policy");
    put_text(r, "policy", &file);
    vec_set(r, "quorum", json_integer(quorum));
}

static void read_policy(struct run *r)
{
    struct mirrors mirrors;
    struct note_key log;
    struct buf text;
    unsigned threshold = 0;
    struct bytes file = vec_take_text(r, "policy");
    int rc = r->bad ? 0 : mirrors_policy_parse(file, &log, &mirrors, &threshold, NULL);
    if (vec_must_fail(r) || rc != 0 || r->bad) {
        vec_refused(r, rc);
        return;
    }
    json_t *names = json_array();
    buf_init(&text, 1024);
    note_key_text(&log, &text);
    put_text(r, "log", &text);
    for (size_t i = 0; i < mirrors.count; i++) {
        buf_init(&text, 1024);
        cosign_key_text(&mirrors.key[i], &text);
        json_array_append_new(names, json_string(buf_cstr(&text)));
        buf_done(&text);
    }
    vec_set(r, "mirrors", names);
    vec_set(r, "threshold", json_integer(threshold));
}

static bool has(const struct run *r, const char *name)
{
    return json_object_get(r->in, name) != NULL;
}

void vec_run_cosign(struct run *r)
{
    if (has(r, "seed"))
        make_cosignature(r);
    else if (has(r, "note"))
        count_cosignatures(r);
    else if (has(r, "log") && !has(r, "threshold"))
        write_policy(r);
    else
        read_policy(r);
}
