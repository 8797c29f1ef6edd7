/* change_record_command: says in words what a record does to its secret, from the documents on this machine. */
#include "orchestrator/admin/commands/plan/change/change_record_command.h"
#include "common/base/cleanup.h"
#include "common/documents/secret_kind.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/change/change_record.h"
#include "orchestrator/client/terminal.h"
#include <inttypes.h>
#include <string.h>

struct request {
    const struct change_session *session;
    enum change_record_verb verb;
    bool lists_all, is_found;
    struct diagnostics_output *output; /* of a list */
};

/* ---- words */

static void write_summary(const struct remote *r, const struct change_record *c, struct buf *out)
{
    const struct owner_record *o = &c->record->record;
    const struct root *root = &shelf_root(r->shelf)->root;
    const char *owner = "an owner without a prefix";
    for (size_t i = 0; i < root->owner_count; i++)
        if (memcmp(root->owners[i].key.public, o->owner, sizeof(o->owner)) == 0)
            owner = change_key_name(r->network, &root->owners[i].key);
    if (c->record->signed_by.role != TEAM_FIRST_KEY)
        owner = change_key_name(r->network, &c->record->signed_by.key);

    buf_printf(out, "%s versions of the secret %s, for %s", o->destroys ? "destroy" : "restore",
               o->secret_name[0] != '\0' ? o->secret_name : c->record->name, owner);
}

/* Returns what happens to this version, or NULL. */
static const char *effect_on(const struct change_record *c, const struct document *envelope)
{
    const bool is_closed = secret_state_is_closed(&c->held.state, secret_version_of(envelope));
    const bool will_be_closed = secret_state_is_closed(&c->after, secret_version_of(envelope));
    if (will_be_closed && c->record->record.destroys)
        return is_closed ? "is deleted permanently" : "is READABLE NOW, and is deleted permanently";
    if (is_closed != will_be_closed)
        return is_closed ? "becomes readable again" : "is removed";
    return NULL;
}

static void write_effects(const struct remote *r, const struct change_record *c, struct buf *out)
{
    const struct remote_secret *held = &c->held;
    const struct document *current = secret_state_current(&c->after, held->envelopes, held->count);
    if (c->reason.code != 0)
        buf_printf(out, "It needs the policy role, because %s.\n", c->reason.text);

    for (size_t i = 0; i < held->count; i++) {
        const struct envelope *e = &held->envelopes[i]->envelope;
        const char *effect = effect_on(c, held->envelopes[i]), *template = e->sharings[0].template;
        if (effect == NULL || (i > 0 && held->envelopes[i - 1]->version == e->generation))
            continue;
        buf_printf(out, "  Version %" PRIu64 " (policy %s, operation %s%s%s) %s.\n", e->generation, e->policy_name,
                   e->operation, template[0] != '\0' ? ", weakest template " : "", template, effect);
        if (prefix_policies_is_halted(shelf_last_status(r->shelf), e->policy_name))
            buf_str(out, "    That policy is halted or removed, so no workload can open this version now.\n");
        if (c->record->record.destroys && secret_kind_of(e) == SECRET_KIND_DECRYPTING)
            buf_str(out, "    It is a key of enfilade-bridge. Data that is still encrypted with it is lost.\n");
    }

    if (current != NULL)
        buf_printf(out, "  Afterwards, version %" PRIu64 " is current.\n", current->version);
    else
        buf_str(out, "  Afterwards, the secret has no current version.\n");
}

static void write_entry(const struct remote *r, const struct change_record *c, struct buf *out)
{
    buf_printf(out, "%s  %-9s  ", c->id, change_state_name(c->state));
    write_summary(r, c, out);
    if (c->state == CHANGE_WAITING && c->lacking > 0) {
        buf_str(out, "\n    to sign: ");
        change_record_write_missing(c, out);
    }
    buf_str(out, "\n");
}

static void write_json(const struct remote *r, const struct change_record *c, struct json *j)
{
    CLEANUP(buf_done) struct buf summary = {.max = DIAGNOSTICS_OUTPUT_MAX};
    CLEANUP(buf_done) struct buf effects = {.max = DIAGNOSTICS_OUTPUT_MAX};
    write_summary(r, c, &summary);
    if (c->state == CHANGE_WAITING)
        write_effects(r, c, &effects);

    json_text(j, "id", c->id);
    json_text(j, "state", change_state_name(c->state));
    json_text(j, "secret", c->record->record.secret_name);
    json_flag(j, "destroys", c->record->record.destroys);
    json_bytes(j, "summary", buf_view(&summary));
    json_bytes(j, "report", buf_view(&effects));
    json_number(j, "lacking", c->lacking);
}

