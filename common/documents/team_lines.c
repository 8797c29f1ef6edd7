/* team_lines: the one spelling of each line about teams. */
#include "common/documents/team_lines.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include "common/base/split.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include <string.h>

#define GRANT_FIELD_MAX (ED25519_PUBLIC_LEN + SIGNATURE_MAX_LEN)
#define GRANTS_PER_LINE 80u /* keeps a signature line within 12288 bytes */
#define EMPTY_PREFIX "/"

static const struct grant_form {
    const char *line_name;
    size_t signature_len;
} grant_forms[] = {{"enfilade:grant", ED25519_SIGNATURE_LEN},
                   {"enfilade:grant-card", SIGNATURE_CARD_LEN},
                   {"enfilade:grant-fido2", SIGNATURE_FIDO2_LEN}};

/* ---- words */

/* Moves to the next line of the text that begins with `head`, and returns the rest of that line. */
static bool next_line(struct cursor *text, const char *head, struct bytes *ret)
{
    while (cursor_line(text, ret) == 0 && ret->len > 0)
        if (bytes_take_prefix(ret, head))
            return true;
    return false;
}

/* Returns "" at the end of the line, and for a word that is too long. */
static const char *next_word(struct bytes *line, char ret[SCALAR_MAX + 1])
{
    const struct bytes word = bytes_take_until(line, ' ');
    words_copy_bytes(ret, SCALAR_MAX + 1, word.len <= SCALAR_MAX ? word : BYTES_NONE);
    return ret;
}

/* Reads "ROLE VKEY". The role is `holder`, `writer` or `third`. */
static int read_member(struct bytes *line, enum team_role third, struct signed_by *ret)
{
    const enum team_role roles[] = {TEAM_HOLDER, TEAM_WRITER, third};
    char word[SCALAR_MAX + 1];
    (void)next_word(line, word);

    for (size_t i = 0; i < sizeof(roles) / sizeof(roles[0]); i++)
        if (str_equal(word, team_role_name(roles[i]))) {
            ret->role = roles[i];
            return note_key_parse(next_word(line, word), &ret->key, NULL);
        }
    return ERR_FORMAT;
}

static void write_member(enum team_role role, const struct note_key *key, struct buf *out)
{
    buf_printf(out, "%s ", team_role_name(role));
    note_key_text(key, out);
}

/* ---- a root */

/* Returns false if no grant has that length. */
static bool set_grant(struct team_line *line, struct bytes grant)
{
    struct cursor signature = {grant};
    struct bytes granter;
    line->has_grant =
        cursor_take(&signature, ED25519_PUBLIC_LEN, &granter) == 0 && signature_copy(signature.left, &line->signature);
    if (line->has_grant)
        memcpy(line->granter, granter.p, ED25519_PUBLIC_LEN);
    return line->has_grant;
}

static int read_prefix(struct reader *r, const char *word, char ret[SECRET_NAME_MAX + 1])
{
    if (str_equal(word, EMPTY_PREFIX))
        return 0;
    if (word[0] == '\0' || !secret_name_is_prefix(word))
        return read_fail(r, ERR_FORMAT, "team", "the prefix must be a name followed by a slash, or a slash alone");

    memcpy(ret, word, strlen(word) + 1);
    return 0;
}

static int read_line(struct reader *r, struct bytes text, struct team_line *line)
{
    char word[SCALAR_MAX + 1];
    struct signed_by member;
    TRY(read_hex(r, "team", next_word(&text, word), line->team, ED25519_PUBLIC_LEN));
    TRY(read_prefix(r, next_word(&text, word), line->prefix));
    if (read_member(&text, TEAM_REMOVED, &member) != 0)
        return read_fail(r, ERR_FORMAT, "team", "holder, writer or removed and a key must follow the prefix");
    line->role = member.role;
    line->key = member.key;

    if (line->role == TEAM_REMOVED) {
        TRY(read_hex(r, "team", next_word(&text, word), line->list_hash, HASH_LEN));
    } else if (text.len > 0) {
        uint8_t grant[GRANT_FIELD_MAX];
        size_t len = 0;
        const int rc = base64_decode(bytes_str(next_word(&text, word)), grant, sizeof(grant), &len);
        if (rc != 0 || !set_grant(line, BYTES(grant, len)))
            return read_fail(r, ERR_FORMAT, "team", "the grant is not a key and a signature in base64");
    }

    if (text.len > 0)
        return read_fail(r, ERR_FORMAT, "team", "the line has too many words");
    return 0;
}

/* A key can go from writer to holder to removed, and never back. */
static int check_order(struct reader *r, const struct root *root, const struct team_line *line)
{
    bool may_follow = line->role == TEAM_REMOVED || memcmp(line->key.public, line->team, ED25519_PUBLIC_LEN) != 0;
    for (const struct team_line *earlier = root->team_lines; earlier < line; earlier++) {
        if (memcmp(earlier->key.public, line->key.public, ED25519_PUBLIC_LEN) != 0 ||
            !team_line_is_of(earlier, line->team, line->prefix))
            continue;
        may_follow &= earlier->role != TEAM_REMOVED && earlier->role != line->role && line->role != TEAM_WRITER;
    }

    if (!may_follow)
        return read_fail(r, ERR_FORMAT, "team", "%s cannot become %s again", line->key.name,
                         team_role_name(line->role));
    return 0;
}

