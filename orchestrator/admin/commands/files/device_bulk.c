/* device_bulk: enfilade device enroll many, device list, device compact. */
#include "orchestrator/admin/commands/files/device_bulk.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/folder.h"
#include "common/documents/parts_build.h"
#include "common/documents/parts_files.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/files/ceremony.h"
#include "orchestrator/admin/commands/files/current_inventory.h"
#include "orchestrator/admin/join/enroll.h"
#include "orchestrator/admin/publish/device_table.h"
#include "orchestrator/admin/publish/document_files.h"
#include "orchestrator/admin/publish/issued_archive.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/json.h"
#include <stdlib.h>
#include <string.h>

struct given {
    const char *network, *inventory, *out, *issued, *config;
    bool new_keys, json, is_offline, only_reads;
};

#define SOURCE_ROWS                                                                                                    \
    OPTION_TEXT(struct given, network, "network", "DIR", "Use this network, which `network init` created."),           \
        OPTION_TEXT(struct given, inventory, "inventory", "FILE",                                                      \
                    "Use this inventory, in its directory of documents. Its signatures are not verified. Without "     \
                    "--network and --inventory, it comes from the nodes."),                                            \
        LOADER_OFFLINE_ROW(struct given, is_offline), OPTION_CONFIG(struct given, config)
#define OUT_ROW                                                                                                        \
    OPTION_TEXT(struct given, out, "out", "TEXT",                                                                      \
                "Write the next inventory to this file, to sign it with `enfilade document sign`. Otherwise it is "    \
                "signed and published, in DIR or with a connected configuration.")

/* ---- the current documents */

struct start {
    struct ceremony ceremony; /* with --network */
    struct loader connected;  /* with neither --network nor --inventory */
    const char *path;         /* of the inventory, without --network */
    struct document *inventory, *status;
};

/* Returns the newest status in the same directory, or NULL. Like the inventory, it is not verified: the signer of
 * the next inventory is responsible for that. */
static struct document *status_beside(const char *path, const char *network)
{
    struct loader found;
    struct document *d = NULL;
    if (loader_open(&(struct loader_source){.mode = LOADER_UNVERIFIED, .beside = path}, &found, NULL) != 0)
        return NULL;

    for (size_t i = found.files.count; d == NULL && i-- > 0;)
        if (str_equal(found.files.at[i]->claim.network, network))
            (void)!loader_parse(found.files.at[i], &d, NULL);
    loader_close(&found);
    return d;
}

static int start_open(const struct given *g, struct start *s, struct err *err)
{
    const struct loader_source source = {.config = cli_config(g->config),
                                         .is_offline = g->is_offline,
                                         .suggests_offline = true,
                                         .accepts_minority = g->only_reads};

    s->path = g->inventory;
    if (g->network == NULL && g->inventory == NULL)
        TRY(current_inventory_open(source, &s->connected, &s->path, err));
    if (g->network == NULL) {
        TRY(enroll_read_inventory(s->path, &s->inventory, err));
        s->status = status_beside(s->path, s->inventory->network);
        return 0;
    }

    TRY(secret_setup(err));
    TRY(ceremony_open(g->network, &s->ceremony, err));
    struct document *inventory = shelf_inventory(s->ceremony.shelf);
    struct document *status = shelf_status(s->ceremony.shelf);
    if (inventory == NULL)
        return err_set(err, ERR_DOCUMENTS, "%s/config has no inventory", g->network);
    s->inventory = document_ref(inventory);
    s->status = status != NULL ? document_ref(status) : NULL;
    return 0;
}

static void start_close(struct start *s)
{
    document_unref(s->inventory);
    document_unref(s->status);
    ceremony_close(&s->ceremony);
    loader_close(&s->connected);
}

int device_bulk_write_next(const struct document *old, const char *old_path, struct device_changes changes,
                           const char *out, struct err *err)
{
    CLEANUP_POINTER(parts_unref) struct parts *parts = NULL;
    CLEANUP(buf_done) struct buf text = {0};
    TRY(next_inventory(old, &changes, now_ms(), current_inventory_span_ms(old), &text, &parts, err));

    parts_search_near(parts, old_path);
    TRY(document_files_save_parts(parts, out, err));
    return file_write(out, buf_view(&text), 0644, err);
}

static int make_next(const struct given *g, struct start *s, struct device_changes changes, struct err *err)
{
    if (g->network != NULL)
        return ceremony_inventory(&s->ceremony, changes, err);
    if (g->out == NULL)
        return current_inventory_publish(&s->connected, changes, err);
    return device_bulk_write_next(s->inventory, s->path, changes, g->out, err);
}

