/* change_session: loads changes from the nodes or from a file, and prints them. */
#include "orchestrator/admin/commands/plan/change/change_session.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/shelf_roots.h"
#include "common/documents/succession.h"
#include "orchestrator/admin/change/backup_check.h"
#include "orchestrator/admin/change/change_base.h"
#include "orchestrator/admin/change/change_file.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_names.h"
#include "orchestrator/admin/change/change_rows.h"
#include "orchestrator/admin/change/change_waiting.h"
#include "orchestrator/admin/change/restore_losses.h"
#include "orchestrator/admin/commands/plan/returning_node.h"
#include "orchestrator/admin/describe/change_impact.h"
#include "orchestrator/admin/describe/describe.h"
#include "orchestrator/admin/describe/describe_afterwards.h"
#include "orchestrator/admin/describe/describe_in_force.h"
#include "orchestrator/admin/describe/describe_short.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/publish/capacity.h"
#include "orchestrator/cli/diagnostics.h"
#include "orchestrator/cli/warnings.h"
#include "orchestrator/client/remote/remote_policies.h"
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#define LINE_MAX_LEN ((size_t)1 << 20)

int change_session_open(struct change_session *s, bool is_offline, struct err *err)
{
    s->config = cli_config(s->config);
    const struct loader_source source = {.mode = LOADER_WITH_EXPIRED,
                                         .config = s->config,
                                         .requires_pinned_root = true,
                                         .skips_bad_envelopes = true,
                                         .key = s->key,
                                         .is_offline = is_offline,
                                         .is_selective = s->is_selective,
                                         .accepts_minority = s->accepts_minority};
    TRY(loader_open(&source, &s->loader, err));

    if (is_offline || (s->loader.remote == NULL && s->accepts_unconnected))
        return 0;
    if (s->loader.remote == NULL)
        return err_set(err, ERR_USAGE,
                       "%s is not connected to the nodes for administration. Run this command on the machine of an "
                       "administrator or an owner, where `enfilade connect` writes such a configuration",
                       s->config);
    return change_pending_read(s->loader.remote, s->loader.shelf, &s->pending, err);
}

int change_session_key(struct change_session *s, const struct ed25519_signer **ret, struct err *err)
{
    const struct user_key *key = &s->bare_key;
    if (s->root_hash == NULL)
        TRY(loader_key(&s->loader, &key, err));
    else if (s->key == NULL)
        return err_set(err, ERR_USAGE, "--root-hash needs --key");
    else if (s->bare_key.signer.sign == NULL)
        TRY(user_key_open(s->key, &s->bare_key, err));

    s->opened_key = &key->signer;
    *ret = s->opened_key;
    return 0;
}

/* ---- choosing */

bool change_session_is_id(const char *word)
{
    return strlen(word) == CHANGE_ID_LEN && strspn(word, "0123456789abcdef") == CHANGE_ID_LEN;
}

int change_session_choose(struct change_session *s, const char *id, struct err *err)
{
    /* Only a later change, which may be finished, shows whether one that seems outdated was applied. */
    struct pending_change *p = change_pending_find(&s->pending, id);
    if (p == NULL || p->progress.state == CHANGE_OUTDATED) {
        TRY(change_pending_read_all(s->loader.remote, s->loader.remote->shelf, &s->pending, err));
        p = change_pending_find(&s->pending, id);
    }

    if (p != NULL) {
        s->chosen = p;
        return 0;
    }
    return err_set(err, ERR_NOT_FOUND, "the nodes have no change %.80s; see `enfilade change list`", id);
}