/* The first grant for a line counts. document_open refuses the root if it is wrong. */
static int read_grants(void *arg, [[maybe_unused]] struct bytes text, struct bytes name, struct bytes blob,
                       struct err *)
{
    struct root *root = arg;
    struct cursor in = {blob};
    uint32_t index = 0;
    struct bytes grant;

    size_t len = 0;
    for (size_t i = 0; i < COUNT_OF(grant_forms); i++)
        if (bytes_is(name, grant_forms[i].line_name))
            len = ED25519_PUBLIC_LEN + grant_forms[i].signature_len;
    if (len == 0 || (len > ED25519_PUBLIC_LEN + ED25519_SIGNATURE_LEN && root->forms == SIGNATURE_PLAIN_ONLY))
        return 0;

    while (cursor_u32be(&in, &index) == 0 && cursor_take(&in, len, &grant) == 0) {
        struct team_line *line = index < root->team_line_count ? &root->team_lines[index] : NULL;
        if (line == NULL || line->has_grant || line->role == TEAM_REMOVED)
            continue;
        line->is_grant_in_note = set_grant(line, grant);
    }
    return 0;
}

int team_lines_read(struct reader *r, struct document *d)
{
    struct root *root = &d->root;
    struct bytes text;
    size_t count = 0;
    for (struct cursor c = {r->text}; next_line(&c, TEAM_LINE, &text);)
        count++;
    if (count > ROOT_TEAM_LINES_MAX)
        return read_fail(r, ERR_FORMAT, "team", "a root has at most %u lines about teams", ROOT_TEAM_LINES_MAX);
    TRY(read_array(r, count, sizeof(*root->team_lines), &root->team_lines));

    for (struct cursor c = {r->text}; next_line(&c, TEAM_LINE, &text);) {
        struct team_line *line = &root->team_lines[root->team_line_count++];
        TRY(read_line(r, text, line));
        TRY(check_order(r, root, line));
    }

    if (count == 0 || d->note.len == d->text.len)
        return 0;
    return note_each(d->note, read_grants, root, &text, r->err);
}

void team_lines_write(const struct root *root, struct buf *out)
{
    for (size_t i = 0; i < root->team_line_count; i++) {
        const struct team_line *line = &root->team_lines[i];
        buf_str(out, TEAM_LINE);
        buf_hex(out, BYTES_OF(line->team));
        buf_printf(out, " %s ", line->prefix[0] != '\0' ? line->prefix : EMPTY_PREFIX);
        write_member(line->role, &line->key, out);

        if (line->role == TEAM_REMOVED) {
            buf_str(out, " ");
            buf_hex(out, BYTES_OF(line->list_hash));
        } else if (line->has_grant) {
            uint8_t grant[GRANT_FIELD_MAX];
            memcpy(grant, line->granter, ED25519_PUBLIC_LEN);
            memcpy(grant + ED25519_PUBLIC_LEN, line->signature.bytes, line->signature.len);
            buf_str(out, " ");
            buf_base64(out, BYTES(grant, ED25519_PUBLIC_LEN + line->signature.len));
        }
        buf_str(out, "\n");
    }
}

static void write_grants(const struct grant_form *form, const struct team_line *lines, size_t count, struct buf *note)
{
    const size_t line_len = GRANTS_PER_LINE * (sizeof(uint32_t) + ED25519_PUBLIC_LEN + form->signature_len);
    CLEANUP(buf_done) struct buf grants;
    buf_init(&grants, NOTE_MAX);
    for (size_t i = 0; i < count; i++) {
        if (!lines[i].is_grant_in_note || lines[i].signature.len != form->signature_len)
            continue;
        buf_u32be(&grants, (uint32_t)i);
        buf_put(&grants, BYTES_OF(lines[i].granter));
        buf_put(&grants, signature_view(&lines[i].signature));
    }

    note->failed |= !buf_ok(&grants);
    for (size_t at = 0; at < grants.len; at += line_len)
        note_line(form->line_name, BYTES(grants.p + at, min_size(grants.len - at, line_len)), note);
}

void team_lines_write_grants(const struct team_line *lines, size_t count, struct buf *note)
{
    for (size_t i = 0; i < COUNT_OF(grant_forms); i++)
        write_grants(&grant_forms[i], lines, count, note);
}

/* ---- an envelope or a record */

int team_lines_find_signed_by(struct bytes text, struct signed_by *ret)
{
    struct cursor c = {text};
    struct bytes line;
    *ret = (struct signed_by){.role = TEAM_FIRST_KEY};
    if (!next_line(&c, SIGNED_BY_LINE, &line))
        return 0;

    TRY(read_member(&line, TEAM_NEW_OWNER, ret));
    return line.len > 0 || next_line(&c, SIGNED_BY_LINE, &line) ? ERR_FORMAT : 0;
}

int team_lines_read_signed_by(struct reader *r, struct signed_by *ret)
{
    if (team_lines_find_signed_by(r->text, ret) != 0)
        return read_fail(r, ERR_FORMAT, "signed-by", "must be one line with a role and a key");
    return 0;
}

void team_lines_write_signed_by(const struct signed_by *by, struct buf *out)
{
    if (by->role == TEAM_FIRST_KEY)
        return;

    buf_str(out, SIGNED_BY_LINE);
    write_member(by->role, &by->key, out);
    buf_str(out, "\n");
}
