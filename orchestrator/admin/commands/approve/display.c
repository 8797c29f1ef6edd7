/* display: prints one request or standing approval as text or JSON. */
#include "orchestrator/admin/commands/approve/display.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/unicode_line.h"
#include "common/base/value_text.h"
#include "orchestrator/cli/cli.h"
#include <inttypes.h>
#include <locale.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <wchar.h>

#define QUOTE_WIDTH 56u

const char *display_source_address(const struct inbox_item *m)
{
    const char *best = "";
    size_t most = 0;
    for (size_t i = 0; i < m->member_count; i++) {
        size_t same = 0;
        for (size_t k = 0; k < m->member_count; k++)
            same += m->members[k].shows && str_equal(m->members[k].from, m->members[i].from);
        if (same > most) {
            best = m->members[i].from;
            most = same;
        }
    }
    return best;
}

/* Begins a line of the table. */
[[gnu::format(printf, 2, 3)]] static void print_field(const char *label, const char *format, ...)
{
    (void)printf("  %-9s ", label);

    va_list args;
    va_start(args, format);
    (void)vprintf(format, args);
    va_end(args);
}

/* The width of a character in terminal columns. If libc does not know it, assume the maximum. */
static size_t width_of(uint32_t c)
{
    static locale_t utf8;
    if (utf8 == (locale_t)0)
        utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);

    locale_t before = uselocale(utf8);
    int width = wcwidth((wchar_t)c);
    (void)uselocale(before);
    return width >= 0 ? (size_t)width : 2;
}

/* The length of the first line in bytes. The line ends after a space if its second half has one. */
static size_t line_len(struct bytes text)
{
    struct cursor c = {text};
    size_t len = 0, width = 0, after_space = 0;
    uint32_t point = 0;
    while (c.left.len > 0 && cursor_utf8(&c, &point) == 0) {
        width += width_of(point);
        if (width > QUOTE_WIDTH)
            return after_space > 0 ? after_space : len;
        len = text.len - c.left.len;
        if (point == ' ' && width >= QUOTE_WIDTH / 2)
            after_space = len;
    }
    return text.len;
}

/* Prints untrusted text in short lines behind a bar, so that it cannot pass for our own output. */
static void print_untrusted(const char *name, struct bytes text)
{
    for (struct bytes left = text; left.len > 0; name = "") {
        size_t len = line_len(left);
        CLEANUP(buf_done) struct buf line;
        buf_init(&line, sizeof(unicode_line_text));
        unicode_line_isolate(BYTES(left.p, len), &line);
        print_field(name, "| %s\n", buf_cstr(&line) != NULL ? buf_cstr(&line) : "...");
        left = BYTES(left.p + len, left.len - len);
    }
}

void display_quote(const char *name, const char *words)
{
    unicode_line_text text;
    print_untrusted(name, bytes_str(unicode_line_decode(words, text)));
}

/* The signed text ends with the digest, or with the sender's key of the message that is to be decrypted. */
static void print_input(const struct inbox_item *m)
{
    const char *space = strrchr(m->c.asked.input, ' ');
    if (space == NULL)
        return;

    print_field(m->key_use == KEY_USE_SIGN ? "digest" : "sender", "%s\n", space + 1);
}

static void print_reports(const struct inbox_item *m)
{
    for (const struct inbox_report *r = m->reports; r < m->reports + m->report_count; r++) {
        if (r == m->reports)
            print_field("evidence", "as reported by");
        else
            print_field("WARNING", "the nodes disagree; this is reported by");
        for (size_t i = 0; i < m->member_count; i++)
            if (r->is_by[i])
                (void)printf(" %s", m->members[i].node);
        (void)puts(":");

        const struct msg_entry_details *d = &r->details->entry_details;
        for (size_t i = 0; i < d->evidence.count; i++)
            print_untrusted("", d->evidence.at[i].text);
        print_untrusted("subject", d->subject);
    }

    if (m->report_count == 0 && m->c.asked.device[0] == '\0')
        print_field("evidence", "none is reported\n");
}

