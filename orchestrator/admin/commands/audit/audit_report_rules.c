/* audit_report_rules: prints the changes of the rules as text, as JSON and on the page. */
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/commands/audit/audit_report.h"
#include "orchestrator/admin/commands/audit/html.h"
#include <ctype.h>
#include <inttypes.h>

#define LINES_MAX ((size_t)64 << 20)
#define HASH_DIGITS_MIN 40u
#define HASH_DIGITS_SHOWN 12

/* ---- words for the text and the page */

static void write_document(const struct status_entry *e, struct buf *out)
{
    if (e->type == DOCUMENT_ENVELOPE || e->type == DOCUMENT_NONE)
        buf_str(out, e->type == DOCUMENT_NONE ? "an unknown document" : "a secret's document");
    else
        buf_printf(out, "%s%s%s, version %" PRIu64, document_type_name(e->type), e->name[0] != '\0' ? " " : "", e->name,
                   e->version);
}

static void write_title(const struct known_keys *known, const struct rule_change *row, struct buf *out)
{
    write_document(&row->is, out);
    for (size_t i = 0; i < row->signers.key_count; i++) {
        const struct note_key *key = row->signers.keys[i];
        buf_printf(out, "%s%s", i == 0 ? ", signed by " : ", ", known_keys_label(known, key->name, key->public).text);
    }
    buf_str(out, row->signers.count == 0 ? ", signers not known\n" : "\n");
}

static void write_doubts(const struct rule_change *row, struct buf *out)
{
    if (row->entry_count > 0 && !row->is_confirmed) {
        buf_str(out, "NOT CONFIRMED: it is logged only by");
        for (size_t i = 0; i < row->entry_count; i++)
            buf_printf(out, " %s", row->entries[i].log->name);
        buf_str(out, ".\n");
    }

    for (const struct rule_statement *s = row->statements; s != NULL && row->is_disputed; s = s->next) {
        buf_printf(out, WALK_DISPUTED " %s: ", s->holders);
        write_document(&s->says, out);
        buf_str(out, "\n");
    }

    if (row->document == NULL)
        buf_printf(out,
                   "No node has supplied a copy that this machine can verify, so this is only the statement of %s.\n",
                   row->statements != NULL && !row->is_disputed ? row->statements->holders : "a node");

    if (row->may_lack_signers && row->document != NULL)
        buf_str(out, "Others may have signed too, with keys that this machine does not know.\n");

    if (row->entry_count == 0)
        buf_str(out, "This is the document's own date.\n");
    else if (row->logged_ms != row->time_ms)
        buf_printf(out, "This is the document's own date. It was logged again at %s.\n",
                   time_text(row->logged_ms).text);
}

/* The first line is the title. Call buf_done afterwards. */
static struct cursor write_lines(const struct known_keys *known, const struct rule_change *row, struct buf *ret)
{
    buf_init(ret, LINES_MAX);
    write_title(known, row, ret);
    write_doubts(row, ret);
    buf_put(ret, row->sentences);
    return (struct cursor){buf_view(ret)};
}

/* Nobody compares a hash in a report's text, so it is cut. The page and the JSON have all its digits. */
static void print_line(const char *indent, struct bytes line)
{
    printf("%s", indent);
    for (size_t at = 0; at < line.len;) {
        size_t len = 0;
        while (at + len < line.len && isxdigit(line.p[at + len]))
            len++;

        const bool is_hash = len >= HASH_DIGITS_MIN;
        len = len > 0 ? len : 1;
        printf("%.*s%s", is_hash ? HASH_DIGITS_SHOWN : (int)len, (const char *)line.p + at, is_hash ? "..." : "");
        at += len;
    }
    printf("\n");
}

void report_rules_print(const struct walk_history *c)
{
    printf("\nChanges of the rules. %s\n", report_rules_extent(c).text);
    for (size_t i = 0; i < c->rules.listed_count; i++) {
        printf("%s  ", time_text(c->rules.at[i].time_ms).text);

        CLEANUP(buf_done) struct buf lines;
        struct cursor rest = write_lines(&c->keys, &c->rules.at[i], &lines);
        struct bytes line;
        for (const char *indent = ""; cursor_line(&rest, &line) == 0; indent = "    ")
            print_line(indent, line);
    }
}

void html_rules(const struct walk_history *c, struct buf *out)
{
    buf_printf(out, "<h2 id=\"rules\">Changes of the rules</h2>\n<p class=\"dim\">%s</p>\n",
               report_rules_extent(c).text);
    buf_str(out, "<table class=\"rules\">\n");
    for (const struct rule_change *row = c->rules.at; row != NULL && row < c->rules.at + c->rules.listed_count; row++) {
        buf_str(out, "<tr><td>");
        html_time(out, HTML_DATE_TIME, row->time_ms);
        buf_str(out, row->is_disputed || (row->entry_count > 0 && !row->is_confirmed) ? "</td><td class=\"bad\">"
                                                                                      : "</td><td>");

        CLEANUP(buf_done) struct buf lines;
        struct cursor rest = write_lines(&c->keys, row, &lines);
        struct bytes line;
        for (const char *tag = "b"; cursor_line(&rest, &line) == 0; tag = "div") {
            buf_printf(out, "<%s>", tag);
            html_bytes(out, line);
            buf_printf(out, "</%s>", tag);
        }
        buf_str(out, "</td></tr>\n");
    }
    buf_str(out, "</table>\n");
}

/* ---- JSON */

static void put_document(struct json *j, const struct status_entry *e)
{
    json_text(j, "type", e->type != DOCUMENT_NONE ? document_type_name(e->type) : "unknown");
    json_text(j, "name", e->name);
    json_number(j, "version", min_u64(e->version, INT64_MAX));
}

static void put_sources(struct json *j, const struct rule_change *row)
{
    json_flag(j, "verified", row->document != NULL);
    json_flag(j, "confirmed", row->is_confirmed);
    json_open(j, "logged_by", '[');
    for (size_t i = 0; i < row->entry_count; i++)
        json_text(j, NULL, row->entries[i].log->name);
    json_close(j, ']');
    if (!row->is_disputed)
        return;

    json_open(j, "versions", '[');
    for (const struct rule_statement *s = row->statements; s != NULL; s = s->next) {
        json_open(j, NULL, '{');
        put_document(j, &s->says);
        json_text(j, "held_by", s->holders);
        json_close(j, '}');
    }
    json_close(j, ']');
}

void report_rules_put(struct json *j, const struct rule_change *row)
{
    report_open_row(j, "changed", row->time_ms, row->logged_ms);
    put_document(j, &row->is);
    json_hex(j, "document_hash", BYTES_OF(row->is.hash));
    json_flag(j, "before_period", row->is_earlier);
    json_flag(j, "combined", row->is_combined);
    json_flag(j, "may_lack_signers", row->may_lack_signers);
    put_sources(j, row);

    json_open(j, "signers", '[');
    for (size_t i = 0; i < row->signers.count; i++)
        json_text(j, NULL, row->signers.names[i]);
    json_close(j, ']');

    struct bytes line;
    json_open(j, "changes", '[');
    for (struct cursor rest = {row->sentences}; cursor_line(&rest, &line) == 0;)
        json_bytes(j, NULL, line);
    json_close(j, ']');
    report_close_row(j);
}