/* ---- list */

static bool has_records(const struct change_session *s)
{
    return s->loader.remote != NULL && shelf_last_status(s->loader.shelf) != NULL;
}

static int list_one(void *arg, struct change_record *c, struct err *)
{
    const struct request *q = arg;
    struct diagnostics_output *o = q->output;
    if (c->state != CHANGE_WAITING && !q->lists_all)
        return 0;
    if (o->json == NULL) {
        write_entry(q->session->loader.remote, c, &o->out);
        return 0;
    }

    json_open(o->json, NULL, '{');
    write_json(q->session->loader.remote, c, o->json);
    json_close(o->json, '}');
    return 0;
}

void change_record_command_list(const struct change_session *s, bool lists_all, struct diagnostics_output *o)
{
    struct request q = {.session = s, .lists_all = lists_all, .output = o};
    struct err err = {0};
    if (!has_records(s))
        return;

    if (o->json != NULL)
        json_open(o->json, "secrets", '[');
    if (change_record_each(s->loader.remote, NULL, NULL, list_one, &q, &err) != 0)
        (void)fprintf(stderr, "enfilade: warning: changes of secrets may be missing: %s\n", err.text);
    if (o->json != NULL)
        json_close(o->json, ']');
}

/* ---- one record */

static int print(const struct change_session *s, const struct change_record *c, struct err *err)
{
    struct diagnostics_output o;
    diagnostics_output_begin(&o, s->json);
    if (s->json)
        write_json(s->loader.remote, c, o.json);
    else
        write_entry(s->loader.remote, c, &o.out);
    if (!s->json && c->state == CHANGE_WAITING)
        write_effects(s->loader.remote, c, &o.out);
    if (diagnostics_output_print(&o) != EXIT_DONE)
        return err_set(err, ERR_IO, "the change could not be printed");
    return 0;
}

/* Without a terminal, naming the id counts as confirmation. */
static int confirm(const struct request *q, struct err *err)
{
    if (q->verb == CHANGE_RECORD_SIGN_CONFIRMED || q->session->json || !terminal_has_input())
        return 0;
    if (terminal_confirm("Sign this change for the policy role? [y/N] "))
        return 0;
    return err_set(err, ERR_REFUSED, "nothing was signed");
}

static int sign(const struct request *q, struct change_record *c, struct err *err)
{
    const struct change_session *s = q->session;
    if (c->state == CHANGE_APPLIED)
        return print(s, c, err);

    TRY(change_record_check(s->loader.remote, c, err));
    if (!s->json)
        TRY(print(s, c, err));
    TRY(confirm(q, err));

    TRY(change_record_sign(s->loader.remote, c, err));
    if (c->state == CHANGE_APPLIED)
        change_session_say(s, "Change %s is applied.", c->id);
    else
        change_session_say(s, "You have signed change %s. It needs %u more of the policy role.", c->id, c->lacking);
    return s->json ? print(s, c, err) : 0;
}

static int run_one(void *arg, struct change_record *c, struct err *err)
{
    struct request *q = arg;
    q->is_found = true;
    if (q->verb == CHANGE_RECORD_CANCEL)
        return err_set(err, ERR_USAGE,
                       "change %s is the owner's request for a secret. Leave it unsigned, and it expires. The owner "
                       "ends it at once with any `enfilade secret restore` or `rollback` of that secret",
                       c->id);
    if (q->verb == CHANGE_RECORD_SHOW)
        return print(q->session, c, err);
    return sign(q, c, err);
}

int change_record_command_run(int rc, struct change_session *s, const char *id, enum change_record_verb verb,
                              struct err *err)
{
    struct request q = {.session = s, .verb = verb};
    if (rc != ERR_NOT_FOUND || id == NULL || !change_session_is_id(id) || !has_records(s))
        return rc;

    const struct err not_found = *err;
    TRY(change_record_each(s->loader.remote, NULL, id, run_one, &q, err));
    *err = not_found;
    return q.is_found ? 0 : rc;
}