int change_session_load_policies(struct change_session *s, struct err *err)
{
    const struct document *status = shelf_last_status(s->loader.shelf);
    if (status == NULL || !remote_policies_are_partial(s->loader.shelf))
        return 0;

    struct pending_change *p = s->chosen;
    const bool needs_all = p == NULL || change_needs_all_policies(p->change);
    bool lacks_any = false;
    for (size_t i = 0; i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        if (e->type != DOCUMENT_POLICY || shelf_find_hash(s->loader.shelf, e->type, e->hash) != NULL)
            continue;
        if (needs_all || change_find(p->change, p->change->phase_count, e->type, e->name) != NULL) {
            remote_policies_select(s->loader.remote, e->name);
            lacks_any = true;
        }
    }
    if (!lacks_any)
        return 0;

    if (needs_all)
        remote_policies_select_all(s->loader.remote);
    TRY(loader_refresh(&s->loader, true, err));
    if (p != NULL && change_pending_is_open(p))
        p->progress = change_progress_of(&p->signatures, s->loader.shelf);
    return 0;
}

int change_session_adopt(struct change_session *s, struct change *c, struct err *err)
{
    s->own.change = c;
    TRY(change_signatures_init(&s->own.signatures, c, err));
    s->own.progress = change_progress_of(&s->own.signatures, s->loader.shelf);
    s->chosen = &s->own;
    return 0;
}

/* ---- posting */

bool change_session_is_blocked_by(const struct change_session *s, const struct pending_change *p)
{
    const struct change *c = s->chosen->change;
    if (!change_pending_are_in_conflict(p, s->chosen) || p->is_as_typed)
        return false;
    if (p->progress.state == CHANGE_WAITING)
        return true;
    return !change_guard_is_urgent(c) && !change_waiting_continues_after(p, c) && !change_waiting_is_ended_by(p, c);
}

int change_session_check_new(const struct change_session *s, struct err *err)
{
    for (const struct pending_change *p = s->pending.at; p != NULL && p < s->pending.at + s->pending.count; p++)
        if (p->progress.state == CHANGE_APPLYING && change_session_is_blocked_by(s, p))
            return change_waiting_refuse(s->loader.remote, p, err);

    const struct pending_change *same = change_pending_find(&s->pending, s->chosen->change->id);
    if (same != NULL && !change_pending_is_open(same))
        return err_set(err, ERR_BUSY, "this very change was cancelled a moment ago; run the command again");
    return 0;
}

int change_session_post(struct change_session *s, struct bytes record, struct err *err)
{
    if (s->chosen == &s->own)
        TRY(change_pending_post(s->loader.remote, &s->chosen->signatures, err));
    else if (record.len > 0)
        TRY(change_pending_post_signature(s->loader.remote, s->chosen->change, record, err));
    s->has_changed |= s->chosen == &s->own;
    return 0;
}

/* ---- files */

static int read_file(struct change_session *s, const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf file;
    int rc = file_read(path, CHANGE_FILE_MAX, &file, err);
    if (rc == ERR_NOT_FOUND && path[strspn(path, "0123456789abcdef")] == '\0')
        return err_set(err, rc,
                       "%s is neither a file nor the whole id of a change. Get all %u digits from its proposer, "
                       "because anybody can write another change whose id begins in the same way",
                       path, CHANGE_ID_LEN);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, rc, "%s is neither a file nor the id of a change; see `enfilade change list`", path);
    TRY(rc);
    return change_file_parse(buf_view(&file), path, &s->own.change, &s->own.signatures, &s->more_base, err);
}

/* The holder's shelf accepts only what follows from its own root. change_progress_of notices what it has refused. */
static void offer_base(struct shelf *shelf, const struct change *c)
{
    enum shelf_outcome outcome;
    const struct document *held = NULL;
    for (size_t i = 0; i < c->base_note_count; i++)
        (void)!shelf_restore(shelf, c->base_notes[i], "the base", &outcome, &held, &(struct err){.code = 0});
}