static void print_until(uint64_t until_ms)
{
    static const struct {
        uint64_t below_s, length_s;
        const char *name;
    } units[] = {{120, 1, "s"}, {7200, 60, "min"}, {172800, 3600, "h"}, {UINT64_MAX, 86400, "days"}};
    uint64_t now = now_ms(), s = until_ms > now ? (until_ms - now + 500) / 1000 : 0;
    size_t i = 0;
    while (s >= units[i].below_s)
        i++;

    print_field("until", "%s, in %" PRIu64 " %s\n", time_text(until_ms).text,
                (s + units[i].length_s / 2) / units[i].length_s, units[i].name);
}

/* Fewer nodes can invent a request more easily, so they are named unless all members show it. */
static void print_reporters(const struct inbox_item *m)
{
    if (inbox_item_reporter_count(m) == m->member_count)
        return;

    print_field("shown by", "%s", "");
    for (size_t i = 0; i < m->member_count; i++)
        if (m->members[i].shows)
            (void)printf("%s ", m->members[i].node);
    (void)printf("(%zu of the stage's %zu)\n", inbox_item_reporter_count(m), m->member_count);
}

static void print_request(const struct inbox_item *m)
{
    const struct approval *a = &m->c.asked;
    print_input(m);
    print_field("who", "%s%s\n", a->device[0] != '\0' ? "workload " : "a workload that is not enrolled", a->device);
    print_reports(m);

    print_field("from", "%s\n", display_source_address(m));
    for (size_t i = 0; i < m->member_count; i++)
        if (m->members[i].shows && !str_equal(m->members[i].from, display_source_address(m)))
            print_field("", "but %s sees it at %s\n", m->members[i].node, m->members[i].from);

    display_quote("it says", a->reason);
    print_reporters(m);
    if (!m->is_awaited)
        print_field("gone", "its workload is no longer waiting, because it was stopped or has finished\n");
}

static void print_standing(const struct inbox_item *m)
{
    const struct approval *a = &m->c.asked;
    print_field("who", "%s", a->device_count > 0 ? "workload " : "any workload that meets the policy");
    for (size_t i = 0; i < a->device_count; i++)
        (void)printf("%s%s", i == 0 ? "" : ", ", a->devices[i]);
    (void)puts("");
    display_quote("for", a->comment);

    print_field("uses", "at most %" PRIu64, a->uses);
    for (size_t i = 0; i < m->member_count; i++)
        if (m->members[i].shows)
            (void)printf("; %s has granted %" PRIu64 " of %" PRIu64, m->members[i].node, m->members[i].used,
                         a->shares[i].uses);
        else
            (void)printf("; %s may grant %" PRIu64, m->members[i].node, a->shares[i].uses);
    (void)puts("");
}

/* A policy has one text for its secrets and its keys, so the text alone may not say what a key will do. */
static void print_purpose(const struct inbox_item *m)
{
    unicode_line_text text;
    const char *shown = unicode_line_show(m->c.asked.text, text);
    if (m->key_use == KEY_USE_NONE)
        print_field("what", "%s\n", shown);
    else
        print_field("what", "%s (policy: %s)\n",
                    m->key_use == KEY_USE_SIGN ? "Makes a signature" : "Decrypts a message", shown);
}

static void print_secrets(const struct inbox_item *m)
{
    const struct approval *a = &m->c.asked;

    if (inbox_item_is_standing(m) || m->secret_name[0] == '\0') {
        print_field("", "operation %s, policy %s, stage %s\n", a->operation, a->policy, a->stage);
        print_field("", "secret %s in %s\n", hex_text(BYTES_OF(a->secret)).text, a->network);
    }
    if (m->secret_name[0] != '\0')
        print_field("name", "%s\n", m->secret_name);

    for (size_t i = 0; i < m->other_count; i++)
        print_field(i == 0 ? "and" : "", "%s\n",
                    m->others[i].name[0] != '\0' ? m->others[i].name : hex_text(BYTES_OF(m->others[i].id)).text);
}

static const char *what_was_refused(const struct inbox_item *m, const struct inbox_refusal *refusal)
{
    if (m->key_use == KEY_USE_SIGN && refusal->note->input[0] != '\0')
        return refusal->is_same_input ? "the same digest" : "another digest";
    if (refusal->is_same_input)
        return "the same message";
    return refusal->is_same_secret ? "the same secret" : "this workload";
}

