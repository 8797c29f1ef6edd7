/* export: `enfilade recover export` copies the current envelopes and their large values from the nodes. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/value_text.h"
#include "common/documents/payload_holders.h"
#include "common/documents/recovery.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/secret/named.h"
#include "orchestrator/admin/commands/secret/recover/request.h"
#include "orchestrator/admin/versions/versions.h"
#include "orchestrator/admin/versions/versions_lists.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/client/path.h"
#include "orchestrator/seal/payload_file.h"
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define OUTPUT_MAX ((size_t)1 << 30)
#define HASH_PREFIX_LEN 8u /* in a file's name, because two owners may use one id */

struct exporting {
    struct named_options options;
    const char *directory;
    struct remote *remote;
    struct buf output;
    struct json j;
    size_t count, recoverable_count, failed_count;
};

static int fetch_chunks(struct remote *r, struct remote_node *node, const struct document *d, FILE *file,
                        struct err *err)
{
    const uint64_t len = d->envelope.payload_len;
    for (uint64_t offset = 0; offset < len; offset += PAYLOAD_TRANSFER_LEN) {
        const size_t wanted = len - offset < PAYLOAD_TRANSFER_LEN ? (size_t)(len - offset) : PAYLOAD_TRANSFER_LEN;
        const struct message get = {.type = MESSAGE_PAYLOAD_GET, .payload_get = {BYTES_OF(d->hash), offset, wanted}};
        CLEANUP_POINTER(message_free) struct message *answer = NULL;
        TRY(remote_ask(r, node, &get, MESSAGE_PAYLOAD, &answer, err));

        if (answer->payload.data.len != wanted)
            return err_set(err, ERR_PAYLOAD, "%s sent a piece of the wrong length", node->name);
        if (fwrite(answer->payload.data.p, 1, wanted, file) != wanted)
            return err_set(err, ERR_IO, "it cannot be written: %s", strerror(errno));
    }

    if (fflush(file) != 0 || fsync(fileno(file)) != 0)
        return err_set(err, ERR_IO, "it cannot be written: %s", strerror(errno));
    return 0;
}

static int check_payload(const struct document *d, const char *directory, struct err *err)
{
    CLEANUP(payload_source_done) struct payload_source source = {.left = 0};
    return payload_find(d, directory, &source, err);
}

/* A copy from an earlier run is verified again, and replaced if it is incomplete or damaged. */
static int save_payload(const struct exporting *x, const struct document *d, struct err *err)
{
    char name[PAYLOAD_NAME_MAX];
    payload_file_name(d->envelope.id, d->version, name);
    const struct path path = path_in(x->directory, name);

    int rc = check_payload(d, x->directory, err);
    if (rc != 0 && !payload_is_on_nodes(&d->envelope))
        return err_set(err, rc, "the nodes do not store its payload: copy %s into %s yourself", name, x->directory);

    const struct shelf *shelf = x->remote->shelf;
    struct payload_holders holders;
    payload_holders_find(shelf_roster(shelf), shelf_last_status(shelf), d->envelope.payload_hash, &holders);
    for (size_t i = 0; rc != 0 && rc != ERR_IO && i < holders.count; i++) {
        FILE *file = fopen(path.text, "we");
        if (file == NULL)
            return file_fault(path.text, errno, "written", err);

        rc = fetch_chunks(x->remote, remote_find(x->remote, holders.at[i]->name), d, file, err);
        (void)fclose(file);
        if (rc == 0)
            rc = check_payload(d, x->directory, err);
        if (rc != 0)
            (void)unlink(path.text);
    }
    if (rc != 0)
        return err_wrap(err, rc, "its large value was not copied");
    return 0;
}

static int save_note(const struct exporting *x, const struct document *d, struct err *err)
{
    const struct description name = printed_text("%.32s-%" PRIu64 "-%s.note", d->name[0] != '\0' ? d->name : "root",
                                                 d->version, hex_text(BYTES(d->hash, HASH_PREFIX_LEN)).text);
    const struct path path = path_in(x->directory, name.text);

    CLEANUP(buf_done) struct buf old = {0};
    if (file_read(path.text, NOTE_MAX, &old, NULL) == 0 && bytes_equal(buf_view(&old), d->note))
        return 0;
    return file_write(path.text, d->note, 0644, err);
}

