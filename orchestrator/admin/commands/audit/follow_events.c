/* follow_events: prints the feed's JSON lines. */
#include "common/base/base64url.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/unicode_line.h"
#include "common/base/value_text.h"
#include "common/evidence/machine_name.h"
#include "common/ledger/entry.h"
#include "common/walk/context.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/audit/follow.h"
#include "orchestrator/admin/ledger/walk_end.h"
#include <inttypes.h>
#include <string.h>

#define LINE_MAX_LEN ((size_t)256 * 1024)
#define TEXT_MAX_LEN 2048u
#define SENTENCES_MAX_LEN 8192u /* in one event, because the journal splits a line after 48 KiB */
#define ID_MAX_LEN 512u
#define ID_HASH_LEN 8u

/* ---- lines. Nothing that a node sends may make the output fail, because that ends the feed. */

struct line {
    struct buf text;
    struct json json;
};

static void put_text(struct json *j, const char *key, struct bytes text)
{
    char copy[TEXT_MAX_LEN];
    if (text.len == 0)
        return;

    WORDS_COPY_BYTES(copy, text);
    json_text(j, key, copy);
}

static void put_hex(struct json *j, const char *key, struct bytes data)
{
    if (data.len > 0)
        json_hex(j, key, data);
}

static void put_number(struct json *j, const char *key, uint64_t number)
{
    if (number > 0)
        json_number(j, key, min_u64(number, INT64_MAX));
}

static struct json *line_begin(struct line *l, const char *id, const char *event, uint64_t time_ms,
                               const struct follow_log *log, uint64_t index)
{
    struct json *j = &l->json;
    buf_init(&l->text, LINE_MAX_LEN);
    *j = json_begin(&l->text);
    json_text(j, "id", id);
    json_text(j, "event", event);
    json_number(j, "time_ms", time_ms);
    json_text(j, "node", log != NULL ? log->covered->name : "");
    json_number(j, "index", index);
    return j;
}

static void line_end(struct follow *f, struct line *l)
{
    json_end(&l->json);
    if (!f->has_output_failed)
        f->has_output_failed = cli_print(&l->text) != EXIT_DONE;
    buf_done(&l->text);
}

/* ---- ids */

struct follow_id follow_id(struct bytes a, struct bytes b)
{
    uint8_t hash[HASH_LEN];
    struct th *t = th_begin("audit-event");
    th_add(t, a);
    th_add(t, b);
    th_finish(t, hash);

    struct follow_id id;
    memcpy(id.hash, hash, sizeof(id.hash));
    return id;
}

static struct follow_id *slot_of(const struct follow *f, struct follow_id id)
{
    return &f->documents[(id.hash[0] * 256u + id.hash[1]) % FOLLOW_DOCUMENTS_MAX];
}

bool follow_knows(const struct follow *f, struct follow_id id)
{
    return memcmp(slot_of(f, id)->hash, id.hash, sizeof(id.hash)) == 0;
}

bool follow_remember(struct follow *f, struct follow_id id)
{
    const bool is_known = follow_knows(f, id);
    *slot_of(f, id) = id;
    return is_known;
}

/* ---- gaps and errors */

static void print_notice(struct follow *f, const struct follow_log *log, uint64_t index, const char *event,
                         const char *key, const char *value, const char *text)
{
    const struct description id = printed_text("%s/%" PRIu64 "/%s/%s", log->covered->name, index, event, value);

    struct line l;
    struct json *j = line_begin(&l, id.text, event, cli_now_s_ms(), log, index);
    json_text(j, key, value);
    put_number(j, "from_ms", log->last_ms);
    json_text(j, "text", text);
    line_end(f, &l);
}

void follow_print_gap(struct follow *f, const struct follow_log *log, uint64_t index, const char *cause,
                      const char *text)
{
    print_notice(f, log, index, "gap", "cause", cause, text);
}

void follow_print_loss(struct follow *f, const struct follow_log *log, uint64_t index, const char *cause,
                       const char *text)
{
    follow_print_gap(f, log, index, cause, text);
    if (f->exit_code == EXIT_DONE)
        f->exit_code = EXIT_UNAVAILABLE;
}

void follow_print_altered(struct follow *f, const struct follow_log *log, uint64_t index, const char *holder,
                          const char *text)
{
    print_notice(f, log, index, "altered", "holder", holder, text);
    (void)fprintf(stderr, "enfilade: the log of %s at %s: ALTERED %s\n", log->covered->name, holder, text);
    f->exit_code = EXIT_INTEGRITY;
}

/* ---- events that come from no log */

static struct json *line_begin_now(struct line *l, const char *event)
{
    const struct description id = printed_text("%s/%" PRIu64, event, clock_system_now_ms());
    return line_begin(l, id.text, event, cli_now_s_ms(), NULL, 0);
}

