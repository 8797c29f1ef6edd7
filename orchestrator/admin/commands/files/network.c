/* network: `enfilade network publish`. */
#include "common/base/cleanup.h"
#include "common/documents/folder.h"
#include "common/documents/policy_owners.h"
#include "orchestrator/admin/analysis/next_readers.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/own_removal.h"
#include "orchestrator/admin/commands/files/ceremony.h"
#include "orchestrator/admin/guard/guard.h"
#include "orchestrator/admin/guard/guard_root.h"
#include "orchestrator/admin/loader/active_versions.h"
#include "orchestrator/admin/publish/issuing.h"
#include "orchestrator/admin/publish/publication.h"
#include "orchestrator/admin/versions/versions_rules.h"
#include "orchestrator/client/path.h"
#include <stdlib.h>

static int not_newer(const struct document_claim *claim, uint64_t held, struct err *err)
{
    bool envelope = claim->type == DOCUMENT_ENVELOPE;
    if (envelope && claim->version == 1)
        return err_set(err, ERR_STALE,
                       "another secret has the id %s already. To keep both, seal it again with --new. Only to "
                       "overwrite the other one, seal it with --generation %llu",
                       claim->name, (unsigned long long)held + 1);
    return err_set(err, ERR_STALE, "%s %llu cannot replace the published %s %llu; %s %llu or higher",
                   envelope ? "generation" : "version", (unsigned long long)claim->version,
                   envelope ? "generation" : "version", (unsigned long long)held,
                   envelope ? "seal it with --generation" : "issue version", (unsigned long long)held + 1);
}

/* The shelf keeps older policies and envelopes beside newer ones, but the directory has one file for all versions, and
 * a secret is lost with its envelope. So an older version is refused, and so is another secret of the same generation.
 */
static int offer_newer(struct ceremony *c, const struct document_claim *claim, const struct publication_note *note,
                       const struct document **ret_held, struct err *err)
{
    const struct document *there = shelf_find(c->shelf, claim->type, bytes_str(claim->name));
    bool envelope = claim->type == DOCUMENT_ENVELOPE;
    uint64_t version = there != NULL && (envelope || claim->type == DOCUMENT_POLICY) ? there->version : 0;

    if (claim->version < version)
        return err_wrap(err, not_newer(claim, version, err), "%s", note->source);
    if (envelope && there == NULL && claim->version > 1)
        fprintf(stderr, "enfilade: warning: envelope %s replaces nothing: no earlier generation was found\n",
                claim->name);

    int rc = publication_offer(c->shelf, note, ret_held, err);
    if (!envelope || claim->version != version)
        return rc;

    bool is_other_secret =
        rc == ERR_EQUIVOCATION || (rc == 0 && shelf_find(c->shelf, claim->type, bytes_str(claim->name)) != *ret_held);
    if (is_other_secret)
        return err_wrap(err, not_newer(claim, version, err), "%s", note->source);
    return rc;
}

