/* document_types: names what a type of document lacks. common/documents/README.md explains how to add a type. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/documents/expiry.h"
#include "common/documents/owner_record.h"
#include "common/documents/schema.h"
#include "tests/lib/network.h"
#include "tests/lib/team_network.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REFERENCE "deploy/manual/reference/documents.md"
#define PROTOCOL "proto/PROTOCOL.md"

static struct network net;
static const struct document *samples[DOCUMENT_TYPE_COUNT]; /* valid, signed, and all of one network */
static struct document *record, *removal, *root_with_removal;
static unsigned lack_count;

static struct document *new_record(void)
{
    const struct ed25519_signer owner = ed25519_key_signer(net.key[KEY_OWNER]);
    struct document fields, *d = NULL;
    owner_record_begin(NETWORK_NAME, owner.public, net.envelope->envelope.id, NULL, NULL, 2, NETWORK_NOW_MS, &fields);

    CLEANUP(buf_done) struct buf note = {0};
    assert_int_equal(owner_record_sign(&fields, &owner, &note, NULL), 0);
    assert_int_equal(document_parse_note(buf_view(&note), "record", &d, NULL), 0);
    return d;
}

static struct document *parse_and_free(char *note)
{
    struct document *d = NULL;
    assert_int_equal(document_parse_note(bytes_str(note), "sample", &d, NULL), 0);
    free(note);
    return d;
}

static int setup(void **state)
{
    (void)state;
    network_init(&net);
    record = new_record();

    char *list = team_network_list(&net, NULL);
    const struct team_line line = team_network_removal(&net, "shop/", KEY_OTHER, list);
    root_with_removal = parse_and_free(team_network_root(&net, 2, &line, 1));
    removal = parse_and_free(list);

    samples[DOCUMENT_ROOT] = root_with_removal;
    samples[DOCUMENT_REMOVAL] = removal;
    samples[DOCUMENT_ROSTER] = net.roster;
    samples[DOCUMENT_INVENTORY] = net.inventory;
    samples[DOCUMENT_POLICY] = net.policy;
    samples[DOCUMENT_ENVELOPE] = net.envelope;
    samples[DOCUMENT_STATUS] = net.status;
    samples[DOCUMENT_CHAIN] = net.chain;
    samples[DOCUMENT_RECORD] = record;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    document_unref(record);
    document_unref(removal);
    document_unref(root_with_removal);
    network_done(&net);
    return 0;
}

/* The test goes on after a lack, so that one run names them all. */
static bool require(bool is_there, enum document_type type, const char *what)
{
    if (!is_there) {
        print_error("type %d (%s) lacks %s\n", (int)type, document_type_name(type), what);
        lack_count++;
    }
    return is_there;
}

static void check_row(enum document_type type)
{
    const struct document_type_info *info = document_type_info(type);
    require(document_type_from(bytes_str(info->name)) == type, type, "a name of its own in types.c");
    require(info->text_max > 0 && info->text_max <= DOCUMENT_MAX, type, "a text_max in types.c");
    require(info->version_key != NULL || type == DOCUMENT_CHAIN, type, "a version_key in types.c");
    require(info->is_of_network != info->is_of_secret || type == DOCUMENT_CHAIN, type,
            "either is_of_network or is_of_secret in types.c");

    const bool is_last = type == DOCUMENT_STATUS || type == DOCUMENT_CHAIN || type == DOCUMENT_RECORD;
    const size_t rank = document_type_rank(type);
    const bool is_inside = rank >= document_type_rank(DOCUMENT_ROOT) && rank < document_type_rank(DOCUMENT_STATUS);
    require(is_inside || is_last, type, "a place between the root and the status in `order` in types.c");

    char remedy[EXPIRY_REMEDY_MAX];
    expiry_remedy(&(struct expiry_item){.type = info->name, .name = ""}, remedy);
    require(remedy[0] != '\0' || !info->is_cached, type, "a row in `wordings` in expiry.c");
}

static bool page_has(const char *path, const char *before, enum document_type type, const char *after)
{
    char wanted[128];
    (void)snprintf(wanted, sizeof(wanted), "%s%s%s", before, document_type_name(type), after);

    CLEANUP(buf_done) struct buf page = {0};
    assert_int_equal(file_read(path, DOCUMENT_MAX, &page, NULL), 0);
    return memmem(page.p, page.len, wanted, strlen(wanted)) != NULL;
}

static void check_documentation(enum document_type type)
{
    const bool has_own_page = page_has(REFERENCE, "](", type, ".md)");
    require(has_own_page || page_has(REFERENCE, "\n## ", type, "\n"), type, "a section in " REFERENCE);
    require(page_has(REFERENCE, " [", type, "]("), type, "a row in the first table of " REFERENCE);
    require(page_has(PROTOCOL, "`", type, "`"), type, "a description in " PROTOCOL);
}

static bool is_written_as_read(const struct document *d)
{
    CLEANUP(buf_done) struct buf text = {0};
    return document_write(d, &text, NULL) == 0 && bytes_equal(buf_view(&text), d->text);
}

static bool is_peeked_as_read(const struct document *d)
{
    struct document_claim claim;
    if (document_peek(d->note, &claim, NULL) != 0)
        return false;
    return claim.type == d->type && claim.version == d->version && strcmp(claim.name, d->name) == 0;
}