void follow_print_heartbeat(struct follow *f, uint64_t incomplete_s)
{
    struct line l;
    json_number(line_begin_now(&l, "heartbeat"), "incomplete_s", incomplete_s);
    line_end(f, &l);
}

void follow_print_stopped(int code, const char *text)
{
    struct line l;
    struct json *j = line_begin_now(&l, "stopped");
    json_text(j, "code", err_name(code));
    json_number(j, "exit_code", err_exit(code));
    json_text(j, "text", text);
    line_end(&(struct follow){.has_output_failed = ferror(stdout) != 0}, &l);
}

static void put_signers(struct json *j, const struct signers *signers)
{
    json_open(j, "signers", '[');
    for (size_t i = 0; i < signers->count; i++)
        json_text(j, NULL, signers->names[i]);
    json_close(j, ']');
}

static void put_change(const struct follow *f, struct json *j, const struct follow_change *c)
{
    const struct document *d = c->next;
    json_text(j, "type", document_type_name(d->type));
    put_text(j, "name", bytes_str(d->name));
    put_number(j, "version", d->version);
    put_number(j, "issued_ms", d->issued_ms);
    put_number(j, "expires_ms", d->expires_ms);
    json_hex(j, "document_hash", BYTES_OF(d->hash));
    json_flag(j, "combined", c->is_combined);

    struct signers signers = c->requesters;
    key_names_add_signers(f->shelf.shelf, d, d->note, &signers);
    if (c->lift != NULL)
        key_names_add_signers(f->shelf.shelf, c->lift, c->lift->note, &signers);
    put_signers(j, &signers);
}

void follow_print_change(struct follow *f, const struct follow_change *c, struct bytes sentences)
{
    const struct follow_id hash = follow_id(c->next->note, sentences);

    struct cursor rest = {sentences};
    for (unsigned part = 1; part == 1 || (rest.left.len > 0 && !f->has_output_failed); part++) {
        struct line l;
        const struct description id = printed_text("change/%s/%u", hex_text(BYTES_OF(hash.hash)).text, part);
        struct json *j = line_begin(&l, id.text, "change", cli_now_s_ms(), NULL, 0);
        put_change(f, j, c);
        json_flag(j, "routine", sentences.len == 0 && c->lift == NULL);

        struct bytes one;
        json_open(j, "changes", '[');
        for (size_t len = 0; len < SENTENCES_MAX_LEN && cursor_line(&rest, &one) == 0; len += one.len)
            put_text(j, NULL, one);
        json_close(j, ']');
        line_end(f, &l);
    }
}

/* Writes the key as the issuer's JSON Web Key Set has it in `n` or `x`. */
static void put_jwk_value(struct json *j, struct bytes base64)
{
    uint8_t spki[KEY_TYPE_SPKI_MAX];
    size_t len = 0;
    enum key_type type;
    struct bytes public;
    if (base64_decode(base64, spki, sizeof(spki), &len) != 0 ||
        key_type_from_spki(BYTES(spki, len), &type, &public) != 0)
        return;

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, TEXT_MAX_LEN);
    base64url_encode(type == KEY_TYPE_P256 || type == KEY_TYPE_P384 ? BYTES(public.p + 1, public.len / 2) : public,
                     &text);
    put_text(j, "jwk_value", buf_view(&text));
}

void follow_print_issuer_key(struct follow *f, const struct follow_log *holder, const struct issuer_keys *list,
                             const struct issuer_key *key, const char *change)
{
    const struct follow_id of_list = follow_id(bytes_str(list->name), BYTES_OF(list->signer.public));
    const struct follow_id hash = follow_id(BYTES_OF(of_list.hash), key->base64);
    const struct description id =
        printed_text("issuer/%s/%" PRIu64 "/%s", hex_text(BYTES_OF(hash.hash)).text, list->issued_ms, change);

    struct line l;
    struct json *j = line_begin(&l, id.text, "issuer", cli_now_s_ms(), holder, 0);
    json_text(j, "change", change);
    json_text(j, "name", list->name);
    put_text(j, "issuer", list->issuer);
    json_text(j, "signer", list->signer.name);
    put_number(j, "issued_ms", list->issued_ms);
    put_text(j, "key_id", key->id);
    put_text(j, "key", key->base64);
    put_jwk_value(j, key->base64);
    line_end(f, &l);
}

/* ---- details */

