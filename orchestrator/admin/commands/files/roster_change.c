/* roster_change: publishes the revocation, the roster and the status in an order that is safe to interrupt. */
#include "orchestrator/admin/commands/files/roster_change.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/audit_levels.h"
#include "common/documents/former_nodes.h"
#include "common/documents/lifetime.h"
#include "common/documents/roster_successors.h"
#include "common/documents/succession.h"
#include "common/documents/write.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/network_precheck.h"
#include "orchestrator/admin/guard/guard.h"
#include "orchestrator/admin/join/next_roster.h"
#include "orchestrator/admin/loader/active_versions.h"
#include "orchestrator/admin/publish/issuing.h"
#include "orchestrator/admin/publish/publication.h"
#include "orchestrator/admin/publish/status_publish.h"
#include "orchestrator/admin/remote/remote_rosters.h"
#include "proto/level.h"
#include <inttypes.h>
#include <stdlib.h>

#define FIRST_SPAN_MS (30 * DAY_MS)
#define DRAFT "roster.draft" /* not *.note, so nodes ignore it */

static int open_configured(struct roster_change *a, struct err *err)
{
    const struct loader_source source = {.mode = LOADER_WITH_EXPIRED,
                                         .config = cli_config(a->command->config),
                                         .requires_pinned_root = true,
                                         .is_offline = a->command->is_offline,
                                         .suggests_offline = true,
                                         .locks = true};
    TRY(loader_open(&source, &a->configured, err));

    a->documents = &a->configured;
    a->shelf = a->documents->shelf;
    WORDS_COPY(a->network, a->configured.config->network);
    if (a->configured.skipped.code != 0)
        node_command_progress(a->command, "skipped: %s", a->configured.skipped.text);
    return keyring_open_for(&a->configured, a->command->keys, &a->ring, err);
}

static int open_network(struct roster_change *a, const char *directory, struct err *err)
{
    TRY(ceremony_open(directory, &a->ceremony, err));
    a->documents = &a->ceremony.documents;
    a->shelf = a->documents->shelf;
    WORDS_COPY(a->network, a->ceremony.network);
    return keyring_open(path_in(directory, "keys").text, &a->ring, err);
}

int roster_change_open(const struct node_command *o, struct roster_change *ret, struct err *err)
{
    *ret = (struct roster_change){.command = o};
    bool has_keys = o->keys != NULL || (o->network == NULL && loader_is_connected(cli_config(o->config), NULL));
    bool has_config = o->config != NULL || o->is_offline;
    if ((o->network != NULL) == has_keys || (o->network != NULL && has_config))
        return err_set(err, ERR_USAGE, "give --keys with --config, or only --network");

    if (o->network != NULL)
        return open_network(ret, o->network, err);
    return open_configured(ret, err);
}

void roster_change_close(struct roster_change *a)
{
    keyring_close(&a->ring);
    loader_close(&a->configured);
    ceremony_close(&a->ceremony);
}

/* ERR_UNAVAILABLE: the text names who has yet to sign. */
static int sign(const struct roster_change *a, enum document_type type, struct buf *note, struct err *err)
{
    struct required_signers who;
    struct buf missing;
    TRY(next_version_signers(a->shelf, &(struct document){.type = type}, &who, err));
    TRY(keyring_sign(&a->ring, &who, note, err));
    TRY(next_version_missing_signers(&who, buf_view(note), &missing, err));

    int rc = 0;
    if (missing.len > 0)
        rc = err_set(err, ERR_UNAVAILABLE, "the next %s needs the signature of %.*s", document_type_name(type),
                     PRINTF_BYTES(missing));
    buf_done(&missing);
    return rc;
}

static int publish(struct roster_change *a, struct bytes note, struct err *err)
{
    enum shelf_outcome outcome;
    const struct document *d = NULL;
    if (a->configured.remote != NULL)
        return publication_send(&a->configured, &(struct publication_note){note, "the next version"}, 1,
                                &(struct publication_options){.is_checked = true, .is_quiet = a->command->json}, err);

    TRY(shelf_offer(a->shelf, note, "the next version", now_ms(), &outcome, &d, err));
    if (a->command->network != NULL)
        TRY(issuing_distribute(a->documents, d->note, err));
    else
        TRY(document_files_add(a->documents, d, a->documents->directory, err));

    node_command_progress(a->command, "%s %" PRIu64 " is in %s", document_type_name(d->type), d->version,
                          a->documents->directory);
    return 0;
}

/* ---- status */

static int send_status(struct roster_change *a, const struct renew_changes *changes, uint64_t span_ms, struct err *err)
{
    const struct status_request request = {.changes = changes,
                                           .span_ms = span_ms,
                                           .wait =
                                               changes->revoke_node_count > 0 ? REMOTE_WAIT_ALL : REMOTE_WAIT_MAJORITY};

    TRY(status_publish(a->configured.remote, &request, NULL, err));
    TRY(loader_refresh(&a->configured, false, err));
    a->shelf = a->configured.shelf;
    node_command_progress(a->command, "published status %" PRIu64, shelf_last_status(a->shelf)->version);
    return 0;
}

