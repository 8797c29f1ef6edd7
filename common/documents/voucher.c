/* voucher: compares each voucher with the text that the device's row in the inventory would produce. */
#include "common/documents/voucher.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/normalize.h"
#include "common/documents/schema.h"
#include <stdio.h>
#include <string.h>

#define FIRST_LINE "enfilade: voucher/v1\n"
#define EXPIRES "expires: "
#define TEXT_MAX 1024

void voucher_text(const char *network, const struct device *d, uint64_t expires_ms, struct buf *out)
{
    buf_printf(out, FIRST_LINE "network: %s\ndevice: %s\n", network, d->id);
    write_hex(out, "key: ", BYTES_OF(d->key_hash));
    if (!bytes_is_zero(BYTES_OF(d->ak_hash)))
        write_hex(out, "ak: ", BYTES_OF(d->ak_hash));
    if (d->chip_id_len > 0)
        write_hex(out, "chip: ", BYTES(d->chip_id, d->chip_id_len));
    if (expires_ms != 0)
        write_time(out, EXPIRES, expires_ms);
}

/* ---- one note */

struct signer_line {
    const struct factor *tree;
    size_t count;                  /* signature lines */
    const struct note_key *signer; /* NULL: the tree does not name the key */
    struct signature signature;
};

static int take_signature(void *arg, [[maybe_unused]] struct bytes text, struct bytes name, struct bytes blob,
                          struct err *err)
{
    struct signer_line *s = arg;
    s->count++;
    if (s->count > 1 || !signature_copy(BYTES(blob.p + NOTE_KEY_ID_LEN, blob.len - NOTE_KEY_ID_LEN), &s->signature))
        return err_set(err, ERR_SIGNATURE, "a voucher must have exactly one Ed25519 signature");

    /* Find the key that the signature names among those that the factors list. */
    for (size_t i = 0;; i++) {
        s->signer = vouched_signer(s->tree, i);
        if (s->signer == NULL || note_line_signature(s->signer, name, blob).len > 0)
            return 0;
    }
}

/* Returns the time in the last line, or 0 if there is none. A malformed time makes the later comparison of the texts
 * fail. */
static uint64_t expiry_of(struct bytes text)
{
    const size_t line_len = strlen(EXPIRES) + CLOCK_TEXT_LEN + 1;
    char time[CLOCK_TEXT_LEN + 1] = "";
    uint64_t ms = 0;
    if (text.len < line_len || memcmp(text.p + text.len - line_len, EXPIRES, strlen(EXPIRES)) != 0)
        return 0;

    memcpy(time, text.p + text.len - CLOCK_TEXT_LEN - 1, CLOCK_TEXT_LEN);
    return clock_parse(time, &ms) == 0 ? ms : 0;
}

static struct bytes next_line(struct cursor *c)
{
    struct bytes line;
    return cursor_line(c, &line) == 0 ? line : bytes_str("nothing");
}

/* Reports the first line that differs. note_each has already checked that the text is printable. */
static int report_difference(struct bytes given, struct bytes wanted, struct err *err)
{
    enum { SHOWN_MAX = 28 };
    struct cursor a = {given}, b = {wanted};
    struct bytes given_line = BYTES_NONE, wanted_line = BYTES_NONE;
    while (bytes_equal(given_line, wanted_line) && (a.left.len > 0 || b.left.len > 0)) {
        given_line = next_line(&a);
        wanted_line = next_line(&b);
    }

    return err_set(err, ERR_DEVICE, "has '%.*s' where the inventory has '%.*s'",
                   (int)min_size(given_line.len, SHOWN_MAX), (const char *)given_line.p,
                   (int)min_size(wanted_line.len, SHOWN_MAX), (const char *)wanted_line.p);
}

static int check_text(const struct voucher_check *c, struct bytes text, struct err *err)
{
    uint64_t expires_ms = expiry_of(text);
    CLEANUP(buf_done) struct buf wanted;
    buf_init(&wanted, TEXT_MAX);
    voucher_text(c->network, c->device, expires_ms, &wanted);
    if (!buf_ok(&wanted))
        return err_set(err, ERR_NOMEM, "cannot be checked: out of memory");

    /* The exact comparison keeps the inventory's signers from giving a vouched name to other keys or hardware. */
    if (!bytes_equal(text, buf_view(&wanted)))
        return report_difference(text, buf_view(&wanted), err);
    if (expires_ms != 0 && expires_ms <= c->now_ms)
        return err_set(err, ERR_EXPIRED, "has expired");
    return 0;
}