static int open_pinned(struct change_session *s, struct err *err)
{
    uint8_t hash[HASH_LEN];
    if (s->config != NULL)
        return err_set(err, ERR_USAGE, "give either --config or --root-hash");
    TRY(cli_value(text_hex(s->root_hash, "--root-hash", hash, sizeof(hash), err), err));
    if (shelf_new(SHELF_COMMAND, s->own.change->network, hash, &s->loader.shelf) != 0)
        return err_nomem(err);
    return 0;
}

/* A change brings its own base, so whoever wrote the file could otherwise make up a root and its role holders. */
static bool follows_from_pinned_root(const struct shelf *shelf, const struct change *c)
{
    const struct document *root = shelf_root(shelf);
    if (root == NULL || !str_equal(root->network, c->network))
        return false;
    return root->version > c->base_root->version || hash_equal(root->hash, c->base_root->hash);
}

int change_session_open_file(struct change_session *s, const char *path, bool is_offline, struct err *err)
{
    TRY(read_file(s, path, err));
    s->file = path;
    const struct change *c = s->own.change;

    if (s->root_hash != NULL)
        TRY(open_pinned(s, err));
    else
        TRY(change_session_open(s, is_offline, err));
    if (is_offline) {
        change_base_offer(buf_view(&s->more_base), s->loader.shelf);
        offer_base(s->loader.shelf, c);
    }

    if (!follows_from_pinned_root(s->loader.shelf, c))
        return err_set(err, ERR_SIGNATURE, "%s does not follow from the root that %s pins%s", path,
                       s->root_hash != NULL ? "--root-hash" : s->config,
                       shelf_roots_are_pruned(c->base)
                           ? ". A change does not carry every old root: get the hash of the current one from a holder "
                             "whom you trust, and give it with --root-hash"
                           : "");

    s->own.progress = change_progress_of(&s->own.signatures, s->loader.shelf);
    s->chosen = &s->own;
    return 0;
}

int change_session_write_file(const struct change_session *s, const char *path, struct err *err)
{
    const struct change_signatures *signatures = &s->chosen->signatures;
    CLEANUP(buf_done) struct buf text = {.max = CHANGE_FILE_MAX};
    buf_put(&text, s->chosen->change->text);
    if (s->more_base.len > 0) /* the next holder may need roots that this one has not accepted */
        buf_put(&text, buf_view(&s->more_base));
    else
        change_base_write(s->chosen->change, s->loader.shelf, &text);
    for (size_t i = 0; i < signatures->signer_count; i++)
        buf_put(&text, buf_view(&signatures->signers[i].record));

    if (!buf_ok(&text))
        return err_nomem(err);
    return file_write(path, buf_view(&text), 0644, err);
}

/* ---- printing */

void change_session_say(const struct change_session *s, const char *format, ...)
{
    va_list ap;
    if (s->json)
        return;

    va_start(ap, format);
    (void)vprintf(format, ap);
    va_end(ap);
    (void)putchar('\n');
    (void)fflush(stdout);
}

static bool is_of_administrators(const struct document *root, const struct change_need *n)
{
    const struct role_keys *role = &root->root.role[ROLE_ROOT];
    bool is_same = n->threshold == role->threshold && n->count == role->count;
    for (size_t i = 0; i < n->count; i++)
        is_same &= role_keys_include(role, n->keys[i].public);
    return is_same;
}

/* The present administrators get one line for all of their roles, and so do the next ones. */
static void write_signers(const struct change_signatures *s, struct buf *out)
{
    buf_str(out, "\nWho must sign\n");
    bool has_administrators[2] = {false, false};
    for (const struct change_need *n = s->needs; n < s->needs + s->need_count; n++) {
        const char *who = str_equal(n->what, "holder") ? "owners" : n->what;
        const bool is_new = !is_of_administrators(s->change->base_root, n);
        if (!is_new || is_of_administrators(s->change->phases[s->change->phase_count - 1].root, n)) {
            if (has_administrators[is_new])
                continue;
            has_administrators[is_new] = true;
            who = is_new ? "new administrators" : "administrators";
        }

        buf_printf(out, "  %s: ", who);
        if (n->count > 1 && n->threshold > 0)
            buf_printf(out, "%u of ", n->threshold);
        for (size_t i = 0; i < n->count; i++) {
            buf_str(out, i > 0 ? ", " : "");
            buf_printable(out, bytes_str(change_key_name(s->change->network, &n->keys[i])));
            buf_str(out, change_hardware_which_key(s->change, &n->keys[i]));
            buf_str(out, change_signatures_has(s, n->keys[i].public) ? " (signed)" : "");
        }
        buf_str(out, "\n");
    }
}