static int issue_status(struct roster_change *a, const char *revoked, struct err *err)
{
    const struct renew_changes changes = {
        .revoke_nodes = {revoked}, .revoke_node_count = revoked != NULL, .is_roster_checked = a->is_roster_checked};
    const struct document *last = shelf_last_status(a->shelf);
    uint64_t span_ms = last->expires_ms - last->issued_ms;
    struct err why = {0};
    struct buf note;

    if (a->command->network != NULL)
        return ceremony_status(&a->ceremony, &changes, span_ms, err);
    if (a->configured.remote != NULL && keyring_has_role(&a->ring, a->shelf, ROLE_STATUS))
        return send_status(a, &changes, span_ms, err);

    TRY(renew_status(a->documents, &changes, now_ms(), span_ms, &note, err));
    int rc = sign(a, DOCUMENT_STATUS, &note, &why);
    if (rc == 0)
        rc = publish(a, buf_view(&note), err);
    else
        rc = err_set(err, rc, "%s: have its holder run `enfilade document status%s%s%s`, then run this command again",
                     why.text, revoked != NULL ? " --revoke-node " : "", revoked != NULL ? revoked : "",
                     revoked == NULL && a->command->allow_outage ? " --" GUARD_OPTION : "");
    buf_done(&note);
    return rc;
}

int roster_change_publish_status(struct roster_change *a, struct err *err)
{
    const struct document *status = shelf_last_status(a->shelf), *roster = shelf_roster(a->shelf);
    if (status == NULL || roster == NULL)
        return 0;

    for (size_t i = 0; i < status->status.document_count; i++)
        if (status_entry_names(&status->status.documents[i], roster))
            return 0;
    return issue_status(a, NULL, err);
}

/* Mirrors keep a log under its author's name, so the name must never come back. */
static int retire_name(struct roster_change *a, const char *name, struct err *err)
{
    const struct document *status = shelf_last_status(a->shelf);
    if (name == NULL || status == NULL || status_revokes(status, REVOKED_NODE, bytes_str(name)))
        return 0;
    return issue_status(a, name, err);
}

/* ---- roster */

/* A second roster with an already published version would split the network. */
static int check_newest(const struct roster_change *a, const struct document *last, struct err *err)
{
    struct buf text;
    if (last == NULL && (shelf_last_status(a->shelf) != NULL || a->configured.skipped.code != 0))
        return err_set(err, ERR_CONFIG, "%s has no usable roster: copy the newest one there", a->documents->directory);
    if (last == NULL)
        return 0;

    int rc = next_version_text(a->shelf, last, now_ms(), 0, &text, err);
    if (rc == 0)
        buf_done(&text);
    if (rc == ERR_STALE)
        return err_set(err, rc, "the status names another roster than %s has: copy that one there",
                       a->documents->directory);
    return rc;
}

/* Accepts the draft only if it equals `next` apart from its dates, so that no other text gets signed. */
static int read_draft(const char *path, struct document next, struct buf *ret_note, struct err *err)
{
    struct document *draft = NULL;
    struct buf text = {0};
    TRY(cli_read_typed(path, ret_note, &draft, err));

    next.expires_ms = lifetime_end_ms(draft->issued_ms, lifetime_of(&next));
    next.issued_ms = draft->issued_ms;
    int rc = document_write(&next, &text, err);
    if (rc == 0 && !bytes_equal(buf_view(&text), draft->text))
        rc = err_set(err, ERR_USAGE, "%s is the draft of another change: finish that first, or delete the file", path);
    buf_done(&text);
    document_unref(draft);
    return rc;
}

static int sign_roster(struct roster_change *a, const struct document *next, struct buf *ret_note, struct err *err)
{
    const struct path draft = path_in(a->documents->directory, DRAFT);
    struct err why = {0};
    if (path_exists(a->documents->directory, DRAFT))
        TRY(read_draft(draft.text, *next, ret_note, err));
    else
        TRY(document_write(next, ret_note, err));

    int rc = sign(a, DOCUMENT_ROSTER, ret_note, &why);
    if (rc != ERR_UNAVAILABLE)
        return rc != 0 ? err_set(err, rc, "%s", why.text) : 0;

    if (a->configured.remote != NULL)
        return err_set(err, rc, "%s: make this change with `enfilade plan`, which collects the signatures", why.text);
    TRY(file_write(draft.text, buf_view(ret_note), 0644, err));
    return err_set(err, rc, "%s: have %s signed (`enfilade document sign`), put it back and run this command again",
                   why.text, draft.text);
}

static int issue_roster(struct roster_change *a, const struct document *next, const char *removed, struct err *err)
{
    CLEANUP(buf_done) struct buf note = {0};
    TRY(sign_roster(a, next, &note, err));
    TRY(retire_name(a, removed, err));
    TRY(publish(a, buf_view(&note), err));

    (void)remove(path_in(a->documents->directory, DRAFT).text);
    return 0;
}