static void print_refusals(const struct inbox_item *m)
{
    for (const struct inbox_refusal *r = m->refusals; r < m->refusals + m->refusal_count; r++) {
        print_field("WARNING", "%s refused %s at %s\n", r->note->signer.name, what_was_refused(m, r),
                    time_text(r->note->issued_ms).text);
        display_quote("", r->note->comment);
    }
    if (m->omitted_refusal_count > 0)
        print_field("WARNING", "%zu further refusals are not shown\n", m->omitted_refusal_count);
}

void display_announce(const struct inbox_item *m)
{
    const struct approval *a = &m->c.asked;
    (void)printf("\a%s %s also waits, for %s", inbox_item_is_standing(m) ? "Standing approval" : "Request", m->id,
                 m->secret_name[0] != '\0' ? m->secret_name : a->operation);
    if (m->other_count > 0)
        (void)printf(" and %zu more", m->other_count);
    (void)printf("%s%s.\n", a->device[0] != '\0' ? " on workload " : "", a->device);
}

void display_print(const struct inbox_item *m)
{
    (void)printf("%s %s\n", inbox_item_is_standing(m) ? "standing approval" : "request", m->id);
    print_purpose(m);
    print_secrets(m);
    if (inbox_item_is_standing(m))
        print_standing(m);
    else
        print_request(m);
    print_until(m->until_ms);

    print_field("approved", "%u of %u from %s", m->tally.count, m->c.terms->count, m->c.terms->of);
    for (size_t i = 0; i < m->tally.count; i++)
        (void)printf("%s%s", i == 0 ? ": " : ", ", m->tally.yes[i]->signer.name);
    (void)puts("");

    if (m->tally.no != NULL) {
        print_field(inbox_item_is_standing(m) ? "withdrawn" : "refused", "by %s\n", m->tally.no->signer.name);
        display_quote("", m->tally.no->comment);
    } else if (m->obstacle != NULL) {
        print_field("", "%s\n", m->obstacle);
    }
    print_refusals(m);
}

static void append_name(const char *name, const uint8_t id[ENVELOPE_ID_LEN], char names[DISPLAY_NAMES_MAX])
{
    const size_t len = strlen(names);
    (void)snprintf(names + len, DISPLAY_NAMES_MAX - len, "%s%s", len > 0 ? ", " : "",
                   name[0] != '\0' ? name : hex_text(BYTES(id, ENVELOPE_ID_LEN)).text);
}

void display_secret_names(const struct inbox_item *m, char ret[DISPLAY_NAMES_MAX])
{
    ret[0] = '\0';
    if (m->other_count == 0 && m->secret_name[0] == '\0')
        return;

    append_name(m->secret_name, m->c.asked.secret, ret);
    for (size_t i = 0; i < m->other_count; i++)
        append_name(m->others[i].name, m->others[i].id, ret);
}

void display_json_words(struct json *j, const char *key, const char *words)
{
    unicode_line_text text;
    json_text(j, key, unicode_line_decode(words, text));
}

static void json_members(const struct inbox_item *m, struct json *j)
{
    json_open(j, "members", '[');
    for (size_t i = 0; i < m->member_count; i++) {
        json_open(j, NULL, '{');
        json_text(j, "node", m->members[i].node);
        json_flag(j, "shows", m->members[i].shows);
        if (inbox_item_is_standing(m)) {
            json_number(j, "uses", m->c.asked.shares[i].uses);
            json_number(j, "used", m->members[i].used);
        } else if (m->members[i].shows)
            json_text(j, "from", m->members[i].from);
        json_close(j, '}');
    }
    json_close(j, ']');
}

static void json_reports(const struct inbox_item *m, struct json *j)
{
    json_open(j, "reports", '[');
    for (const struct inbox_report *r = m->reports; r < m->reports + m->report_count; r++) {
        json_open(j, NULL, '{');
        json_open(j, "nodes", '[');
        for (size_t i = 0; i < m->member_count; i++)
            if (r->is_by[i])
                json_text(j, NULL, m->members[i].node);
        json_close(j, ']');

        const struct msg_entry_details *d = &r->details->entry_details;
        json_bytes(j, "subject", d->subject);
        json_open(j, "evidence", '[');
        for (size_t i = 0; i < d->evidence.count; i++)
            json_bytes(j, NULL, d->evidence.at[i].text);
        json_close(j, ']');
        json_close(j, '}');
    }
    json_close(j, ']');
}

