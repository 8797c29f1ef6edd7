/* status: the schema of the document that says what is in force now. */
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/base/split.h"
#include "common/documents/revoked.h"
#include "common/documents/schema.h"
#include "common/documents/shelf.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WRITTEN_LEVEL_MAX 9999
#define RESETS_MAX 9999
#define ENTRIES_MAX (SHELF_POLICIES_MAX + 3)
#define REVOCATIONS_MAX STATUS_LISTED_MAX
#define WITHDRAWN_MAX STATUS_LISTED_MAX

struct raw_entry {
    enum document_type type;
    char *name, *version, *hash;
};
struct raw_revocation {
    enum revoked_kind kind;
    char *id, *hash;
};
struct raw_halt {
    char *network, *node, *policy;
};
struct raw_withdrawal {
    char *owner, *envelope, *least_generation;
};
struct raw_status {
    struct head head;
    struct raw_entry *documents;
    struct raw_revocation *revocations;
    struct raw_halt *halts;
    struct raw_withdrawal *withdrawn;
    unsigned documents_count, revocations_count, halts_count, withdrawn_count;
};

static const cyaml_strval_t type_words[] = {{"root", DOCUMENT_ROOT},
                                            {"roster", DOCUMENT_ROSTER},
                                            {"inventory", DOCUMENT_INVENTORY},
                                            {"policy", DOCUMENT_POLICY}};
static const cyaml_strval_t kind_words[] = {{"node", REVOKED_NODE},
                                            {"device", REVOKED_DEVICE},
                                            {"chain", REVOKED_CHAIN},
                                            {"approver", REVOKED_APPROVER},
                                            {"standing-approval", REVOKED_STANDING},
                                            {"build", REVOKED_BUILD},
                                            {"pcr11", REVOKED_PCR11}}; /* from approver on: see revoked_line */

static const cyaml_schema_field_t entry_fields[] = {
    CYAML_FIELD_ENUM("type", CYAML_FLAG_STRICT, struct raw_entry, type, type_words, 4),
    FIELD_TEXT_OPTIONAL("name", struct raw_entry, name),
    FIELD_TEXT("version", struct raw_entry, version),
    FIELD_TEXT("hash", struct raw_entry, hash),
    CYAML_FIELD_END,
};
static const cyaml_schema_field_t revocation_fields[] = {
    CYAML_FIELD_ENUM("kind", CYAML_FLAG_STRICT, struct raw_revocation, kind, kind_words, 3),
    FIELD_TEXT_OPTIONAL("id", struct raw_revocation, id),
    FIELD_TEXT_OPTIONAL("hash", struct raw_revocation, hash),
    CYAML_FIELD_END,
};
static const cyaml_schema_field_t halt_fields[] = {
    FIELD_TEXT_OPTIONAL("network", struct raw_halt, network),
    FIELD_TEXT_OPTIONAL("node", struct raw_halt, node),
    FIELD_TEXT_OPTIONAL("policy", struct raw_halt, policy),
    CYAML_FIELD_END,
};
static const cyaml_schema_field_t withdrawal_fields[] = {
    FIELD_TEXT("owner", struct raw_withdrawal, owner),
    FIELD_TEXT("envelope", struct raw_withdrawal, envelope),
    FIELD_TEXT("least_generation", struct raw_withdrawal, least_generation),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t entry_value = {CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_entry,
                                                                     entry_fields)},
                                  revocation_value = {CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_revocation,
                                                                          revocation_fields)},
                                  halt_value = {CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_halt, halt_fields)},
                                  withdrawal_value = {CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_withdrawal,
                                                                          withdrawal_fields)};
static const cyaml_schema_field_t status_fields[] = {
    FIELDS_HEAD(struct raw_status),
    FIELD_TEXT("version", struct raw_status, head.version),
    CYAML_FIELD_SEQUENCE("documents", CYAML_FLAG_POINTER, struct raw_status, documents, &entry_value, 3, ENTRIES_MAX),
    CYAML_FIELD_SEQUENCE("revocations", CYAML_FLAG_POINTER, struct raw_status, revocations, &revocation_value, 0,
                         REVOCATIONS_MAX),
    CYAML_FIELD_SEQUENCE("halts", CYAML_FLAG_POINTER, struct raw_status, halts, &halt_value, 0, HALTS_MAX),
    CYAML_FIELD_SEQUENCE("withdrawn", CYAML_FLAG_POINTER, struct raw_status, withdrawn, &withdrawal_value, 0,
                         WITHDRAWN_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t status_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_status, status_fields)};

/* ---- the order of the entries */