static void put_details(const struct follow *f, struct json *j, const struct msg_entry_details *d)
{
    const bool is_record = d->action.len > 0 && !row_parts_has_version(d->action);
    const bool is_by_owner = d->action.len > 0 && d->signer.len == 0 && d->owner.len == ED25519_PUBLIC_LEN;
    put_text(j, "action", d->action);
    put_text(j, "type", d->type);
    put_text(j, d->type.len > 0 ? "name" : "secret", d->name);
    put_number(j, is_record ? "record" : "version", d->version);
    put_hex(j, "secret_id", d->id);
    put_hex(j, "owner_key", d->owner);
    put_text(j, "signer", is_by_owner ? bytes_str(follow_owner_name(f, d->owner.p)) : d->signer);
    put_text(j, "operation", d->operation);
    put_number(j, "stage", d->stage);
    put_text(j, "workload", d->device);
    put_text(j, "subject", d->subject);
    put_text(j, "address", d->address);
    if (d->evidence.count == 0)
        return;

    json_open(j, "evidence", '[');
    for (size_t i = 0; i < d->evidence.count; i++)
        put_text(j, NULL, d->evidence.at[i].text);
    json_close(j, ']');
}

/* These are the records that may need the signatures of the policy role. */
static void put_record_signers(const struct follow *f, struct json *j, const struct msg_entry_details *d,
                               struct bytes hash)
{
    struct signers signers = {.count = 0};
    const bool may_have_some =
        bytes_is(d->action, "destroy") || bytes_is(d->action, "restore") || bytes_is(d->action, "rollback");
    if (may_have_some && d->type.len == 0)
        follow_add_record_signers(f, d, hash, &signers);
    if (signers.count > 0)
        put_signers(j, &signers);
}

static void put_envelope(struct json *j, const char *policy_label, const char *key_label, const struct document *d)
{
    if (d == NULL)
        return;

    json_text(j, policy_label, d->envelope.policy_name);
    if (d->envelope.key.use == KEY_USE_NONE)
        return;

    uint8_t spki[KEY_TYPE_SPKI_MAX], hash[HASH_LEN];
    sha256(BYTES(spki, key_type_to_spki(d->envelope.key.type, d->envelope.key.public, spki)), hash);
    json_hex(j, key_label, BYTES_OF(hash));
}

static void put_envelopes(const struct follow *f, struct json *j, const struct msg_entry_details *d, struct bytes hash)
{
    const bool is_new_version = bytes_is(d->action, "put") || bytes_is(d->action, "reseal");
    if (!is_new_version || d->type.len > 0)
        return;

    CLEANUP(remote_secret_done) struct remote_secret secret = {.count = 0};
    const struct document *previous = NULL;
    put_envelope(j, "policy", "public_key", follow_find_envelope(f, d, hash, &secret, &previous));
    put_envelope(j, "previous_policy", "previous_public_key", previous);
}

static void put_input(struct json *j, struct bytes record)
{
    struct chain_input input;
    if (record.len == 0 || row_parts_input(record, NULL, &input, &(struct err){0}) != 0 || input.use == KEY_USE_NONE)
        return;

    json_text(j, "use", context_use_name(input.use));
    json_hex(j, "input", row_parts_input_bytes(&input));
}

static void put_denial(struct json *j, const struct follow_entry *e)
{
    json_text(j, "code", err_name(err_from_wire((unsigned)e->parsed->entry.code)));
    if (bytes_is_zero(BYTES_OF(e->denial.id)))
        return;

    json_hex(j, "denial", BYTES_OF(e->denial.id));
    put_number(j, "stage", e->denial.stage);
    put_text(j, machine_name_is_valid(e->denial.device) ? "subject" : "workload", bytes_str(e->denial.device));
    put_text(j, "address", bytes_str(e->denial.address));

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, TEXT_MAX_LEN);
    unicode_line_message(bytes_str(e->denial.text), false, &text);
    put_text(j, "text", buf_ok(&text) ? buf_view(&text) : bytes_str(e->denial.text));
}

static void put_approvers(struct json *j, const char *key, const struct msg_entry *entry, struct bytes notes)
{
    json_open(j, key, '[');
    for (size_t i = 0; i < entry->approvers.count; i++) {
        const struct row_answer a = row_parts_answer(entry, notes, i);
        const bool is_proven = a.scope != SCOPE_UNKNOWN;

        json_open(j, NULL, '{');
        put_text(j, "name", entry->approvers.at[i].name);
        json_hex(j, "key", entry->approvers.at[i].key);
        json_text(j, "signature", is_proven ? "ok" : notes.len > 0 ? "wrong" : "unchecked");
        if (is_proven && !a.is_refusal)
            json_flag(j, "in_advance", a.scope == SCOPE_STANDING);
        put_text(j, "request", bytes_str(a.id));
        put_number(j, "signed_ms", a.signed_ms);
        put_text(j, "reason", bytes_str(a.reason));
        put_text(j, "comment", bytes_str(a.comment));
        json_close(j, '}');
    }
    json_close(j, ']');
}