static void report(struct exporting *x, const struct document *d, const struct err *fault)
{
    static const char *const remarks[] = {
        [RECOVERY_NONE] = "it is not sealed to recovery keys",
        [RECOVERY_MISSING] = "it is not yet sealed to its policy's recovery keys: put or reseal it",
        [RECOVERY_OUTDATED] = "it is sealed to recovery keys that differ from its policy's: put or reseal it"};
    const struct document *policy = shelf_policy_in_force(x->remote->shelf, bytes_str(d->envelope.policy_name));
    const enum recovery_state state = recovery_state_on(&d->envelope, policy);
    const char *remark = fault->code != 0 ? fault->text : remarks[state];

    if (!x->options.json) {
        if (remark != NULL)
            buf_printf(&x->output, "%s: %s\n", recovery_request_name_of(d), remark);
        return;
    }

    json_open(&x->j, NULL, '{');
    json_text(&x->j, "name", recovery_request_name_of(d));
    json_number(&x->j, "version", d->version);
    json_hex(&x->j, "owner", BYTES_OF(d->envelope.owner));
    json_text(&x->j, "recovery", recovery_state_name(state));
    if (fault->code != 0)
        json_text(&x->j, "fault", fault->text);
    json_close(&x->j, '}');
}

static int save(void *exporting, const struct stored_version *v, struct err *err)
{
    struct exporting *x = exporting;
    const struct document *d = v->envelope;
    const struct envelope *e = &d->envelope;
    struct err fault = {0};
    if (e->payload.len == 0)
        fault.code = save_payload(x, d, &fault);
    TRY(save_note(x, d, err));

    x->count++;
    x->recoverable_count += e->recovery.count > 0 && fault.code == 0;
    x->failed_count += fault.code != 0 && payload_is_on_nodes(e);
    report(x, d, &fault);
    return 0;
}

/* DIR keeps earlier versions, so without the records a removed or rolled back one would look current. */
static int save_records(const struct exporting *x, struct err *err)
{
    CLEANUP(remote_envelopes_done) struct remote_envelopes all = {0};
    TRY(versions_lists_get(&(struct versions_query){.remote = x->remote}, &all, err));
    for (size_t i = 0; i < all.record_count; i++)
        TRY(save_note(x, all.records[i], err));
    return 0;
}

struct team_saving {
    const struct exporting *exporting;
    struct err *err;
    int rc;
};

/* `recover request` needs these to know whose signatures count. */
static void save_if_about_teams(void *arg, struct document *d)
{
    struct team_saving *s = arg;
    const bool has_teams = d->type == DOCUMENT_ROOT && d->root.team_line_count > 0;
    if (s->rc == 0 && (has_teams || d->type == DOCUMENT_REMOVAL))
        s->rc = save_note(s->exporting, d, s->err);
}

static int copy_all(struct exporting *x, struct err *err)
{
    TRY(named_connect(&x->options, &x->remote, err));
    TRY(path_make_directories(x->directory, 0700, err));

    struct team_saving teams = {.exporting = x, .err = err};
    shelf_each(x->remote->shelf, save_if_about_teams, &teams);
    TRY(teams.rc);
    TRY(save_records(x, err));

    return versions_each(&(struct versions_query){x->remote, .scope = VERSIONS_CURRENT, .arg = x}, save, err);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct exporting *x = arguments;
    x->directory = operands.at[0];
    buf_init(&x->output, OUTPUT_MAX);
    if (x->options.json) {
        x->j = json_begin(&x->output);
        json_open(&x->j, "secrets", '[');
    }

    int result = copy_all(x, err);

    if (x->options.json) {
        json_close(&x->j, ']');
        json_number(&x->j, "recoverable", x->recoverable_count);
        json_end(&x->j);
    } else {
        buf_printf(&x->output, "Envelopes copied to %s: %zu. Recovery keys can open %zu of them.\n", x->directory,
                   x->count, x->recoverable_count);
    }

    if (result == 0)
        result = cli_print(&x->output);

    buf_done(&x->output);
    remote_close(x->remote);
    return result == EXIT_DONE && x->failed_count > 0 ? EXIT_UNAVAILABLE : result;
}

static const struct command_option options[] = {NAMED_ROWS(struct exporting, options)};

static const char description[] =
    "Recovery keys open only envelopes that you still have, so run this regularly, and keep DIR apart from the nodes. "
    "Files are added, and never removed. The secrets that recovery keys cannot open are listed. The owners' records "
    "are copied too, so that `recover request` follows removals and rollbacks.";
static const char exit_codes[] = "0 done, 1 internal, 2 usage, 3 the nodes do not know your key, 4 too few nodes "
                                 "answer, or a large value could not be fetched.";

const struct command command_recover_export = {
    .operands = "DIR",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct exporting, options),
    .description = description,
    .example = "enfilade recover export /srv/backup/secrets",
    .exit_codes = exit_codes,
    .locks_memory = true,
    .run = run,
};