static bool has_one_target(const struct given *g)
{
    if (g->network == NULL && g->inventory == NULL)
        return loader_is_connected(cli_config(g->config), NULL);
    if (g->config != NULL || g->is_offline)
        return false;
    if (g->network != NULL)
        return g->inventory == NULL && g->out == NULL;
    return g->out != NULL || g->only_reads;
}

/* ---- enroll many */

static int enroll_many(void *arguments, struct operands operands, struct err *err)
{
    const struct given *g = arguments;
    if (!has_one_target(g))
        return cli_usage("device enroll many: give either --network or both --inventory and --out");

    CLEANUP(buf_done) struct buf rows;
    size_t count = 0;
    TRY(device_table_read(operands.at[0], true, &rows, &count, err));
    fprintf(stderr, "enfilade: enrolling %zu workload%s\n", count, count == 1 ? "" : "s");

    CLEANUP(start_close) struct start s = {.inventory = NULL};
    TRY(start_open(g, &s, err));
    return make_next(g, &s, (struct device_changes){.enrolled = buf_view(&rows), .has_new_keys = g->new_keys}, err);
}

static const struct command_option enroll_options[] = {
    OPTION_FLAG(struct given, new_keys, "new-keys",
                "Allow a new key for a workload that has the same ak, ek or chip as before."),
    OUT_ROW,
    SOURCE_ROWS,
};

const struct command command_device_enroll_many = {
    .operands = "TABLE",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct given, enroll_options),
    .description =
        "TABLE has one row `ID KEY [AK [EK [CHIP]]]` for each workload, with hex values as in the inventory. "
        "KEY is the SHA-256 hash of the certificate's public key (SPKI, DER). Separate the columns with "
        "spaces, commas, semicolons or tabs, and write `-` for a missing value. The first row may name the "
        "columns. The table may include workloads that are already enrolled. This command does not verify the "
        "keys, so the signer is responsible for them.",
    .notes = "The exit code is 3 if an id is enrolled with other keys, a new id has the form of a fleet machine's "
             "name, or two workloads share a key. Nothing is written then.",
    .example = "enfilade device enroll many rack-7.txt --network net",
    .run = enroll_many,
};

/* ---- list */

static int pack(void *arg, const struct device *d)
{
    device_pack(d, arg);
    return 0;
}

static int by_id(const void *a, const void *b)
{
    return bytes_compare(part_row_value(*(const struct part_row *const *)a, DEVICE_ID),
                         part_row_value(*(const struct part_row *const *)b, DEVICE_ID));
}

static const struct {
    const char *name;
    unsigned column;
} hashes[] = {{"key", DEVICE_KEY}, {"ak", DEVICE_AK}, {"ek", DEVICE_EK}, {"chip", DEVICE_CHIP}};
#define HASH_COUNT COUNT_OF(hashes)

static void put_json(const struct part_row *row, bool is_revoked, struct buf *out)
{
    struct json j = json_begin(out);
    json_bytes(&j, "id", part_row_value(row, DEVICE_ID));
    for (size_t i = 0; i < HASH_COUNT; i++)
        if (part_row_value(row, hashes[i].column).len > 0)
            json_hex(&j, hashes[i].name, part_row_value(row, hashes[i].column));
    json_flag(&j, "revoked", is_revoked);
    json_end(&j);
}

static void put_text(const struct part_row *row, bool is_revoked, struct buf *out)
{
    buf_put(out, part_row_value(row, DEVICE_ID));
    for (size_t i = 0; i < HASH_COUNT; i++) {
        struct bytes value = part_row_value(row, hashes[i].column);
        buf_str(out, value.len > 0 ? " " : " -");
        buf_hex(out, value);
    }
    buf_str(out, is_revoked ? " # revoked\n" : "\n");
}

static void put_sorted(struct bytes rows, const struct document *status, bool json, struct buf *out)
{
    const size_t least_len = HASH_LEN + DEVICE_COLUMNS; /* of a row */
    const struct part_row **all = alloc_zeroed(rows.len / least_len + 1, sizeof(*all)), *row;
    size_t count = 0;

    while ((row = part_row_next(PART_DEVICES, &rows)) != NULL)
        all[count++] = row;
    qsort(all, count, sizeof(*all), by_id);

    for (size_t i = 0; i < count; i++) {
        bool is_revoked = revoked_check_device(status, part_row_value(all[i], DEVICE_ID), NULL) != 0;
        if (json)
            put_json(all[i], is_revoked, out);
        else
            put_text(all[i], is_revoked, out);
    }
    free(all);
}