/* In a denial's event, `approvers` has always been those who refused. */
static void put_ending(struct json *j, const struct msg_entry *entry, const struct msg_request_ending *e)
{
    unicode_line_text reason;
    if (walk_end_weight(e->ending, false) > 0)
        json_text(j, "ending", walk_end_request_name(e->ending));
    put_text(j, "reason", bytes_str(row_parts_reason(e, reason)));

    const struct msg_entry approvals = entry_row_approvals_of(entry, e);
    put_approvers(j, "approved_by", &approvals, e->notes);
}

/* ---- entries */

/* All nodes log a document, and it gets one id. That depends on the details too, so that a node with false ones cannot
 * suppress the true event. Returns false if the event was printed already. */
static bool make_document_id(struct follow *f, struct bytes hash, struct bytes details, char ret[ID_MAX_LEN])
{
    if (details.len > 0)
        (void)follow_remember(f, follow_id(hash, BYTES_NONE)); /* so an entry without details adds no event */

    const struct follow_id id = follow_id(hash, details);
    const int len = snprintf(ret, ID_MAX_LEN, "document/");
    hex_encode(BYTES_OF(id.hash), ret + len);
    return !follow_remember(f, id);
}

/* The hash tells the entries of a rewritten log from the earlier ones. */
static void make_entry_id(const struct follow_log *log, const struct follow_entry *e, size_t version,
                          bool is_provisional, char ret[ID_MAX_LEN])
{
    char number[24] = "";
    if (version > 0)
        (void)snprintf(number, sizeof(number), "/%zu", version + 1);
    (void)snprintf(ret, ID_MAX_LEN, "%s/%" PRIu64 "/%s%s%s", log->covered->name, e->index,
                   hex_text(BYTES(e->leaf, ID_HASH_LEN)).text, number, is_provisional ? "/provisional" : "");
}

static void print_version(struct follow *f, const struct follow_log *log, const struct follow_entry *e,
                          const struct found_row *found, size_t version)
{
    const struct msg_entry *entry = &e->parsed->entry;
    const struct bytes packed = version > 0 ? found->versions[version].packed : found->row.views.details;
    const struct msg_entry_details *details = version > 0 ? found->versions[version].details : found->details;
    const bool is_visit = entry_is_grant(entry) || entry->type == ENTRY_DENY;
    char id[ID_MAX_LEN];
    if (entry->type != ENTRY_DOCUMENT)
        make_entry_id(log, e, version, is_visit && log->is_provisional, id);
    else if (!make_document_id(f, entry->document_hash, packed, id))
        return;

    struct line l;
    struct json *j = line_begin(&l, id, entry_type_name(entry->type), entry->time_ms, log, e->index);
    if (is_visit && log->is_provisional)
        json_flag(j, "provisional", true);
    put_hex(j, "walk", entry->walk_id);
    put_text(j, "policy", bytes_str(follow_policy_name(f, entry->policy_hash)));
    put_hex(j, "policy_hash", entry->policy_hash);
    put_hex(j, "document_hash", entry->document_hash);
    put_number(j, "count", entry->count);

    if (details != NULL) {
        put_details(f, j, details);
        put_record_signers(f, j, details, entry->document_hash);
        if (entry->type == ENTRY_DOCUMENT)
            put_envelopes(f, j, details, entry->document_hash);
    }
    if (found->version_count > 1)
        json_text(j, "held_by", found->versions[version].holders);
    if (found->holders[0] != '\0' && version == 0) {
        json_open(j, "supplied_by", '[');
        put_text(j, NULL, bytes_str(found->holders));
        json_close(j, ']');
    }

    put_input(j, found->row.views.input);
    if (entry->type == ENTRY_DENY)
        put_denial(j, e);
    if (is_visit)
        put_approvers(j, "approvers", entry, found->notes);
    if (found->ending != NULL)
        put_ending(j, entry, found->ending);
    line_end(f, &l);
}

void follow_print_entry(struct follow *f, const struct follow_log *log, const struct follow_entry *e,
                        const struct found_row *found)
{
    if (found->false_holder != NULL)
        follow_print_altered(f, log, e->index, found->false_holder,
                             "the details, approvals or input of an entry do not match it");

    print_version(f, log, e, found, 0);
    for (size_t i = 1; i < found->version_count; i++) {
        const struct description text = printed_text(
            "the details of an entry differ from those at %s, so one version is false", found->versions[i].holders);
        follow_print_altered(f, log, e->index, found->versions[0].holders, text.text);
        print_version(f, log, e, found, i);
    }
}
