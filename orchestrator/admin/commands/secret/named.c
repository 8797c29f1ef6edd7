/* named: what the subcommands of `enfilade secret` share. */
#include "orchestrator/admin/commands/secret/named.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/documents/lifetime.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/cli/warnings.h"
#include <signal.h>
#include <string.h>

/* The message does not repeat the name, because the user may have typed the value in its place. */
int named_check_name(const char *name, struct err *err)
{
    if (secret_name_is_valid(name))
        return 0;
    return err_set(err, ERR_USAGE, "the name is not valid: %s", secret_name_fault(name).text);
}

int named_open(const struct named_options *o, struct remote **ret, struct err *err)
{
    const struct remote_source source = {
        .config = cli_config(o->config), .key = o->key, .is_quiet = o->json, .is_selective = o->is_selective};
    (void)signal(SIGPIPE, SIG_IGN);
    return remote_login_open(&source, ret, err);
}

int named_connect(const struct named_options *o, struct remote **ret, struct err *err)
{
    TRY(named_open(o, ret, err));
    return remote_sync(*ret, err);
}

const struct root_owner *named_root_owner(const struct remote *r, const char *name)
{
    return root_owner_of(&shelf_root(r->shelf)->root, name);
}

int named_refuse_foreign(const struct remote *r, const struct root_owner *owner, const char *name, const char *own,
                         struct err *err)
{
    const struct note_key *owners[TEAM_MEMBERS_MAX];
    const size_t count = team_members(&shelf_root(r->shelf)->root, owner, TEAM_HOLDER, owners);
    struct description names = {""};
    for (size_t i = 0; i < count; i++)
        description_add(&names, i + 1 < count ? ", " : " and ", "%s", owners[i]->name);
    return err_set(err, ERR_POLICY, "the name '%s' belongs to the owner%s %.500s%s%s", name, description_plural(count),
                   names.text, own[0] != '\0' ? ". Your names begin with " : "", own);
}

static struct named make(const struct remote *r, const char *name, const uint8_t owner[ED25519_PUBLIC_LEN])
{
    struct named n = {.name = name};
    memcpy(n.owner, owner, sizeof(n.owner));
    secret_name_id(r->network, owner, name, n.id);
    return n;
}

int named_own(const struct remote *r, const char *name, struct named *ret, struct err *err)
{
    if (r->key == NULL)
        return err_set(err, ERR_CONFIG, "this needs the owner's key: give --key, or add `key` to client.yaml");

    const struct document *root = shelf_root(r->shelf);
    const uint8_t *key = r->key->signer.public;
    *ret = make(r, name, team_of_key(root, name, key));
    if (!team_find_signer(root, ret->owner, name, key, &ret->by))
        return err_set(err, ERR_REVOKED, "your key has been removed from the team of '%s'", name);
    if (revoked_check_member(shelf_last_status(r->shelf), key) == ERR_REVOKED)
        return err_set(
            err, ERR_REVOKED,
            "your key has been revoked, so it cannot change '%s'. The administrators can replace it, or undo "
            "that with `enfilade plan --lift-revocation`",
            name);
    return 0;
}

int named_find(const struct remote *r, const char *name, struct named *ret, struct err *err)
{
    const struct root_owner *owner = named_root_owner(r, name);
    if (owner == NULL)
        return named_own(r, name, ret, err);
    *ret = make(r, name, owner->key.public);
    return 0;
}

bool named_former(const struct remote *r, const char *name, struct named *ret)
{
    const uint8_t *former = team_find_former(shelf_root(r->shelf), name);
    if (former != NULL)
        *ret = make(r, name, former);
    return former != NULL;
}

uint64_t named_withdrawn_up_to(const struct secret_state *state)
{
    const uint64_t by_owner = max_u64(state->bounds.withdrawn_below, state->bounds.removed_below);
    const uint64_t least = max_u64(max_u64(by_owner, state->blocked_below), 1);
    return least - 1;
}

int named_absent(const char *name, const struct remote_secret *s, struct err *err)
{
    if (named_withdrawn_up_to(&s->state) == 0)
        return err_set(err, ERR_NOT_FOUND, "there is no secret '%s'; `enfilade secret list` shows the names", name);

    char advice[SECRET_NAME_MAX + 96] = "";
    if (s->record != NULL && s->record->record.destroys && s->state.blocked_below == 0)
        (void)snprintf(advice, sizeof(advice), " and destroyed");
    else if (s->latest != NULL && secret_state_is_closed(&s->state, secret_version_of(s->latest)))
        (void)snprintf(advice, sizeof(advice), ". `enfilade secret restore %s` undoes that", name);
    else if (s->latest != NULL)
        (void)snprintf(advice, sizeof(advice),
                       " by a withdrawal in the status. Only the administrators can lift that (`enfilade plan "
                       "--lift-withdrawal`)");
    return err_set(err, ERR_NOT_FOUND, "the secret '%s' was removed%s", name, advice);
}

struct description named_expiry(uint64_t expires_ms)
{
    if (expires_ms >= LIFETIME_ENDLESS)
        return (struct description){""};
    return printed_text("%s at %s", expires_ms > now_ms() ? "expires" : "expired", time_text(expires_ms).text);
}

int named_fail(const struct err *err, bool json, int exit_code, const char *key, const char *value)
{
    if (!json) {
        (void)cli_fail(err, false);
        return exit_code;
    }

    struct buf out;
    buf_init(&out, (size_t)8 * ERR_TEXT_MAX + WARNINGS_JSON_MAX);
    struct json j = json_begin(&out);
    json_text(&j, "error", err_name(err->code));
    json_text(&j, "text", err->text);
    json_number(&j, "exit_code", (uint64_t)exit_code);
    json_text(&j, key, value);
    warnings_take(&j);
    json_end_on_stderr(&j);
    return exit_code;
}

void named_report_missing(const struct remote *r, const char *what, struct json *j)
{
    if (j != NULL)
        json_open(j, "missing_at", '[');

    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *node = r->nodes[i];
        if (!node->is_voter || node->err.code == 0)
            continue;
        if (j != NULL)
            json_text(j, NULL, node->name);
        else
            (void)fprintf(stderr, "enfilade: warning: %s does not have %s yet: %s\n", node->name, what, node->err.text);
    }

    if (j != NULL)
        json_close(j, ']');
}
