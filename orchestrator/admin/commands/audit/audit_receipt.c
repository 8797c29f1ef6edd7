/* audit_receipt: enfilade audit receipt: receipts checked by whoever holds them, offline. */
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "common/documents/chain_parse.h"
#include "common/ledger/entry.h"
#include "common/ledger/receipt.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/audit/audit_trust.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define REPORT_MAX (16u * 1024u * 1024u)

/* ---- one receipt */

struct seen {
    char node[NOTE_NAME_MAX + 1]; /* origin of the log */
    uint64_t index, size;
    unsigned cosigned, quorum, mirrors;
    bool is_confirmed, has_majority;

    const char *type; /* of the entry; NULL for a log of another kind */
    uint64_t time_ms;
    uint64_t stage, version; /* of the grant, from its link; stage is 0 without a link */
    uint8_t envelope_hash[HASH_LEN];
    name_text operation; /* from the chain that the link names; "" without the chain */
};

/* Entries of other kinds of logs are just bytes. */
static int read_entry_facts(const struct checkpoint *c, struct bytes entry, struct seen *io, struct err *err)
{
    struct bytes network, node;
    CLEANUP_POINTER(message_free) struct message *e = NULL;
    if (!checkpoint_origin_split(bytes_str(c->origin), &network, &node) || entry_parse(entry, &e, NULL) != 0)
        return 0;
    bool same = e->entry.index == io->index;
    io->type = entry_type_name(e->entry.type);
    io->time_ms = e->entry.time_ms;
    return same ? 0 : err_set(err, ERR_PROOF, "the entry and the receipt have different indexes");
}

static int check(const struct audit_log *log, struct bytes entry, struct bytes receipt, struct seen *ret,
                 struct err *err)
{
    struct receipt r;
    struct checkpoint c;
    struct err why = {0};
    TRY(receipt_parse(receipt, &r, err));
    TRY(checkpoint_open_any(r.checkpoint, &log->log, log->log.name, &c, err));
    TRY(receipt_includes(&r, entry, &c, err));
    ret->index = r.index;
    TRY(read_entry_facts(&c, entry, ret, err));
    memcpy(ret->node, c.origin, sizeof(ret->node));
    ret->size = c.size;
    ret->mirrors = (unsigned)log->quorum.witness_count;
    ret->quorum = quorum_least(&log->quorum);
    int rc = quorum_verify(&log->quorum, r.checkpoint, &ret->cosigned, &why);
    ret->is_confirmed = rc == 0 && ret->quorum > 0;
    ret->has_majority = ret->cosigned > ret->mirrors / 2;
    if (rc != 0 && (rc != ERR_QUORUM || log->demanded))
        return err_set(err, rc, "%s", why.text);
    if (log->demanded && ret->quorum == 0)
        return err_set(err, ERR_QUORUM,
                       "the policy requires no cosignatures (quorum none), so it cannot confirm a receipt");
    return 0;
}

static void put_facts(struct json *j, const struct seen *s)
{
    if (s->type != NULL) {
        json_text(j, "type", s->type);
        json_number(j, "time_ms", s->time_ms);
    }
    if (s->stage > 0) {
        json_number(j, "stage", s->stage);
        json_number(j, "version", s->version);
        json_hex(j, "envelope_hash", BYTES_OF(s->envelope_hash));
    }
    if (s->operation[0] != '\0')
        json_text(j, "operation", s->operation);
}

static void print_facts(const struct seen *s)
{
    if (s->type == NULL)
        return;

    printf("  %s at %s", s->type, time_text(s->time_ms).text);
    if (s->stage > 0)
        printf(", stage %" PRIu64 ", version %" PRIu64 ", envelope %s", s->stage, s->version,
               hex_text(BYTES_OF(s->envelope_hash)).text);
    if (s->operation[0] != '\0')
        printf(", operation %s", s->operation);
    printf("\n");
}

