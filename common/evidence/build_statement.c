/* build_statement: reads a statement line by line, and checks its spelling by writing it again. */
#include "common/evidence/build_statement.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/evidence/evidence.h"
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#define FIRST_LINE "enfilade: build/v1"
#define VALUE_MAX 64u /* bytes */
#define FIELD_SIZE 320

/* ---- values */

bool build_measure_is_possible(const struct claim_rule *rule)
{
    return (rule->kind == RULE_HEX || rule->kind == RULE_REGISTERS) && rule->with == NULL && rule->or_claim == NULL;
}

static bool is_key_of(const struct claim_rule *rule, struct bytes key, struct build_measure *ret)
{
    if (!bytes_start_with(key, rule->key) || key.len >= sizeof(ret->key) || memchr(key.p, '\0', key.len) != NULL)
        return false;

    size_t len = strlen(rule->key);
    *ret = (struct build_measure){.rule = rule};
    memcpy(ret->key, key.p, key.len);
    if (rule->kind == RULE_HEX)
        return key.len == len;

    /* The key of a register continues with its index, as in "pcrs.4". */
    uint64_t index = 0;
    if (ret->key[len] != '.' || text_u64(ret->key + len + 1, "index", 0, rule->number, &index, NULL) != 0)
        return false;
    ret->index = (unsigned)index;
    return true;
}

int build_measure_find(const struct evidence_format *f, struct bytes key, struct build_measure *ret, struct err *err)
{
    char known[256] = "";
    for (const struct claim_rule *rule = f->rules; rule->key != NULL; rule++) {
        if (!build_measure_is_possible(rule))
            continue;
        if (is_key_of(rule, key, ret))
            return 0;

        size_t used = strlen(known);
        (void)snprintf(known + used, sizeof(known) - used, "%s%s%s", used > 0 ? ", " : "", rule->key,
                       rule->kind == RULE_REGISTERS ? ".INDEX" : "");
    }

    return err_set(err, ERR_FORMAT, "'%.*s' is not a measurement of format %s, which has: %s",
                   (int)min_size(key.len, 48), (const char *)key.p, f->name, known[0] != '\0' ? known : "none");
}

const char *build_measure_claim(const struct claims *c, const struct claim_rule *rule, unsigned index)
{
    const json_t *claim = claims_at(c, rule->claim);
    return json_string_value(rule->kind == RULE_REGISTERS ? json_object_get(claim, number_text(index).text) : claim);
}

int build_statement_check_value(const struct evidence_format *f, struct bytes line, struct err *err)
{
    const uint8_t *colon = line.len > 0 ? memmem(line.p, line.len, ": ", 2) : NULL;
    if (colon == NULL)
        return err_set(err, ERR_FORMAT, "a value must have the form KEY: HEX");
    size_t key_len = (size_t)(colon - line.p);
    struct bytes hex = BYTES(colon + 2, line.len - key_len - 2);

    struct build_measure m = {.rule = NULL};
    TRY(build_measure_find(f, BYTES(line.p, key_len), &m, err));

    uint8_t value[VALUE_MAX];
    size_t len = m.rule->len != 0 ? m.rule->len : hex.len / 2;
    if (len > 0 && len <= sizeof(value) && hex_decode(hex, value, len) == 0)
        return 0;
    if (m.rule->len == 0)
        return err_set(err, ERR_FORMAT, "%s: must be 1 to %u bytes in lower-case hex", m.key, VALUE_MAX);
    return err_set(err, ERR_FORMAT, "%s: must be %u lower-case hex digits", m.key, 2 * m.rule->len);
}

static int check_values(const struct build_statement *s, struct err *err)
{
    struct cursor c = {s->values};
    struct bytes previous = BYTES_NONE, line;
    while (cursor_line(&c, &line) == 0) {
        TRY(build_statement_check_value(s->format, line, err));
        if (previous.len > 0 && bytes_compare(previous, line) >= 0)
            return err_set(err, ERR_FORMAT, "its values are repeated or not in ascending order");
        previous = line;
    }

    if (previous.len == 0)
        return err_set(err, ERR_FORMAT, "it lists no measurement");
    return 0;
}

