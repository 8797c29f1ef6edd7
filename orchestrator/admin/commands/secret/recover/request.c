/* request: each request has exactly one spelling. */
#include "orchestrator/admin/commands/secret/recover/request.h"
#include "common/base/clock.h"
#include "common/base/normalize.h"
#include "common/base/value_text.h"
#include "common/documents/team.h"
#include "orchestrator/admin/change/change_lines.h"
#include <stdio.h>
#include <string.h>

#define TYPE "recovery-request"
#define VALUE_MAX 2048u

void recovery_request_put_base64(struct buf *out, const char *key, struct bytes data)
{
    buf_printf(out, "%s: ", key);
    buf_base64(out, data);
    buf_str(out, "\n");
}

bool recovery_request_take_base64(struct cursor *in, const char *key, uint8_t *ret, size_t len)
{
    struct cursor ahead = *in;
    char value[VALUE_MAX];
    size_t decoded = 0;
    if (!change_lines_text(&ahead, key, value, sizeof(value)) ||
        base64_decode(bytes_str(value), ret, len, &decoded) != 0 || decoded != len)
        return false;

    *in = ahead;
    return true;
}

void recovery_request_add_envelope(struct bytes note, struct buf *blocks)
{
    buf_printf(blocks, "envelope: %zu\n", note.len);
    buf_put(blocks, note);
}

void recovery_request_write(const struct recovery_request *r, struct buf *out)
{
    buf_printf(out, "enfilade: " TYPE "/v1\ncreated: %s\nreason: %s\n", time_text(r->created_ms).text, r->reason);
    recovery_request_put_base64(out, "key", BYTES_OF(r->key));
    if (r->mlkem_len > 0)
        recovery_request_put_base64(out, "mlkem", BYTES_OF(r->mlkem));
    buf_put(out, r->envelopes);
    buf_str(out, "end: " TYPE "\n");
}

static int read_head(struct cursor *in, struct recovery_request *r, struct err *err)
{
    char value[VALUE_MAX];
    if (!change_lines_text(in, "enfilade", value, sizeof(value)) || !str_equal(value, TYPE "/v1"))
        return err_set(err, ERR_FORMAT, "this is not a request; its first line must be `enfilade: " TYPE "/v1`");
    if (!change_lines_text(in, "created", value, sizeof(value)) || clock_parse(value, &r->created_ms) != 0 ||
        !change_lines_text(in, "reason", r->reason, sizeof(r->reason)))
        return err_set(err, ERR_FORMAT, "the request's time or reason is missing or malformed");
    if (!recovery_request_take_base64(in, "key", r->key, sizeof(r->key)) || ec_point_check(BYTES_OF(r->key)) != 0)
        return err_set(err, ERR_FORMAT, "the request's key is missing or malformed");

    r->mlkem_len = recovery_request_take_base64(in, "mlkem", r->mlkem, sizeof(r->mlkem)) ? sizeof(r->mlkem) : 0;
    if (r->mlkem_len > 0 && !mlkem_public_is_valid(BYTES_OF(r->mlkem)))
        return err_set(err, ERR_FORMAT, "the request's ML-KEM key is malformed");
    return 0;
}

int recovery_request_parse(struct bytes text, struct recovery_request *ret, struct err *err)
{
    struct cursor in = {text};
    *ret = (struct recovery_request){.count = 0};
    TRY(read_head(&in, ret, err));

    struct bytes note;
    ret->envelopes = in.left;
    while (change_lines_block(&in, "envelope", &note))
        ret->count++;
    ret->envelopes.len -= in.left.len;
    if (ret->count == 0 || !bytes_is(in.left, "end: " TYPE "\n"))
        return err_set(err, ERR_FORMAT, "the request is truncated or damaged: copy it again");

    sha256(text, ret->hash);
    hex_encode(BYTES(ret->hash, RECOVERY_FINGERPRINT_LEN / 2), ret->fingerprint);
    return 0;
}

int recovery_request_read(const char *path, struct buf *ret_text, struct recovery_request *ret, struct err *err)
{
    TRY(file_read(path, RECOVERY_REQUEST_MAX, ret_text, err));
    if (recovery_request_parse(buf_view(ret_text), ret, NULL) == 0)
        return 0;

    struct buf raw = *ret_text;
    int rc = normalize_text(buf_view(&raw), ret_text, NULL, err);
    buf_done(&raw);
    if (rc == 0)
        rc = recovery_request_parse(buf_view(ret_text), ret, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", path);
    return 0;
}

/* ---- the envelopes */

static int match_key_id(void *arg, [[maybe_unused]] struct bytes text, struct bytes name, struct bytes blob,
                        struct err *)
{
    struct note_key *owner = arg, named;
    char label[NOTE_NAME_MAX + 1] = "";

    if (name.len < sizeof(label))
        memcpy(label, name.p, name.len);
    if (note_key_make(label, owner->public, &named) != 0)
        return 0;

    if (note_line_signature(&named, name, blob).len > 0)
        *owner = named;
    return 0;
}

int recovery_request_find_owner(struct bytes note, const struct document *d, struct note_key *ret, struct err *err)
{
    struct bytes text;
    bool has_signed = false;
    *ret = (struct note_key){.name = ""};
    memcpy(ret->public, team_signature_of(d).key, sizeof(ret->public));

    TRY(note_each(note, match_key_id, ret, &text, err));
    if (ret->name[0] != '\0')
        TRY(note_verify_forms(SIGNATURE_ANY_FORM, note, ret, 1, &has_signed, &text, err));
    if (!has_signed)
        return err_set(err, ERR_SIGNATURE, "the envelope is not signed by the owner that it names");
    return 0;
}

const char *recovery_request_name_of(const struct document *envelope)
{
    return envelope->envelope.secret_name[0] != '\0' ? envelope->envelope.secret_name : envelope->name;
}

/* A classical contribution would hand the shares of a hybrid envelope to a quantum computer. */
static int open_envelope(const struct recovery_request *r, struct bytes note, struct requested_envelope *ret,
                         struct err *err)
{
    struct bytes text;
    TRY(note_text(note, &text, err));
    TRY(document_parse(text, "envelope", &ret->document, err));

    if (ret->document->type != DOCUMENT_ENVELOPE || ret->document->envelope.recovery.count == 0)
        return err_set(err, ERR_FORMAT, "it is not an envelope with recovery shares");
    if (ret->document->envelope.is_hybrid && r->mlkem_len == 0)
        return err_set(err, ERR_FORMAT, "it is post-quantum, but the request has no ML-KEM key");
    return recovery_request_find_owner(note, ret->document, &ret->owner, err);
}

int recovery_request_each(const struct recovery_request *r, recovery_request_visit visit, void *arg, struct err *err)
{
    struct cursor in = {r->envelopes};
    struct bytes note;
    for (size_t number = 1; change_lines_block(&in, "envelope", &note); number++) {
        struct requested_envelope e = {.document = NULL};
        int rc = open_envelope(r, note, &e, err);
        if (rc == 0)
            rc = visit(arg, &e, err);
        else
            rc = err_wrap(err, rc, "envelope %zu of the request", number);
        document_unref(e.document);
        TRY(rc);
    }
    return 0;
}