static bool is_refused_from_stranger(const struct document *d, struct document_trust trust)
{
    CLEANUP(buf_done) struct buf note;
    buf_init(&note, NOTE_MAX);
    const struct ed25519_signer stranger = ed25519_key_signer(net.key[KEY_OTHER]);
    assert_int_equal(note_sign_by(d->text, "stranger", &stranger, &note, NULL), 0);

    struct document *opened = NULL;
    int rc = document_open(buf_view(&note), trust, "sample", &opened, NULL);
    document_unref(opened);
    if (d->type == DOCUMENT_REMOVAL) /* only a root's hash vouches for it */
        return rc == ERR_DOCUMENTS;
    return rc == ERR_SIGNATURE || rc == ERR_THRESHOLD;
}

static void check_sample(const struct document *d)
{
    require(is_peeked_as_read(d), d->type, "the right name_key and version_key in types.c");
    if (d->type != DOCUMENT_POLICY) /* people write policies */
        require(is_written_as_read(d), d->type, "a writer that reproduces its sample");
    if (d->type == DOCUMENT_CHAIN) /* nobody signs chains */
        return;

    const bool is_refused = is_refused_from_stranger(d, (struct document_trust){net.root, net.policy}) &&
                            is_refused_from_stranger(d, (struct document_trust){NULL, NULL});
    require(is_refused, d->type, "a role in types.c or a rule in document.c that refuses a stranger's signature");
}

static void forget_if_found(void *arg, struct document *d)
{
    const struct document **sought = arg;
    if (*sought == d)
        *sought = NULL;
}

static void check_shelf(struct shelf *s, const struct document *d)
{
    enum shelf_outcome outcome;
    const struct document *held = NULL;
    int rc = shelf_offer(s, d->note, "sample", NETWORK_NOW_MS, &outcome, &held, NULL);
    if (!require(rc == 0, d->type, "a sample that a shelf accepts after those before it in `order` in types.c"))
        return;

    require(shelf_find_hash(s, d->type, d->hash) == held, d->type, "a row or slot in shelf.c");
    shelf_each(s, forget_if_found, &held);
    require(held == NULL || d->type == DOCUMENT_RECORD, d->type, "a step in shelf_each");
}

static void every_type_is_complete(void **state)
{
    (void)state;
    for (enum document_type type = DOCUMENT_ROOT; type < DOCUMENT_TYPE_COUNT; type++) {
        if (type == DOCUMENT_APPROVAL)
            continue;
        if (document_type_info(type)->name == NULL)
            fail_msg("type %d lacks a name in types.c", (int)type);

        check_row(type);
        check_documentation(type);
        require(schema_find(type) != NULL, type, "a schema in document.c");
        if (require(samples[type] != NULL && samples[type]->type == type, type, "a sample in this test"))
            check_sample(samples[type]);
    }

    struct shelf *s = NULL;
    assert_int_equal(shelf_new(SHELF_COMMAND, NETWORK_NAME, root_with_removal->hash, &s), 0);
    for (size_t rank = 0; rank < DOCUMENT_TYPE_COUNT; rank++)
        for (enum document_type type = DOCUMENT_ROOT; type < DOCUMENT_TYPE_COUNT; type++)
            if (samples[type] != NULL && document_type_rank(type) == rank)
                check_shelf(s, samples[type]);
    shelf_free(s);

    assert_int_equal(lack_count, 0);
}

/* The feed in a node's store has these numbers. */
static void stored_numbers_stay(void **state)
{
    (void)state;
    static const char *const names[] = {"none",   "root",     "roster", "inventory", "policy", "envelope",
                                        "status", "approval", "chain",  "record",    "removal"};
    for (enum document_type type = 0; type < sizeof(names) / sizeof(names[0]); type++)
        assert_string_equal(document_type_name(type), names[type]);
}

static bool is_known_comment(struct bytes comment)
{
    CLEANUP(buf_done) struct buf line;
    buf_init(&line, 256);
    buf_printf(&line, "%s%.*s\n", bytes_is(comment, "# end date") ? "expires: 1 " : "", PRINTF_BYTES(comment));
    for (enum document_type type = DOCUMENT_ROOT; type < DOCUMENT_TYPE_COUNT; type++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "%s/v1", document_type_name(type));
        if (signed_lines_find(buf_view(&line), bytes_str(name)) == 1)
            return true;
    }
    return false;
}

/* Returns the text from the first `start` in *rest up to the next `end`, and moves *rest behind it. */
static struct bytes next_between(const char **rest, const char *start, char end)
{
    const char *from = strstr(*rest, start);
    if (from == NULL)
        return BYTES_NONE;
    *rest = strchr(from + 1, end);
    return BYTES(from + 1, (size_t)(*rest - from - 1));
}

static void the_protocol_lists_the_signed_lines(void **state)
{
    CLEANUP(buf_done) struct buf page = {0}, header = {0};
    (void)state;
    assert_int_equal(file_read(PROTOCOL, DOCUMENT_MAX, &page, NULL), 0);
    assert_int_equal(file_read("common/documents/signed_lines.h", DOCUMENT_MAX, &header, NULL), 0);
    const char *section = strstr(buf_cstr(&page), "\n## Signed lines\n");
    const struct bytes table = BYTES(section, (size_t)(strstr(section, "\n\nThe root that first") - section));

    struct bytes comment;
    for (const char *rest = section; (comment = next_between(&rest, "`# ", '`')).p < table.p + table.len;)
        if (!is_known_comment(comment))
            fail_msg("signed_lines.c lacks %.*s", PRINTF_BYTES(comment));

    for (const char *rest = buf_cstr(&header); (comment = next_between(&rest, "\"# ", '"')).len > 0;)
        if (memmem(table.p, table.len, comment.p, comment.len) == NULL)
            fail_msg(PROTOCOL " lacks %.*s", PRINTF_BYTES(comment));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_type_is_complete),
        cmocka_unit_test(stored_numbers_stay),
        cmocka_unit_test(the_protocol_lists_the_signed_lines),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