static void write_conflict(const struct pending_change *p, const struct pending_change *other, struct buf *out)
{
    const struct description names = change_names_describe(other->change);
    buf_printf(out, "\nChange %s is pending too, and concerns: ", other->change->id);
    buf_printable(out, bytes_str(names.text));
    if (names.text[0] == '\0')
        change_pending_write_summary(other, out);
    buf_str(out, ".\n");
    if (p->progress.state == CHANGE_APPLYING)
        return;

    if (change_waiting_is_ended_by(other, p->change))
        buf_str(out, "This change ends it, so its remaining steps will never be applied, and every node that it would "
                     "have replaced stays.\n");
    else if (change_waiting_continues_after(other, p->change))
        buf_str(out,
                "It continues after this change. If it finishes first, this one must be proposed and signed again.\n");
    else
        buf_str(out,
                "Warning: it conflicts with this change. Only one of them can be applied, and the other must then "
                "be proposed and signed again. Whoever has signed one of them cannot add a signature to the other.\n");
}

static void write_text(const struct change_session *s, struct buf *out)
{
    const struct pending_change *p = s->chosen;
    char created[CLOCK_TEXT_LEN + 1];
    clock_text(p->change->created_ms, created);
    if (s->is_compared && (p != &s->own || s->file != NULL))
        buf_printf(out, "A change of %s was proposed at %s. It matches what you have typed.\n", p->change->network,
                   created);
    else if (s->is_compared)
        buf_printf(out, "You are proposing a change of %s.\n", p->change->network);
    else
        buf_printf(out, "Change %s of %s, planned at %s: %s\n", p->change->id, p->change->network, created,
                   change_pending_state_name(p));
    if (p->progress.state == CHANGE_OUTDATED && change_pending_ending(p) != ENDING_APPLIED)
        buf_printf(out, "It cannot be applied, because %s. What follows may not be true of this network.\n",
                   p->progress.why);
    if (p->progress.state == CHANGE_OUTDATED && change_pending_ending(p) == ENDING_UNKNOWN &&
        p->change->restore_since_ms == 0)
        buf_str(out, CHANGE_UNKNOWN_ENDING ".\n");

    change_words_write(&s->words, out);
    if (!s->words.is_brief || s->opened_key == NULL) /* a command that signs ends with those who are still missing */
        write_signers(&p->signatures, out);

    for (size_t i = 0; i < s->pending.count; i++)
        if (change_pending_are_in_conflict(&s->pending.at[i], p))
            write_conflict(p, &s->pending.at[i], out);
    if (p->result[0] != '\0' && change_pending_is_open(p))
        buf_printf(out, "\nThe signer service reports: %s\n", p->result);

    const struct description advice = change_waiting_advice(s->loader.remote, p);
    if (advice.text[0] != '\0')
        buf_printf(out, "\n%s.\n", advice.text);
    buf_str(out, "\n");
}

/* Opens no key, so that reading a file needs no passphrase. */
static const struct note_key *find_reader(const struct change_session *s)
{
    const struct remote *r = s->loader.remote;
    const struct ed25519_signer *key = s->opened_key;
    if (key == NULL && r != NULL && r->key != NULL)
        key = &r->key->signer;

    const struct change_signer *signer =
        key != NULL ? change_signatures_find(&s->chosen->signatures, key->public) : NULL;
    return signer != NULL ? signer->key : NULL;
}