static int compare_entry(const struct status_entry *e, enum document_type type, struct bytes name)
{
    if (e->type != type)
        return e->type < type ? -1 : 1;
    return bytes_compare(bytes_str(e->name), name);
}

static int compare_entries(const void *a, const void *b)
{
    const struct status_entry *other = b;
    return compare_entry(a, other->type, bytes_str(other->name));
}

void status_sort(struct status *s)
{
    qsort(s->documents, s->document_count, sizeof(*s->documents), compare_entries);
}

struct status_entry *status_find_entry(const struct status *s, enum document_type type, struct bytes name)
{
    for (size_t low = 0, high = s->document_count; low < high;) {
        const size_t middle = (low + high) / 2;
        const int order = compare_entry(&s->documents[middle], type, name);
        if (order == 0)
            return &s->documents[middle];
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }

    /* The format allows any order. */
    for (size_t i = 0; i < s->document_count; i++)
        if (s->documents[i].type == type && bytes_is(name, s->documents[i].name))
            return &s->documents[i];
    return NULL;
}

/* ---- reading; every list is a set */

static int read_entry(struct reader *r, const struct raw_entry *raw, struct status_entry *e)
{
    e->type = raw->type;
    if (raw->type == DOCUMENT_POLICY)
        TRY(read_name(r, "name", raw->name, e->name));
    else if (raw->name != NULL)
        return read_fail(r, ERR_FORMAT, "name", "only with type policy; remove it");
    TRY(read_u64(r, "version", raw->version, 1, VERSION_MAX, &e->version));
    return read_hex(r, "hash", raw->hash, e->hash, HASH_LEN);
}

/* One of root, roster and inventory each, and one version of a policy. */
static int check_entries(struct reader *r, const struct status *s)
{
    static const enum document_type once[] = {DOCUMENT_ROOT, DOCUMENT_ROSTER, DOCUMENT_INVENTORY};
    for (size_t t = 0; t < sizeof(once) / sizeof(once[0]); t++) {
        size_t count = 0;
        for (size_t i = 0; i < s->document_count; i++)
            count += s->documents[i].type == once[t];
        reader_at(r, "documents");
        if (count != 1)
            return read_fail(r, ERR_FORMAT, NULL, "holds %zu entries of type %s, must be one", count,
                             document_type_name(once[t]));
    }

    size_t ascending = 1; /* these differ from each other */
    while (ascending < s->document_count && compare_entries(&s->documents[ascending - 1], &s->documents[ascending]) < 0)
        ascending++;
    for (size_t i = ascending; i < s->document_count; i++)
        for (size_t j = 0; j < i; j++)
            if (s->documents[i].type == DOCUMENT_POLICY && s->documents[j].type == DOCUMENT_POLICY &&
                strcmp(s->documents[i].name, s->documents[j].name) == 0) {
                reader_at(r, "documents[%zu]", i);
                return read_fail(r, ERR_FORMAT, "name",
                                 "the same policy as documents[%zu]; only one version of a policy can be current", j);
            }
    return 0;
}

static int read_entries(struct reader *r, const struct raw_status *raw, struct status *s)
{
    TRY(read_array(r, raw->documents_count, sizeof(*s->documents), &s->documents));
    for (size_t i = 0; i < raw->documents_count; i++) {
        reader_at(r, "documents[%zu]", i);
        TRY(read_entry(r, &raw->documents[i], &s->documents[i]));
    }
    s->document_count = raw->documents_count;
    return check_entries(r, s);
}

static int read_revocation(struct reader *r, const struct raw_revocation *raw, struct revocation *v)
{
    v->kind = raw->kind;
    if (raw->kind == REVOKED_CHAIN) {
        if (raw->id != NULL)
            return read_fail(r, ERR_FORMAT, "id", "a chain is revoked by its hash; remove id");
        return read_hex(r, "hash", raw->hash, v->hash, HASH_LEN);
    }
    if (raw->hash != NULL)
        return read_fail(r, ERR_FORMAT, "hash", "a node or workload is revoked by its id; remove hash");
    return read_name(r, "id", raw->id, v->id);
}

/* The next line "# revoked-KIND: HEX". */
static bool revoked_line(struct cursor *c, enum revoked_kind *ret_kind, struct bytes *ret_hex)
{
    while (cursor_find_line(c, REVOKED_LINE, ret_hex)) {
        const struct bytes name = bytes_take_until(ret_hex, ':');
        if (!bytes_take_prefix(ret_hex, " "))
            continue;
        for (*ret_kind = REVOKED_APPROVER; *ret_kind <= REVOKED_PCR11; (*ret_kind)++)
            if (bytes_is(name, revoked_kind_name(*ret_kind)))
                return true;
    }
    return false;
}