static void tell(struct json *j, const char *name, const struct seen *s, const struct err *err)
{
    if (j != NULL) {
        json_open(j, NULL, '{');
        json_text(j, "receipt", name);
        json_text(j, "result", err_name(err->code));
        if (err->code != 0)
            json_text(j, "text", err->text);
        json_text(j, "log", s->node);
        json_number(j, "index", s->index);
        json_number(j, "size", s->size);
        json_number(j, "cosignatures", s->cosigned);
        json_number(j, "quorum", s->quorum);
        json_number(j, "mirrors", s->mirrors);
        json_flag(j, "majority", s->has_majority);
        if (err->code == 0)
            put_facts(j, s);
        json_close(j, '}');
    } else if (err->code != 0) {
        printf("%s: DOES NOT HOLD: %s: %s\n", name, err_name(err->code), err->text);
    } else {
        printf("%s: holds: entry %" PRIu64 " of %s, under the checkpoint of %" PRIu64 " entries; cosigned by %u of %u "
               "mirrors: %s\n",
               name, s->index, s->node, s->size, s->cosigned, s->mirrors,
               s->is_confirmed   ? "confirmed"
               : s->has_majority ? "a majority, but not confirmed"
                                 : "not confirmed");
        print_facts(s);
    }
}

/* ---- the visits of a walk's report */

static int hex_bytes(const struct json_value *v, const char *key, struct buf *ret, struct err *err)
{
    struct bytes text = json_view(json_get(v, key));
    uint8_t raw[ENTRY_MAX];
    if (text.len == 0 || text.len % 2 != 0 || text.len / 2 > sizeof(raw) || hex_decode(text, raw, text.len / 2) != 0)
        return err_set(err, ERR_FORMAT, "a visit has no %s in hex", key);
    buf_put(ret, BYTES(raw, text.len / 2));
    return buf_ok(ret) ? 0 : err_nomem(err);
}

static int check_link(struct bytes body, struct bytes entry, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *e = NULL;
    uint8_t hash[HASH_LEN];
    TRY(entry_parse(entry, &e, err));
    sha256(body, hash);
    bool right = e->entry.type == ENTRY_GRANT && bytes_equal(e->entry.link_hash, BYTES_OF(hash));
    return right ? 0 : err_set(err, ERR_LINK, "the entry is not the grant of this link");
}

/* The report's own fields are not signed. Each may be absent, but must not contradict the link. */
static int check_field(const struct json_value *object, const char *key, struct bytes in_link, struct err *err)
{
    const struct json_value *field = json_get(object, key);
    if (field == NULL || bytes_equal(json_view(field), in_link))
        return 0;
    return err_set(err, ERR_LINK, "the report's `%s` is not the one that the node has logged", key);
}

static int read_operation(const struct json_value *text, struct bytes chain_hash, struct seen *ret, struct err *err)
{
    struct document chain;
    uint8_t hash[HASH_LEN];
    if (text == NULL)
        return 0;

    sha256(json_view(text), hash);
    if (!bytes_equal(chain_hash, BYTES_OF(hash)))
        return err_set(err, ERR_LINK, "the report's `chain` is not the one that the node has logged");
    TRY(chain_parse(json_view(text), "the report's chain", &chain, err));
    memcpy(ret->operation, chain.chain.operation, sizeof(ret->operation));
    chain_parse_done(&chain);
    return 0;
}

static int read_link_facts(const struct json_value *report, struct bytes body, struct seen *ret, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(message_unpack(MESSAGE_LINK_BODY, body, &m, err));
    const struct msg_link_body *link = &m->link_body;
    if (link->sid.len != HASH_LEN || link->envelope_hash.len != HASH_LEN || link->stage > STAGE_MAX ||
        link->generation > INT64_MAX)
        return err_set(err, ERR_LINK, "the link is malformed");

    TRY(check_field(report, "network", link->network, err));
    TRY(check_field(json_get(report, "walk"), "sid", bytes_str(hex_text(link->sid).text), err));

    ret->stage = link->stage;
    ret->version = link->generation;
    memcpy(ret->envelope_hash, link->envelope_hash.p, HASH_LEN);
    return read_operation(json_get(report, "chain"), link->chain_hash, ret, err);
}

static int check_visit(const struct audit_trust *t, const struct json_value *report, const struct json_value *v,
                       const char *node, struct seen *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf body, entry;
    buf_init(&body, 8192);
    buf_init(&entry, ENTRY_MAX);

    const struct audit_log *log = NULL;
    TRY(hex_bytes(v, "link_body", &body, err));
    TRY(hex_bytes(v, "entry", &entry, err));
    TRY(audit_trust_node(t, node, &log, err));
    TRY(check_link(buf_view(&body), buf_view(&entry), err));
    TRY(check(log, buf_view(&entry), json_view(json_get(v, "receipt")), ret, err));
    return read_link_facts(report, buf_view(&body), ret, err);
}