/* Verifies a signed document against the current ones. A chain is taken as it is. *ret is what to publish. */
static int take_file(struct ceremony *c, const char *path, struct buf *ret, struct err *err)
{
    struct document_claim claim;
    const struct document *held = NULL;
    int rc = cli_read_note(path, ret, err);
    if (rc == 0)
        rc = document_peek(buf_view(ret), &claim, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", path);

    if (claim.type == DOCUMENT_CHAIN)
        return 0;
    TRY(offer_newer(c, &claim, &(struct publication_note){buf_view(ret), path}, &held, err));

    buf_done(ret);
    buf_init(ret, NOTE_MAX);
    buf_put(ret, held->note); /* NOLINT(clang-analyzer-core.NullDereference): err_wrap never returns 0 */
    if (!buf_ok(ret))
        return err_nomem(err);
    return 0;
}

/* A root that gives a role other keys invalidates what the old keys signed, so a successor must come with it. */
static int check_holds(const struct shelf *shelf, const struct document_claim *d, const char *path, struct err *err)
{
    if (d->type == DOCUMENT_ENVELOPE || d->type == DOCUMENT_CHAIN ||
        shelf_find(shelf, d->type, bytes_str(d->name)) != NULL)
        return 0;
    return err_set(err, ERR_DOCUMENTS,
                   "%s would become invalid: the new root gives its role to other keys. Sign the next %s with them and "
                   "publish both in one command, the root first",
                   path, document_type_name(d->type));
}

static int check_folder(const struct ceremony *c, struct err *err)
{
    CLEANUP(folder_done) struct folder folder = {0};
    TRY(loader_list(&c->documents, DOCUMENT_NONE, &folder, err));

    for (size_t i = 0; i < folder.count; i++)
        TRY(check_holds(c->shelf, &folder.at[i]->claim, folder.at[i]->path, err));
    return 0;
}

struct publication {
    struct ceremony ceremony;

    struct document *roster, *status; /* those before; referenced, or NULL */
    bool allows_outage;
};

static int check_outage(const struct publication *p, struct err *err)
{
    const struct shelf *s = p->ceremony.shelf;
    const struct document *status = shelf_last_status(s), *roster = shelf_roster(s);
    const struct guard_question change = {.documents = &p->ceremony.documents,
                                          .before = {.roster = p->roster, .status = p->status},
                                          .after = &(struct guard_state){.roster = roster, .status = status},
                                          .phase_count = 1};
    struct guard_report r;
    if (p->status == NULL)
        return 0;

    const struct status_entry *named = active_versions_entry(&status->status, DOCUMENT_ROSTER, "");
    bool stops = guard_root_stops_more(s, p->status, status);
    bool has_other_roster = roster != p->roster && roster != NULL && named != NULL && named->version < roster->version;

    int rc = guard_check(&change, &r, err);
    if (rc == 0)
        rc = guard_report_refuse(&r, p->allows_outage || (stops && !has_other_roster), false, err);

    /* A status that revokes, halts or withdraws must not wait for the files that the guard has refused. */
    if (rc != 0 && stops && issuing_distribute(&p->ceremony.documents, status->note, err) == 0)
        (void)err_set(err, rc,
                      "the status was published, because it revokes, halts or withdraws; the other files were not: %s. "
                      "--" GUARD_OPTION " publishes them anyway",
                      r.first);
    guard_report_done(&r);
    return rc;
}

/* A policy is not in force before a status names it, so its signatures can be collected here. */
static void warn_of_unsigned(const struct shelf *s, struct bytes note)
{
    struct document_claim claim;
    if (document_peek(note, &claim, NULL) != 0 || claim.type != DOCUMENT_POLICY || claim.version == 1)
        return;
    const struct document *d = shelf_find(s, DOCUMENT_POLICY, bytes_str(claim.name));
    if (d == NULL)
        return;

    for (size_t i = 0; i < d->policy.owner_count; i++)
        if (!policy_owners_has_signed(d, d->policy.owners[i].public, NULL))
            (void)fprintf(stderr,
                          "enfilade: owner %s has not signed policy %s yet; no status names it while it would "
                          "close this owner's secrets\n",
                          d->policy.owners[i].name, d->name);
}

/* Checks all files before it writes the first one. */
static int publish_files(struct publication *p, const char *const *files, size_t count, struct buf *notes,
                         struct err *err)
{
    struct ceremony *c = &p->ceremony;
    struct document *roster = shelf_roster(c->shelf);
    struct document *status = shelf_status(c->shelf);
    p->roster = roster != NULL ? document_ref(roster) : NULL;
    p->status = status != NULL ? document_ref(status) : NULL;

    active_versions_save(&c->documents, status);
    for (size_t i = 0; i < count; i++)
        TRY(take_file(c, files[i], &notes[i], err));
    TRY(check_folder(c, err));

    for (size_t i = 0; i < count; i++) {
        struct document_claim claim;
        TRY(document_peek(buf_view(&notes[i]), &claim, err));
        TRY(check_holds(c->shelf, &claim, files[i], err));
    }

    TRY(check_outage(p, err));
    for (size_t i = 0; i < count; i++) {
        TRY(issuing_distribute(&c->documents, buf_view(&notes[i]), err));
        warn_of_unsigned(c->shelf, buf_view(&notes[i]));
    }
    return issuing_serve_active(&c->documents, err);
}

/* ---- through the nodes */

static int check_kept_notes(struct remote *r, const struct bytes *notes, size_t count, bool allows_outage,
                            struct err *err)
{
    TRY(next_readers_check_notes(r, notes, count, allows_outage, err));
    return own_removal_check_notes(r, notes, count, allows_outage, err);
}

/* `seal` has made these checks unless it was offline. */
static int check_notes(struct remote *r, const struct bytes *notes, size_t count, bool allows_outage, struct err *err)
{
    TRY(versions_rules_check_notes(r, notes, count, err));
    return check_kept_notes(r, notes, count, allows_outage, err);
}

struct arguments {
    const char *config, *key, *earlier;
    bool allows_outage;
};

static int run(void *arguments, struct operands operands, struct err *err)
{
    const struct arguments *a = arguments;
    const size_t count = operands.count;
    struct publication p = {.allows_outage = a->allows_outage};
    if (a->earlier != NULL && !str_equal(a->earlier, "keep"))
        return cli_usage("network publish: --earlier takes only keep; use `enfilade secret withdraw` afterwards");

    if (!path_exists(operands.at[0], "config") && loader_is_connected(cli_config(a->config), NULL)) {
        const struct publication_options how = {.check = a->earlier != NULL ? check_kept_notes : check_notes,
                                                .allows_outage = a->allows_outage};
        return publication_send_files(cli_config(a->config), a->key, operands.at, count, &how, err);
    }

    if (count < 2 || a->config != NULL || a->key != NULL)
        return cli_usage(
            "network publish: name the network's directory and the files, or run `enfilade connect` first");

    struct buf *notes = alloc_zeroed(count, sizeof(*notes));
    int rc = ceremony_open(operands.at[0], &p.ceremony, err);
    if (rc == 0)
        rc = publish_files(&p, operands.at + 1, count - 1, notes, err);

    for (size_t i = 0; i < count; i++)
        buf_done(&notes[i]);
    free(notes);
    document_unref(p.roster);
    document_unref(p.status);
    ceremony_close(&p.ceremony);
    return rc;
}

static const struct command_option options[] = {
    OPTION_FLAG(struct arguments, allows_outage, GUARD_OPTION,
                "Publish even if that closes a secret or breaks a quorum, or if a pending change removes your key."),
    OPTION_TEXT(struct arguments, earlier, "earlier", "keep",
                "Let an envelope give a secret another policy, operation or weakest template, or an earlier end. The "
                "earlier versions stay open under their own rules."),
    OPTION_TEXT(struct arguments, key, "key", "KEY", "With a connected configuration: another key to log in with."),
    OPTION_CONFIG(struct arguments, config),
};

const struct command command_network_publish = {
    .operands = "[DIR] FILE...",
    .operands_min = 1,
    .operands_max = OPERANDS_ANY,
    COMMAND_OPTIONS(struct arguments, options),
    .description = "With a connected configuration, the command sends signed documents, or those in a directory, to "
                   "the nodes. With DIR, a network made by `network init`, it copies signed documents and chains into "
                   "that network's directories, where running nodes pick them up. It publishes all files or none.",
    .notes = "To replace an envelope, seal it with a higher generation (`seal --generation`). A policy needs a higher "
             "version. When a new root changes a role's keys, publish the re-signed documents in the same command. "
             "When it changes the root role's keys, include the next roster. A roster may add or remove one node at a "
             "time, unless the root role signs it too.\n\n"
             "A roster or status that would close a secret or break a quorum is refused, unless the status revokes, "
             "halts or withdraws something.",
    .example = "enfilade network publish root-2.note roster.note\n"
               "enfilade network publish net policy.note",
    .run = run,
};