static int read_revocations(struct reader *r, const struct raw_status *raw, struct status *s)
{
    struct cursor c = {r->text};
    enum revoked_kind kind;
    struct bytes hex;
    size_t count = raw->revocations_count;
    while (revoked_line(&c, &kind, &hex))
        count++;
    reader_at(r, "revocations");
    if (count > REVOCATIONS_MAX)
        return read_fail(r, ERR_FORMAT, NULL, "more than %d", REVOCATIONS_MAX);
    TRY(read_array(r, count, sizeof(*s->revocations), &s->revocations));
    for (size_t i = 0; i < raw->revocations_count; i++) {
        reader_at(r, "revocations[%zu]", i);
        TRY(read_revocation(r, &raw->revocations[i], &s->revocations[i]));
    }
    s->revocation_count = raw->revocations_count;
    reader_at(r, "revocations");
    for (c.left = r->text; revoked_line(&c, &kind, &hex); s->revocation_count++) {
        s->revocations[s->revocation_count].kind = kind;
        if (hex_decode(hex, s->revocations[s->revocation_count].hash, HASH_LEN) != 0)
            return read_fail(r, ERR_FORMAT, NULL, REVOKED_LINE "%s: needs 64 hex digits", revoked_kind_name(kind));
    }
    return 0;
}

static int read_halt(struct reader *r, const struct raw_halt *raw, struct halt *h)
{
    int count = (raw->network != NULL) + (raw->node != NULL) + (raw->policy != NULL);
    if (count != 1)
        return read_fail(r, ERR_FORMAT, NULL, "must hold exactly one of network, node, policy");
    if (raw->node != NULL)
        return read_name(r, "node", raw->node, h->node);
    if (raw->policy != NULL)
        return read_name(r, "policy", raw->policy, h->policy);
    if (strcmp(raw->network, "halted") != 0)
        return read_fail(r, ERR_FORMAT, "network", "must be the word halted");
    h->network = true;
    return 0;
}

static int read_halts(struct reader *r, const struct raw_status *raw, struct status *s)
{
    TRY(read_array(r, raw->halts_count, sizeof(*s->halts), &s->halts));
    for (size_t i = 0; i < raw->halts_count; i++) {
        reader_at(r, "halts[%zu]", i);
        TRY(read_halt(r, &raw->halts[i], &s->halts[i]));
    }
    s->halt_count = raw->halts_count;
    return 0;
}

_Static_assert(offsetof(struct withdrawal, owner) == 0 && offsetof(struct withdrawal, envelope) == ED25519_PUBLIC_LEN,
               "owner and envelope id stand side by side");

static int check_withdrawn(struct reader *r, const struct status *s)
{
    struct distinct *all = calloc(s->withdrawal_count + 1, sizeof(*all));
    if (all == NULL)
        return err_set(r->err, ERR_NOMEM, "%s: out of memory", r->source);
    for (size_t i = 0; i < s->withdrawal_count; i++) /* owner and envelope id, the struct's first bytes */
        all[i] = (struct distinct){BYTES(&s->withdrawals[i], ED25519_PUBLIC_LEN + ENVELOPE_ID_LEN), "withdrawn",
                                   "envelope", i};
    int rc = read_distinct(r, all, s->withdrawal_count);
    free(all);
    return rc;
}

static int read_withdrawn(struct reader *r, const struct raw_status *raw, struct status *s)
{
    TRY(read_array(r, raw->withdrawn_count, sizeof(*s->withdrawals), &s->withdrawals));
    for (size_t i = 0; i < raw->withdrawn_count; i++) {
        const struct raw_withdrawal *w = &raw->withdrawn[i];
        struct withdrawal *ret = &s->withdrawals[i];
        reader_at(r, "withdrawn[%zu]", i);
        TRY(read_hex(r, "owner", w->owner, ret->owner, ED25519_PUBLIC_LEN));
        TRY(read_hex(r, "envelope", w->envelope, ret->envelope, ENVELOPE_ID_LEN));
        TRY(read_u64(r, "least_generation", w->least_generation, 1, VERSION_MAX, &ret->least_generation));
    }
    s->withdrawal_count = raw->withdrawn_count;
    return check_withdrawn(r, s);
}

static int read_number_line(struct reader *r, const char *head, const char *key, uint64_t max, uint64_t *io_number)
{
    struct bytes value;
    for (struct cursor c = {r->text}; cursor_find_line(&c, head, &value);) {
        char number[24];
        WORDS_COPY_BYTES(number, value);
        TRY(read_u64(r, key, number, 1, max, io_number));
    }
    return 0;
}