/* The search begins at the newline that ends the head, so that the first value follows a newline like the others. */
bool build_statement_lists(const struct build_statement *s, const char *key, const char *hex)
{
    char line[FIELD_SIZE];
    int len = hex != NULL ? snprintf(line, sizeof(line), "\n%s: %s\n", key, hex)
                          : snprintf(line, sizeof(line), "\n%s: ", key);
    if (len <= 0 || (size_t)len >= sizeof(line))
        return false;

    /* A value with a newline in it could match two lines of the statement. */
    if (hex != NULL && strchr(hex, '\n') != NULL)
        return false;
    return memmem(s->values.p - 1, s->values.len + 1, line, (size_t)len) != NULL;
}

/* ---- the text */

void build_statement_write(const struct build_statement *s, struct buf *out)
{
    buf_printf(out, FIRST_LINE "\nnetwork: %s\nname: %s\nversion: %" PRIu64 "\nformat: %s\nsigner: ", s->network,
               s->name, s->version, s->format->name);
    note_key_text(&s->signer, out);

    buf_printf(out, "\nissued: %s\n", time_text(s->issued_ms).text);
    if (s->expires_ms != BUILD_NEVER_MS)
        buf_printf(out, "expires: %s\n", time_text(s->expires_ms).text);

    buf_put(out, s->values);
}

/* Consumes the next line only if it has this key. */
static int take_field(struct cursor *c, const char *key, char ret[FIELD_SIZE], struct err *err)
{
    struct cursor next = *c;
    struct bytes line;
    const bool has_key =
        cursor_line(&next, &line) == 0 && bytes_take_prefix(&line, key) && bytes_take_prefix(&line, ": ");
    if (!has_key || line.len == 0 || line.len >= FIELD_SIZE)
        return err_set(err, ERR_FORMAT, "the line `%s: ...` is missing, too long or out of order", key);

    words_copy_bytes(ret, FIELD_SIZE, line);
    *c = next;
    return 0;
}

static int take_name(struct cursor *c, const char *key, name_text ret, struct err *err)
{
    char text[FIELD_SIZE] = "";
    TRY(take_field(c, key, text, err));
    TRY(text_name(text, key, err));
    memcpy(ret, text, strlen(text) + 1);
    return 0;
}

static int read_head(struct cursor *c, struct build_statement *s, struct err *err)
{
    char text[FIELD_SIZE] = "";
    TRY(take_name(c, "network", s->network, err));
    TRY(take_name(c, "name", s->name, err));
    TRY(take_field(c, "version", text, err));
    TRY(text_u64(text, "version", 1, INT64_MAX, &s->version, err));

    TRY(take_field(c, "format", text, err));
    s->format = evidence_find(bytes_str(text));
    if (s->format == NULL)
        return err_set(err, ERR_FORMAT, "format: '%.40s' is not a format of evidence", text);

    TRY(take_field(c, "signer", text, err));
    TRY(note_key_parse(text, &s->signer, err));

    TRY(take_field(c, "issued", text, err));
    TRY(text_time(text, "issued", &s->issued_ms, err));
    if (take_field(c, "expires", text, NULL) == 0)
        TRY(text_time(text, "expires", &s->expires_ms, err));
    if (s->expires_ms <= s->issued_ms)
        return err_set(err, ERR_FORMAT, "expires: not after issued");
    return 0;
}

int build_statement_peek(struct bytes note, struct build_statement *ret, struct err *err)
{
    if (note.len > BUILD_STATEMENT_MAX)
        return err_set(err, ERR_TOO_LONG, "a build statement may have %zu bytes", BUILD_STATEMENT_MAX);

    struct cursor c = {note};
    struct bytes line;
    if (cursor_line(&c, &line) != 0 || !bytes_is(line, FIRST_LINE))
        return err_set(err, ERR_FORMAT, "not a build statement, which begins with `" FIRST_LINE "`");

    /* Read the rest from the signed text, which ends before the signatures. */
    struct build_statement s = {.note = note, .expires_ms = BUILD_NEVER_MS};
    TRY(note_text(note, &s.text, err));
    c.left = s.text;
    TRY(cursor_line(&c, &line));
    TRY(read_head(&c, &s, err));
    s.values = c.left;

    *ret = s;
    return 0;
}