static void json_other_secrets(const struct inbox_item *m, struct json *j)
{
    json_open(j, "other_secrets", '[');
    for (const struct inbox_secret *s = m->others; s < m->others + m->other_count; s++) {
        json_open(j, NULL, '{');
        json_hex(j, "secret", BYTES_OF(s->id));
        if (s->name[0] != '\0')
            json_text(j, "secret_name", s->name);
        json_close(j, '}');
    }
    json_close(j, ']');
}

static void json_kind(const struct inbox_item *m, struct json *j)
{
    const struct approval *a = &m->c.asked;
    json_text(j, "kind", inbox_item_is_standing(m) ? "standing" : "request");
    json_hex(j, inbox_item_is_standing(m) ? "hash" : "session", BYTES_OF(a->subject));
    if (!inbox_item_is_standing(m)) {
        json_text(j, "input", a->input);
        json_text(j, "device", a->device);
        json_text(j, "from", display_source_address(m));
        display_json_words(j, "reason", a->reason);
        json_flag(j, "awaited", m->is_awaited);
        json_reports(m, j);
        return;
    }

    display_json_words(j, "comment", a->comment);
    json_number(j, "uses", a->uses);
    json_open(j, "devices", '[');
    for (size_t i = 0; i < a->device_count; i++)
        json_text(j, NULL, a->devices[i]);
    json_close(j, ']');
}

void display_json_tally(const struct approval_tally *tally, struct json *j)
{
    json_open(j, "approved_by", '[');
    for (size_t i = 0; i < tally->count; i++)
        json_text(j, NULL, tally->yes[i]->signer.name);
    json_close(j, ']');
    if (tally->no != NULL)
        json_text(j, "ended_by", tally->no->signer.name);
}

static void json_refusals(const struct inbox_item *m, struct json *j)
{
    json_open(j, "earlier_refusals", '[');
    for (const struct inbox_refusal *r = m->refusals; r < m->refusals + m->refusal_count; r++) {
        json_open(j, NULL, '{');
        json_text(j, "by", r->note->signer.name);
        json_text(j, "time", time_text(r->note->issued_ms).text);
        display_json_words(j, "comment", r->note->comment);
        json_flag(j, "same_device", r->is_same_workload);
        json_flag(j, "same_secret", r->is_same_secret);
        json_flag(j, "same_input", r->is_same_input);
        json_close(j, '}');
    }
    json_close(j, ']');
}

static void json_item(const struct inbox_item *m, struct json *j)
{
    const struct approval *a = &m->c.asked;

    json_open(j, NULL, '{');
    json_text(j, "id", m->id);
    json_kind(m, j);
    display_json_words(j, "text", a->text);
    json_text(j, "operation", a->operation);
    json_hex(j, "secret", BYTES_OF(a->secret));

    char names[DISPLAY_NAMES_MAX];
    display_secret_names(m, names);
    if (names[0] != '\0')
        json_text(j, "secret_name", names);
    if (m->other_count > 0)
        json_other_secrets(m, j);

    json_text(j, "policy", a->policy);
    json_text(j, "stage", a->stage);
    json_text(j, "until", time_text(m->until_ms).text);
    json_number(j, "need", m->c.terms->count);

    display_json_tally(&m->tally, j);
    if (m->refusal_count > 0)
        json_refusals(m, j);

    json_flag(j, "waits_for_you", inbox_item_waits_for_user(m));
    json_members(m, j);
    json_close(j, '}');
}

void display_print_json(struct inbox_item *const *items, size_t count, bool as_list)
{
    struct buf out;
    struct json j;
    buf_init(&out, DISPLAY_JSON_MAX);
    json_start(&j, &out);

    if (as_list)
        json_open(&j, NULL, '[');
    for (size_t i = 0; i < count; i++)
        json_item(items[i], &j);
    if (as_list)
        json_close(&j, ']');

    buf_str(&out, "\n");
    (void)cli_print(&out);
}
