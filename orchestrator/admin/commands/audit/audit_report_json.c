/* audit_report_json: writes a report's walks, puts, removals and gaps as rows of JSON. */
#include "common/ledger/entry.h"
#include "orchestrator/admin/commands/audit/audit_report.h"

static void put_known(struct json *j, const char *key, const char *text)
{
    if (text != NULL)
        json_text(j, key, text);
}

static void put_builds(struct json *j, const struct walk_record *p)
{
    json_open(j, "builds", '[');
    for (const struct walk_build *b = p->builds; b != NULL; b = b->next) {
        json_open(j, NULL, '{');
        json_text(j, "type", b->version > 0 ? "build" : "pcr11");
        json_text(j, "name", b->name);
        json_number(j, "version", b->version);
        json_hex(j, "hash", BYTES_OF(b->hash));
        json_close(j, '}');
    }
    json_close(j, ']');
}

static void put_statements(struct json *j, const char *key, const struct walk_record *p, enum statement_kind kind)
{
    size_t count = 0;
    for (const struct walk_statement *s = p->statements; s != NULL; s = s->next) {
        if (s->kind != kind)
            continue;
        if (count++ == 0)
            json_open(j, key, '[');
        json_text(j, NULL, s->text);
    }

    if (count > 0)
        json_close(j, ']');
}

void report_put_walk(struct json *j, const struct walk_history *c, const struct walk_record *p)
{
    json_open(j, NULL, '{');
    json_hex(j, "walk", p->events[0]->has_walk ? BYTES_OF(p->events[0]->walk_id) : BYTES_NONE);
    json_number(j, "time_ms", p->events[0]->time_ms);
    json_number(j, "ended_ms", p->ended_ms);
    json_text(j, "outcome", walk_end_outcome_name(p->outcome));
    if (p->lacks_entries)
        json_flag(j, "lacks_entries", true);

    put_known(j, "device", p->device);
    put_known(j, "operation", p->operation);
    put_known(j, "secret", p->secret);
    if (p->version != 0)
        json_number(j, "version", p->version);
    put_known(j, "subject", p->subject);
    if (p->has_false_details)
        json_flag(j, "false_details", true);

    put_known(j, "use", walk_history_use_name(p));
    if (p->input.use != KEY_USE_NONE)
        json_hex(j, "input", row_parts_input_bytes(&p->input));
    if (p->has_false_input)
        json_flag(j, "false_input", true);

    put_known(j, "text", p->message);
    put_known(j, "address", p->address);
    put_statements(j, "evidence", p, STATEMENT_EVIDENCE);
    put_statements(j, "other_subjects", p, STATEMENT_SUBJECT);
    put_statements(j, "other_addresses", p, STATEMENT_ADDRESS);
    put_statements(j, "supplied_by", p, STATEMENT_HOLDER);
    put_statements(j, "versions", p, STATEMENT_VERSION);
    put_known(j, "reason", p->reason);
    put_known(j, "ending", walk_history_ending(p));
    if (p->builds != NULL)
        put_builds(j, p);

    json_open(j, "approvers", '[');
    for (const struct walk_approver *a = p->approvers; a != NULL; a = a->next) {
        json_open(j, NULL, '{');
        json_text(j, "name", a->name);
        json_hex(j, "key", a->key);
        json_flag(j, "approved", !a->has_refused);
        if (!a->has_refused && a->scope != SCOPE_UNKNOWN)
            json_flag(j, "in_advance", a->scope == SCOPE_STANDING);
        if (walk_history_is_uncounted(p, a))
            json_flag(j, "counted", false);
        json_text(j, "signature", a->is_invalid ? "wrong" : a->is_checked ? "ok" : "unchecked");
        put_known(j, "comment", a->comment);
        if (a->signed_ms != 0) {
            json_text(j, "request", a->id);
            json_number(j, "signed_ms", a->signed_ms);
        }
        json_close(j, '}');
    }
    json_close(j, ']');

    json_open(j, "entries", '[');
    for (size_t i = 0; i < p->event_count; i++) {
        const struct log_event *e = p->events[i];
        json_open(j, NULL, '{');
        json_text(j, "node", walk_history_node(c, e));
        json_number(j, "index", e->index);
        json_number(j, "time_ms", e->time_ms);
        json_text(j, "type", entry_type_name(e->type));
        json_text(j, "code", e->code != 0 ? err_name(err_from_wire((unsigned)e->code)) : "ok");
        json_close(j, '}');
    }
    json_close(j, ']');
    json_close(j, '}');
}

void report_open_row(struct json *j, const char *outcome, uint64_t time_ms, uint64_t logged_ms)
{
    json_open(j, NULL, '{');
    json_text(j, "walk", "");
    json_number(j, "time_ms", time_ms);
    if (logged_ms != time_ms)
        json_number(j, "logged_ms", logged_ms);
    json_text(j, "outcome", outcome);
}

void report_close_row(struct json *j)
{
    json_open(j, "approvers", '[');
    json_close(j, ']');
    json_open(j, "entries", '[');
    json_close(j, ']');
    json_close(j, '}');
}

void report_put_change(struct json *j, const struct secret_change *change)
{
    report_open_row(j, "changed", change->time_ms, change->logged_ms);
    json_text(j, "action", change->action);
    json_text(j, "secret", change->secret);
    json_number(j, row_parts_has_version(bytes_str(change->action)) ? "version" : "record", change->version);
    json_text(j, "signer", change->signer);
    if (change->is_disputed)
        put_known(j, "held_by", change->held_by);
    if (change->has_signer_key)
        json_hex(j, "signer_key", BYTES_OF(change->signer_key));
    json_hex(j, "document_hash", BYTES_OF(change->document_hash));
    report_close_row(j);
}

void report_put_gap(struct json *j, const struct gap *gap)
{
    report_open_row(j, "missing", 0, 0);
    put_known(j, "node", gap->node);
    json_text(j, "text", gap->text);
    report_close_row(j);
}