/* A status key can sign any status for the base of a change, and need never publish it. So a change that has not begun
 * is described against the status that this machine has from the nodes. The result borrows from the change. */
static struct change with_verified_status(const struct change_session *s, const struct pending_change *p,
                                          struct change_words *w)
{
    const struct document *live = shelf_last_status(s->loader.shelf), *base = p->change->base_status;
    struct change c = *p->change;
    if ((p->progress.state != CHANGE_WAITING && p->progress.state != CHANGE_READY) || c.restore_since_ms != 0)
        return c;

    if (s->loader.remote == NULL) {
        change_words_add(w, WORDS_WARNINGS,
                         "Without a connection, the current documents and status %" PRIu64
                         " (halts: %zu) are taken from "
                         "the proposer. If that status is false, workloads may gain more access than is listed here.",
                         base->version, base->status.halt_count);
        return c;
    }
    if (hash_equal(live->hash, base->hash) || mutant("VERIFIED_STATUS"))
        return c;

    /* The status that lifts something is a copy of the one in the base. */
    shelf_share_parts(s->loader.shelf, base->parts);
    if (!change_lifts_halts(&c))
        c.base_status = live;
    else if (!succession_keeps_lists(live, base))
        change_words_add(w, WORDS_WEAKER,
                         "The status that the administrators sign lacks further revocations, halts or withdrawals that "
                         "are in force now. A status key could use it to lift those too, so plan this change again.");
    return c;
}

static int add_in_force(const struct change_session *s, const struct change *c, struct change_words *w, struct err *err)
{
    const struct document *root = c->phases[c->phase_count - 1].root;
    const struct in_force_request request = {.base = c->base,
                                             .status = c->base_status,
                                             .live = s->loader.shelf,
                                             .signer = find_reader(s),
                                             .next_root = root != c->base_root ? root : NULL,
                                             .remote = s->loader.remote,
                                             .replaces_roster = change_find(c, c->phase_count, DOCUMENT_ROSTER, "") !=
                                                                shelf_roster(c->base),
                                             .is_full = s->is_full};
    return describe_in_force(&request, w, err);
}

int change_session_describe(const struct change_session *s, const struct pending_change *p, struct change_words *w,
                            struct err *err)
{
    if (p->progress.state == CHANGE_WAITING || p->progress.state == CHANGE_READY)
        TRY(change_rows_verify(p->change, s->loader.shelf, err));

    const struct change c = with_verified_status(s, p, w);
    const bool is_base_compared = s->is_compared && p->change->base_root->root.is_founding;
    if (p == s->chosen && change_pending_is_open(p) && !is_base_compared)
        TRY(add_in_force(s, &c, w, err));
    TRY(describe_change(&c, s->loader.shelf, s->loader.remote, w, err));
    if (p->change->restore_since_ms != 0 && s->file != NULL) {
        backup_check_describe(s->file, w);
        TRY(restore_losses_describe(p->change, s->file, s->loader.shelf, w, err));
    }

    if (!change_pending_is_open(p)) {
        change_words_add(w, WORDS_SECRETS, "Its effect on secrets is checked only before a change is applied.");
        return 0;
    }
    returning_node_describe(p->change, s->loader.remote, w);
    return change_impact(p->change, p->progress.phases_done, &s->loader, w, NULL, err);
}

static void print_warning(void *, const char *text)
{
    warnings_add("%s", text);
}

static void warn_of_limits(const struct shelf *live, const struct change *c)
{
    capacity_each_warning(live, print_warning, NULL);
    capacity_warn_of_root(c->base_root, c->phases[c->phase_count - 1].root, print_warning, NULL);
}