static int list(void *arguments, struct operands, struct err *err)
{
    struct given *g = arguments;
    g->only_reads = true;
    if (!has_one_target(g))
        return cli_usage("device list: give either --network or --inventory");

    CLEANUP(start_close) struct start s = {.inventory = NULL};
    TRY(start_open(g, &s, err));
    if (s.status != NULL)
        TRY(parts_load_all(s.status->parts, err));

    CLEANUP(buf_done) struct buf rows = {.max = PARTS_PACKED_MAX};
    TRY(devices_each(s.inventory, pack, &rows, err));
    if (!buf_ok(&rows))
        return err_nomem(err);

    struct buf out = {.max = 2 * PARTS_PACKED_MAX};
    put_sorted(buf_view(&rows), s.status, g->json, &out);
    return cli_print(&out);
}

static const struct command_option list_options[] = {
    SOURCE_ROWS,
    OPTION_JSON(struct given, json),
};

const struct command command_device_list = {
    COMMAND_OPTIONS(struct given, list_options),
    .description = "The list has the format that `enfilade device enroll many` reads, or with --json one object per "
                   "line. Workloads are marked as revoked if the status in the inventory's directory revokes them.",
    .example = "enfilade device list --network net",
    .run = list,
};

/* ---- compact */

struct compaction {
    const struct document *status;
    struct issued_archive expired;
    size_t removed_count, kept_count;
};

static bool leaves(void *arg, const struct device *d)
{
    struct compaction *s = arg;
    if (revoked_is_dropped_id(bytes_str(d->id)) ||
        revoked_check_device(s->status, bytes_str(d->id), NULL) != ERR_REVOKED)
        return false;

    bool is_expired = issued_archive_key_expired(&s->expired, d->key_hash);
    s->removed_count += is_expired;
    s->kept_count += !is_expired;
    return is_expired;
}

static int compact(const struct given *g, struct start *s, struct compaction *compaction, struct err *err)
{
    char own[PATH_MAX];
    TRY(start_open(g, s, err));

    if (s->status == NULL)
        return err_set(
            err, ERR_USAGE,
            "the inventory's directory has no status document, which is needed to know the revoked workloads");
    compaction->status = s->status;
    TRY(parts_load_all(s->status->parts, err));

    if (g->issued == NULL && g->network != NULL)
        TRY(ceremony_path(&s->ceremony, own, err, "devices"));
    if (g->issued != NULL || g->network != NULL)
        TRY(issued_archive_read(&compaction->expired, g->issued != NULL ? g->issued : own, DOCUMENT_INVENTORY, now_ms(),
                                err));

    TRY(make_next(g, s, (struct device_changes){.leaves = leaves, .arg = compaction}, err));
    fprintf(stderr, "enfilade: revoked workloads removed: %zu; kept because a certificate may still be valid: %zu\n",
            compaction->removed_count, compaction->kept_count);
    return 0;
}

static int run_compact(void *arguments, struct operands, struct err *err)
{
    const struct given *g = arguments;
    struct start s = {.inventory = NULL};
    struct compaction compaction = {.status = NULL};
    if (!has_one_target(g))
        return cli_usage("device compact: give --network, or --inventory and --out");

    int rc = compact(g, &s, &compaction, err);
    issued_archive_done(&compaction.expired);
    start_close(&s);
    return rc;
}

static const struct command_option compact_options[] = {
    OPTION_TEXT(struct given, issued, "issued", "DIR",
                "A directory with EVERY certificate that was issued to these workloads (*.pem, *.crt). With --network, "
                "the default is the network's directory `devices`."),
    OUT_ROW,
    SOURCE_ROWS,
};

const struct command command_device_compact = {
    COMMAND_OPTIONS(struct given, compact_options),
    .description =
        "A workload that is not in the inventory cannot be revoked, and a valid certificate would still pass the "
        "stages that have no `device` factor. A workload therefore stays if --issued has no certificate for it. The id "
        "of a removed workload can be used again. A long inventory is also split into parts.\n\n"
        "The root role must sign the result too. Afterwards, `enfilade document status --compact` drops the "
        "revocations of the removed workloads. With --network, this happens automatically.",
    .example = "enfilade device compact --network net --issued net/devices",
    .run = run_compact,
};