/* ---- verifying */

static int count_signature(void *arg, [[maybe_unused]] struct bytes text, [[maybe_unused]] struct bytes name,
                           [[maybe_unused]] struct bytes blob, struct err *err)
{
    size_t *count = arg;
    (*count)++;
    if (*count != 1)
        return err_set(err, ERR_SIGNATURE, "it must have exactly one signature");
    return 0;
}

static int check_spelling(const struct build_statement *s, struct err *err)
{
    CLEANUP(buf_done) struct buf again;
    buf_init(&again, 2 * BUILD_STATEMENT_MAX);
    build_statement_write(s, &again);
    if (!buf_ok(&again))
        return err_nomem(err);

    if (!bytes_equal(buf_view(&again), s->text))
        return err_set(err, ERR_FORMAT, "it is not spelled as `enfilade build sign` writes it");
    return 0;
}

int build_statement_verify(const struct build_statement *s, struct err *err)
{
    struct bytes text;
    bool is_signed = false;
    TRY(note_each(s->note, count_signature, &(size_t){0}, &text, err));
    TRY(note_verify(s->note, &s->signer, 1, &is_signed, &text, err));
    if (!is_signed)
        return err_set(err, ERR_SIGNATURE, "it is not signed by %s, whom it names as its signer", s->signer.name);

    TRY(check_spelling(s, err));
    return check_values(s, err);
}

/* ---- names */

void build_statement_id(const char *name, uint64_t version, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("build-id");
    th_add_str(t, name);
    th_add_u64(t, version);
    th_finish(t, ret);
}

void build_statement_series(const char *name, const char *format, const uint8_t signer[ED25519_PUBLIC_LEN],
                            name_text ret)
{
    uint8_t hash[HASH_LEN];
    char hex[HASH_LEN + 1];
    struct th *t = th_begin("build-series");
    th_add_str(t, name);
    th_add_str(t, format);
    th_add(t, BYTES(signer, ED25519_PUBLIC_LEN));
    th_finish(t, hash);

    hex_encode(BYTES(hash, HASH_LEN / 2), hex);
    (void)snprintf(ret, sizeof(name_text), BUILD_ITEM_PREFIX "%s-", hex);
}

/* The leading zeros make the order of names the order of versions. */
void build_statement_item_name(const char *series, uint64_t version, name_text ret)
{
    (void)snprintf(ret, sizeof(name_text), "%.*s%019" PRIu64, (int)BUILD_SERIES_LEN, series, version);
}

static int endorse(const struct piece *item, const char *network, uint64_t now_ms, struct collateral_label *ret,
                   struct err *err)
{
    if (item->count != 1)
        return err_set(err, ERR_FORMAT, "the item must have exactly one part");

    struct build_statement s = {.format = NULL};
    TRY(build_statement_peek(piece_part(item, BUILD_ITEM_PART), &s, err));
    TRY(build_statement_verify(&s, err));

    /* A signer may serve several networks, and a statement for one must not admit a build in another. */
    if (!str_equal(s.network, network))
        return err_set(err, ERR_CONFIG, "it belongs to network %s, not to %s", s.network, network);

    if (s.expires_ms <= now_ms)
        return err_set(err, ERR_EXPIRED, "%s %" PRIu64 " has expired: sign it again", s.name, s.version);
    if (s.issued_ms > now_ms + CLOCK_SKEW_MS)
        return err_set(err, ERR_EXPIRED, "it was issued in the future: check the clocks");

    name_text series;
    *ret = (struct collateral_label){.serial = s.version, .issued_ms = s.issued_ms, .expires_ms = s.expires_ms};
    build_statement_series(s.name, s.format->name, s.signer.public, series);
    build_statement_item_name(series, s.version, ret->name);
    return 0;
}

int build_statement_endorse(const struct piece *item, const char *network, uint64_t now_ms,
                            struct collateral_label *ret, struct err *err)
{
    int rc = endorse(item, network, now_ms, ret, err);
    if (rc != 0)
        return err_wrap(err, rc, "build statement");
    return 0;
}