static int check_signed(const struct voucher_check *c, const struct signer_line *s, struct bytes text, struct err *err)
{
    if (c->status != NULL && status_revokes(c->status, REVOKED_APPROVER, BYTES_OF(s->signer->public)))
        return err_set(err, ERR_REVOKED, "is signed with a revoked key");
    TRY(check_text(c, text, err));
    if (signature_verify(document_forms(c->root), s->signer->public, text, signature_view(&s->signature), NULL) != 0)
        return err_set(err, ERR_SIGNATURE, "has a wrong signature");
    return 0;
}

/* A fault in the voucher of a named signer replaces any earlier explanation. */
static void verify_note(const struct voucher_check *c, struct bytes note, struct vouchers *to)
{
    struct signer_line s = {.tree = c->tree};
    struct err err = {.code = 0};
    struct bytes text;
    bool is_note = note_each(note, take_signature, &s, &text, &err) == 0;

    if (!is_note || s.signer == NULL) {
        if (to->why[0] == '\0')
            (void)snprintf(to->why, sizeof(to->why), "a voucher %s",
                           is_note ? "is signed with a key or name that this stage does not list" : "is malformed");
    } else if (check_signed(c, &s, text, &err) != 0) {
        (void)snprintf(to->why, sizeof(to->why), "the voucher of %.80s %.140s", s.signer->name, err.text);
    } else {
        vouchers_add(to, s.signer);
    }
}

/* ---- a device's notes */

/* Returns the bytes up to the start of the next voucher, without trailing empty lines. */
static struct bytes next_note(struct bytes *left)
{
    const char *const boundary = "\n" FIRST_LINE;
    const uint8_t *next = memmem(left->p, left->len, boundary, strlen(boundary));
    struct bytes note = BYTES(left->p, next != NULL ? (size_t)(next + 1 - left->p) : left->len);
    *left = BYTES(left->p + note.len, left->len - note.len);

    while (note.len > 1 && note.p[note.len - 1] == '\n' && note.p[note.len - 2] == '\n')
        note.len--;
    return note;
}

void vouchers_verify(const struct voucher_check *c, struct bytes notes, struct vouchers *ret)
{
    *ret = (struct vouchers){.count = 0};
    if (c->device == NULL || !vouched_is_asked(c->tree))
        return;

    if (notes.len == 0)
        (void)snprintf(ret->why, sizeof(ret->why), "it has no voucher: see device.vouchers in client.yaml");
    for (size_t i = 0; i < VOUCHERS_MAX && notes.len > 0; i++)
        verify_note(c, next_note(&notes), ret);
    if (notes.len > 0)
        (void)snprintf(ret->why, sizeof(ret->why), "only the first %d vouchers were read: remove old ones",
                       VOUCHERS_MAX);
}

static int read_file(const char *path, struct buf *notes, struct err *err)
{
    CLEANUP(buf_done) struct buf file = {.p = NULL};
    TRY(file_read(path, 2 * VOUCHERS_LEN_MAX, &file, err));
    CLEANUP(buf_done) struct buf text = {.p = NULL};
    TRY(normalize_text(buf_view(&file), &text, NULL, err));
    if (text.len == 0)
        return 0;

    buf_put(notes, buf_view(&text));
    buf_str(notes, text.p[text.len - 1] != '\n' ? "\n" : "");
    if (!buf_ok(notes))
        return err_set(err, ERR_CONFIG, "%s has more than %zu bytes: remove old vouchers", path, VOUCHERS_LEN_MAX);
    return 0;
}

int vouchers_load(const char *path, struct buf *ret_notes, struct err *err)
{
    buf_init(ret_notes, VOUCHERS_LEN_MAX);
    if (path == NULL)
        return 0;

    struct err why = {.code = 0};
    int rc = read_file(path, ret_notes, &why);
    if (rc == 0 || rc == ERR_NOT_FOUND)
        return 0;
    return err_set(err, rc == ERR_IO ? rc : ERR_CONFIG, "device.vouchers: %s", why.text);
}