static int name_successor(const struct roster_change *a, const struct roster *last, const struct roster_node *added,
                          struct document *next, struct err *err)
{
    struct successor_pair named, *pairs = &named;
    size_t count = 0;
    const char *replaced = a->command->replace != NULL ? a->command->replace : a->command->succeeds;
    if (added != NULL && a->command->succeeds != NULL)
        TRY(roster_successors_check(last, &next->roster, shelf_last_status(a->shelf), replaced, added->name, err));

    if (shelf_level(a->shelf) < LEVEL_SUCCESSORS)
        return 0;
    if (added != NULL && replaced != NULL) {
        WORDS_COPY(named.replaced, replaced);
        WORDS_COPY(named.successor, added->name);
        count = 1;
    } else {
        TRY(roster_successors_pair(last, &next->roster, &next->memory, &pairs, &count, err));
    }
    return roster_successors_inherit(last, pairs, count, &next->roster, &next->memory, err);
}

/* The caller frees ret->memory, also after a failure. */
static int draft_roster(const struct roster_change *a, const struct roster_node *added, const char *removed,
                        struct document *ret, struct err *err)
{
    static const struct document none = {.expires_ms = FIRST_SPAN_MS};
    const struct document *last = shelf_roster(a->shelf);
    *ret = (struct document){.type = DOCUMENT_ROSTER, .issued_ms = cli_now_s_ms()};
    TRY(check_newest(a, last, err));

    if (last == NULL)
        last = &none;
    ret->version = last->version + 1;
    ret->expires_ms = lifetime_end_ms(ret->issued_ms, lifetime_of(last));
    WORDS_COPY(ret->network, a->network);
    next_roster_init(&last->roster, 1, &ret->memory, &ret->roster);

    if (added != NULL)
        next_roster_edit(&ret->roster, added->name, added, &ret->roster);
    if (removed != NULL)
        next_roster_edit(&ret->roster, removed, NULL, &ret->roster);

    TRY(former_nodes_inherit(&last->roster, &ret->roster, &ret->memory, err));
    TRY(name_successor(a, &last->roster, added, ret, err));

    TRY(remote_rosters_check_log_keys(a->configured.remote, last, ret, err));
    TRY(network_precheck(ret, now_ms(), err));
    return succession_roster_for(last, ret, audit_levels_have(audit_levels_in_force(a->shelf), AUDIT_MAJORITY), err);
}

/* Before the first status no document is active, so no secret can close. */
static int find_outage(const struct roster_change *a, const struct document *next, struct guard_report *ret,
                       struct err *err)
{
    const struct document *status = shelf_last_status(a->shelf);
    const struct guard_question change = {.documents = a->documents,
                                          .before = {.roster = shelf_roster(a->shelf), .status = status},
                                          .after = &(struct guard_state){.roster = next, .status = status},
                                          .phase_count = 1,
                                          .down = a->command->down.at,
                                          .down_count = a->command->down.count,
                                          .replaced = a->command->replace,
                                          .is_quiet = a->command->json};
    if (status == NULL)
        return 0;
    return guard_check(&change, ret, err);
}

static int check_outage(const struct roster_change *a, const struct document *next, const char *removed,
                        struct err *err)
{
    const struct node_command *o = a->command;
    struct guard_report r = {.count = 0};
    int rc = find_outage(a, next, &r, err);
    bool is_allowed = o->allow_outage || (o->lose_secrets && r.count == r.closed_count);
    if (rc == 0)
        rc = guard_report_refuse(&r, is_allowed, o->json, err);

    if (rc == ERR_USAGE && removed != NULL && r.closed_count > 0 && !o->lose_secrets)
        (void)err_set(err, rc,
                      "without %s, %zu of the envelopes here would never open again: run `enfilade reseal` or `repair` "
                      "while it serves, or restore its backup. --lose-secrets accepts their loss. The first: %s",
                      removed, r.closed_count, r.first);

    guard_report_done(&r);
    return rc;
}

int roster_change_would_interrupt(const struct roster_change *a, const struct roster_node *added, const char *removed,
                                  bool *ret, struct err *err)
{
    struct document next;
    struct guard_report r = {.count = 0};
    int rc = draft_roster(a, added, removed, &next, err);
    if (rc == 0)
        rc = find_outage(a, &next, &r, err);
    *ret = r.count > r.closed_count;
    guard_report_done(&r);
    arena_done(&next.memory);
    return rc;
}

int roster_change_publish(struct roster_change *a, const struct roster_node *added, const char *removed,
                          struct err *err)
{
    struct document next;
    int rc = draft_roster(a, added, removed, &next, err);
    if (rc == 0)
        rc = check_outage(a, &next, removed, err);
    if (rc == 0) {
        active_versions_save(a->documents, shelf_last_status(a->shelf));
        rc = issue_roster(a, &next, removed, err);
        a->is_roster_checked = rc == 0;
    }
    arena_done(&next.memory);
    return rc;
}