static int check_report(const struct audit_trust *t, const char *path, struct bytes text, struct json *j, int *ret_exit,
                        struct err *err)
{
    struct json_value *report = NULL;
    TRY(json_parse(text, path, &report, err));
    const struct json_value *visits = json_get(json_get(report, "walk"), "visits"), *v;
    size_t granted = 0;
    for (size_t i = 0; (v = json_at(visits, i)) != NULL; i++) {
        struct bytes name = json_view(json_get(v, "node"));
        struct seen s = {.index = 0};
        struct err why = {0};
        char node[NAME_MAX_LEN + 1];
        if (json_get(v, "receipt") == NULL)
            continue; /* a denial */
        granted++;
        (void)snprintf(node, sizeof(node), "%.*s", PRINTF_BYTES(name_ok(name) ? name : bytes_str("?")));
        if (check_visit(t, report, v, node, &s, &why) != 0)
            *ret_exit = EXIT_INTEGRITY;
        tell(j, node, &s, &why);
    }
    json_release(report);
    if (granted > 0 && j == NULL)
        printf(
            "Only these lines are verified. The rest of the file is the workload's statement, including its name for "
            "the secret.\n");
    return granted > 0 ? 0 : err_set(err, ERR_NOT_FOUND, "%s: the report has no visit with a receipt", path);
}

/* ---- a receipt and its entry as two files */

/* Nobody signed `extra`; if it is not the entry, the proof fails. */
static int read_entry(const struct audit_given *g, struct bytes extra, struct buf *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {0};
    *ret = (struct buf){0};
    if (g->entry != NULL)
        return file_read(g->entry, RECEIPT_ANY_MAX, ret, err);
    if (extra.len == 0)
        return err_set(err, ERR_USAGE, "audit receipt: a receipt needs the bytes of its entry: --entry FILE");
    buf_init(&text, RECEIPT_ANY_MAX);
    buf_put(&text, extra);
    return text_base64(buf_cstr(&text), "extra", RECEIPT_ANY_MAX, ret, err);
}

/* Whatever is wrong with the receipt is the answer; an error is only what keeps it from being judged: no entry, no key.
 */
static int check_files(const struct audit_trust *t, const struct audit_given *g, struct bytes receipt, struct json *j,
                       int *ret_exit, struct err *err)
{
    CLEANUP(buf_done) struct buf entry;
    const struct audit_log *log = NULL;
    struct seen s = {.index = 0};
    struct err why = {0};
    struct receipt r;
    struct checkpoint c;
    int rc = receipt_parse(receipt, &r, &why);
    if (rc == 0)
        rc = checkpoint_peek(r.checkpoint, &c, &why);
    int fault = read_entry(g, r.extra, &entry, err);
    if (fault == 0 && rc == 0)
        fault = audit_trust_find(t, c.origin, &log, err);
    if (fault == 0 && rc == 0)
        rc = check(log, buf_view(&entry), receipt, &s, &why);
    TRY(fault);
    if (rc != 0)
        *ret_exit = EXIT_INTEGRITY;
    tell(j, g->words.at[0], &s, &why);
    return 0;
}

static int receipt_work(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit,
                        struct err *err)
{
    CLEANUP(audit_trust_done) struct audit_trust t = {0};
    CLEANUP(buf_done) struct buf file = {0};
    TRY(audit_trust_in_force(g, shelf, &t, err));
    TRY(file_read(g->words.at[0], REPORT_MAX, &file, err));

    const struct bytes bytes = buf_view(&file);
    if (bytes.len > 0 && bytes.p[0] == '{')
        return check_report(&t, g->words.at[0], bytes, j, ret_exit, err);
    return check_files(&t, g, bytes, j, ret_exit, err);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct audit_given, entry, "entry", "FILE",
                "The entry of a single receipt. Default: the one in the receipt's `extra` line."),
    AUDIT_POLICY_ROW,
    AUDIT_ROWS,
};

const struct command command_audit_receipt = {
    .operands = "FILE",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct audit_given, options),
    .description = "FILE is a walk's report, of which all receipts are verified, or a single receipt. It prints only "
                   "what the log proves, and fails if the report's network, chain or session differ from that.",
    .notes = audit_notes,
    .example = "enfilade audit receipt report.json",
    .defaults = &(const struct audit_given){.needs = AUDIT_NEEDS_TRUST, .work = receipt_work},
    .run = audit_run_command,
};