int change_session_show(struct change_session *s, struct err *err)
{
    const struct pending_change *p = s->chosen;
    change_words_init(&s->words);
    s->words.is_brief = !s->is_full && !s->json;
    s->words.is_grouped = s->words.is_brief;
    s->words.is_short = s->words.is_brief && s->is_compared;
    s->has_words = true;

    TRY(change_session_describe(s, p, &s->words, err));
    if (change_pending_is_open(p))
        warn_of_limits(s->loader.shelf, p->change);
    if (s->is_compared)
        describe_afterwards(p->change, &s->words);
    if (s->words.is_short)
        TRY(describe_short(p->change, &s->words, err));

    if (s->json)
        return 0;
    CLEANUP(buf_done) struct buf out = {.max = DIAGNOSTICS_OUTPUT_MAX};
    write_text(s, &out);
    if (!buf_ok(&out) || fwrite(out.p, 1, out.len, stdout) != out.len || fflush(stdout) != 0)
        return err_set(err, ERR_IO, "the description of the change could not be printed");
    return 0;
}

static void write_signers_json(const struct change_signatures *s, struct json *j)
{
    json_open(j, "signers", '[');
    for (const struct change_need *n = s->needs; n < s->needs + s->need_count; n++) {
        json_open(j, NULL, '{');
        json_text(j, "role", n->what);
        json_number(j, "threshold", n->threshold);
        json_number(j, "lacking", change_signatures_lacking(s, n));

        json_open(j, "holders", '[');
        for (size_t i = 0; i < n->count; i++) {
            json_open(j, NULL, '{');
            json_text(j, "name", change_key_name(s->change->network, &n->keys[i]));
            json_flag(j, "signed", change_signatures_has(s, n->keys[i].public));
            json_close(j, '}');
        }
        json_close(j, ']');
        json_close(j, '}');
    }
    json_close(j, ']');
}

void change_session_write_json(const struct change_session *s, const struct pending_change *p, struct json *j)
{
    CLEANUP(buf_done) struct buf summary = {.max = LINE_MAX_LEN};
    change_pending_write_summary(p, &summary);

    /* For scripts, a cancelled change becomes "outdated" once its signatures can no longer be used. */
    const enum change_ending ending = change_pending_ending(p);
    json_text(j, "id", p->change->id);
    json_text(j, "state", change_state_name(ending == ENDING_APPLIED ? CHANGE_APPLIED : p->progress.state));
    json_text(j, "ending", change_ending_name(p->progress.state == CHANGE_CANCELLED ? ENDING_CANCELLED : ending));
    json_text(j, "created", time_text(p->change->created_ms).text);
    json_bytes(j, "summary", buf_view(&summary));
    json_number(j, "steps", p->change->phase_count);
    const bool is_outdated = p->progress.state == CHANGE_OUTDATED && ending != ENDING_APPLIED;
    json_text(j, "report", is_outdated ? p->progress.why : p->result);
    write_signers_json(&p->signatures, j);

    json_open(j, "conflicts", '[');
    for (size_t i = 0; i < s->pending.count; i++)
        if (change_pending_are_in_conflict(&s->pending.at[i], p))
            json_text(j, NULL, s->pending.at[i].change->id);
    json_close(j, ']');
}

static int print_json(const struct change_session *s)
{
    struct diagnostics_output o;
    diagnostics_output_begin(&o, true);
    change_session_write_json(s, s->chosen, o.json);
    json_flag(o.json, "changed", s->has_changed);
    if (s->has_words)
        change_words_write_json(&s->words, o.json);
    return diagnostics_output_print(&o);
}

int change_session_finish(struct change_session *s, int rc)
{
    if (rc == 0 && s->json && s->chosen != NULL)
        rc = print_json(s);

    change_words_done(&s->words);
    change_signatures_done(&s->own.signatures);
    change_free(s->own.change);
    buf_done(&s->more_base);
    change_pending_done(&s->pending);
    user_key_close(&s->bare_key);
    loader_close(&s->loader);
    return rc;
}