static int read_numbers(struct reader *r, struct status *s)
{
    uint64_t level = 1;
    TRY(read_number_line(r, STATUS_LEVEL_LINE, "network-level", WRITTEN_LEVEL_MAX, &level));
    s->written_level = (unsigned)level;
    return read_number_line(r, RESETS_LINE, "clock-resets", RESETS_MAX, &s->clock_resets);
}

static int read_status(struct reader *r, const void *raw_, struct document *d)
{
    const struct raw_status *raw = raw_;
    struct status *s = &d->status;
    TRY(read_head(r, &raw->head, d));
    TRY(read_numbers(r, s));
    TRY(read_entries(r, raw, s));
    TRY(read_revocations(r, raw, s));
    TRY(read_halts(r, raw, s));
    return read_withdrawn(r, raw, s);
}

/* ---- writing */

static const char *word(const cyaml_strval_t *words, size_t count, unsigned value)
{
    for (size_t i = 0; i < count; i++)
        if ((unsigned)words[i].val == value)
            return words[i].str;
    return "unknown"; /* refused by the parser behind document_write */
}

const char *revoked_kind_name(enum revoked_kind kind)
{
    return word(kind_words, sizeof(kind_words) / sizeof(kind_words[0]), kind);
}

static void write_revocations(const struct status *s, struct buf *out)
{
    size_t listed = s->revocation_count;
    for (size_t i = 0; i < s->revocation_count; i++) {
        if (s->revocations[i].kind < REVOKED_APPROVER)
            continue;
        buf_printf(out, REVOKED_LINE "%s", revoked_kind_name(s->revocations[i].kind));
        write_hex(out, ": ", BYTES_OF(s->revocations[i].hash));
        listed--;
    }
    buf_str(out, listed > 0 ? "revocations:\n" : "revocations: []\n");
    for (size_t i = 0; i < s->revocation_count; i++) {
        const struct revocation *v = &s->revocations[i];
        if (v->kind >= REVOKED_APPROVER)
            continue;
        buf_printf(out, "  - kind: %s\n", revoked_kind_name(v->kind));
        if (v->kind == REVOKED_CHAIN)
            write_hex(out, "    hash: ", BYTES_OF(v->hash));
        else
            buf_printf(out, "    id: %s\n", v->id);
    }
}

static void write_lists(const struct status *s, struct buf *out)
{
    write_revocations(s, out);
    buf_str(out, s->halt_count > 0 ? "halts:\n" : "halts: []\n");
    for (size_t i = 0; i < s->halt_count; i++) {
        const struct halt *h = &s->halts[i];
        if (h->network)
            buf_str(out, "  - network: halted\n");
        else
            buf_printf(out, "  - %s: %s\n", h->node[0] != '\0' ? "node" : "policy",
                       h->node[0] != '\0' ? h->node : h->policy);
    }
    buf_str(out, s->withdrawal_count > 0 ? "withdrawn:\n" : "withdrawn: []\n");
    for (size_t i = 0; i < s->withdrawal_count; i++) {
        write_hex(out, "  - owner: ", BYTES_OF(s->withdrawals[i].owner));
        write_hex(out, "    envelope: ", BYTES_OF(s->withdrawals[i].envelope));
        buf_printf(out, "    least_generation: %llu\n", (unsigned long long)s->withdrawals[i].least_generation);
    }
}

static void write_status(const struct document *d, struct buf *out)
{
    write_head(d, true, out);
    write_time(out, "issued: ", d->issued_ms);
    write_time(out, "expires: ", d->expires_ms);
    if (d->status.written_level > 1)
        buf_printf(out, STATUS_LEVEL_LINE "%u\n", d->status.written_level);
    if (d->status.clock_resets > 0)
        buf_printf(out, RESETS_LINE "%llu\n", (unsigned long long)d->status.clock_resets);
    write_parts(d, out);
    buf_str(out, "documents:\n");
    for (size_t i = 0; i < d->status.document_count; i++) {
        const struct status_entry *e = &d->status.documents[i];
        buf_printf(out, "  - type: %s\n", word(type_words, 4, e->type));
        if (e->type == DOCUMENT_POLICY)
            buf_printf(out, "    name: %s\n", e->name);
        buf_printf(out, "    version: %llu\n", (unsigned long long)e->version);
        write_hex(out, "    hash: ", BYTES_OF(e->hash));
    }
    write_lists(&d->status, out);
}

const struct schema status_schema = {&status_value, read_status, write_status};

bool status_entry_names(const struct status_entry *e, const struct document *d)
{
    return e->type == d->type && strcmp(e->name, d->name) == 0 && e->version == d->version &&
           memcmp(e->hash, d->hash, HASH_LEN) == 0;
}
