/* survey_signer: collects the signers from the nodes' Views. A host names its status key NETWORK/NODE. */
#include "orchestrator/admin/commands/status/survey_signer.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/survey/survey_nodes.h"
#include <inttypes.h>
#include <string.h>

#define SIGNERS_MAX 32u
#define CONNECT_MS 15000u /* a signer connects to a node that has started within this time */

struct signers {
    const struct msg_signer *at[SIGNERS_MAX];
    size_t count;
};

static void add_once(struct signers *l, const struct msg_signer *signer)
{
    for (size_t i = 0; i < l->count; i++)
        if (bytes_equal(l->at[i]->name, signer->name))
            return;
    if (l->count < SIGNERS_MAX)
        l->at[l->count++] = signer;
}

static struct signers list_signers(const struct survey *s)
{
    struct signers l = {.count = 0};
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        for (size_t i = 0; n->view != NULL && i < n->view->view.signers.count; i++)
            add_once(&l, &n->view->view.signers.at[i]);
    return l;
}

static const struct survey_node *host_of(const struct survey *s, const char *key_name)
{
    const char *slash = strrchr(key_name, '/');
    return slash != NULL ? survey_nodes_find(s, slash + 1) : NULL;
}

bool survey_signer_has_key(const struct survey *s, const struct survey_node *n)
{
    const struct role_keys *role = &shelf_root(s->remote->shelf)->root.role[ROLE_STATUS];
    for (size_t i = 0; i < role->count; i++)
        if (host_of(s, role->keys[i].name) == n)
            return true;
    return false;
}

static bool is_listed(const struct signers *l, const char *key_name)
{
    for (size_t i = 0; i < l->count; i++)
        if (bytes_is(l->at[i]->name, key_name))
            return true;
    return false;
}

/* A node that lags behind may not know the signer's key yet. */
static bool lacks_signer(const struct survey_node *n, struct bytes key_name)
{
    if (n->state != SURVEY_SERVING || n->documents != SURVEY_CURRENT || n->status->status.uptime_ms < CONNECT_MS)
        return false;

    for (size_t i = 0; i < n->view->view.signers.count; i++)
        if (bytes_equal(n->view->view.signers.at[i].name, key_name))
            return false;
    return true;
}

/* It cannot reach a majority, even if it reaches all nodes that are down now. */
static bool is_cut_off(const struct survey *s, struct bytes key_name)
{
    size_t count = 0;
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        count += !lacks_signer(n, key_name);
    return count < s->remote->majority;
}

static void find_missing_links(struct survey *s, struct bytes key_name)
{
    struct description missing = {""};
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        if (lacks_signer(n, key_name))
            description_add(&missing, ", ", "%s (%s)", n->entry->name, n->entry->addresses[0]);

    if (missing.text[0] != '\0')
        findings_add(s, FINDING_SIGNER_LINK_MISSING, NULL,
                     "the signer %.*s has no connection to %s%s; check that the firewalls, routes and name servers of "
                     "its host let it reach that port",
                     PRINTF_BYTES(key_name), missing.text, is_cut_off(s, key_name) ? ", so it cannot sign" : "");
}

struct description survey_signer_join_command(const struct roster_node *n, const char *address, bool signs)
{
    return printed_text("enfilade node join INVITATION --address %s --region %s --operator %s%s%s", address, n->region,
                        n->operator_, (n->roles & NODE_HSM) != 0 ? "" : " --role config", signs ? " --status-key" : "");
}

/* A host that is down, and the absence of all signers, have findings of their own. The nodes cannot tell whether a
 * host still has its key. */
static void find_dead_standbys(struct survey *s, const struct signers *l)
{
    if (!is_listed(l, s->signer))
        return;

    const struct role_keys *role = &shelf_root(s->remote->shelf)->root.role[ROLE_STATUS];
    for (size_t i = 0; i < role->count; i++) {
        const struct survey_node *host = host_of(s, role->keys[i].name);
        if (host == NULL || host->state >= SURVEY_UNREACHABLE || is_listed(l, role->keys[i].name))
            continue;

        const char *name = host->entry->name;
        findings_add(s, FINDING_SIGNER_STANDBY_ABSENT, host,
                     "no signer runs on %s, although the root lists its status key, so it cannot take over from the "
                     "active one; see `systemctl status enfilade-signer` there, or run `enfilade node start`. If "
                     "that host lacks the key, as after a restore, run `%s` there, with any further options of its "
                     "first join. The administrators then run `enfilade add --replace %s=%s --signers %s`",
                     name, survey_signer_join_command(host->entry, host->entry->addresses[0], true).text, name, name,
                     name);
    }
}

void survey_signer_find(struct survey *s)
{
    const struct signers l = list_signers(s);
    for (size_t i = 0; i < l.count; i++) {
        if (l.at[i]->fault.len > 0)
            findings_add(s, FINDING_SIGNER_FAULT, NULL, "the signer %.*s reports a fault: %.*s",
                         PRINTF_BYTES(l.at[i]->name), PRINTF_BYTES(l.at[i]->fault));
        find_missing_links(s, l.at[i]->name);
    }
    find_dead_standbys(s, &l);
}

static bool is_status_valid(const struct survey *s)
{
    return s->status != NULL && s->status->expires_ms > s->now_ms && shelf_status(s->remote->shelf) != NULL;
}

static void find_hardware_keys(struct survey *s)
{
    const struct document *root = shelf_root(s->remote->shelf);
    const struct role_keys *role = &root->root.role[ROLE_STATUS];
    for (const struct note_key *key = role->keys; key < role->keys + role->count; key++) {
        const char *name = change_key_name(root->network, key);
        if (change_hardware_is_status_key(&root->root, key->public))
            findings_add(s, FINDING_SIGNER_KEYS_UNUSABLE, NULL,
                         "the status key of %s is %s, which cannot sign the status, so it is no standby. The "
                         "administrators run `enfilade remove signer/%s`",
                         name, change_hardware_words(root_hardware_kind(&root->root, key->public)), name);
    }
}

void survey_signer_find_absence(struct survey *s)
{
    static const char remedy[] = "on a host with a status key, run `enfilade node start`, and see `systemctl status "
                                 "enfilade-signer`. If a person has that key, they leave `enfilade signer` running, "
                                 "with --key if it is not their own. If every status key is lost, follow "
                                 "emergencies/status-key.md in the manual";
    struct err why = {0};
    if (change_hardware_check_signers(&shelf_root(s->remote->shelf)->root, CHANGE_SIGNER_ADVICE, &why) != 0) {
        findings_add_with(s,
                          (struct finding){.name = FINDING_SIGNER_KEYS_UNUSABLE,
                                           .state = is_status_valid(s) ? SURVEY_WARNING : SURVEY_OUTAGE},
                          "%s", why.text);
        return;
    }

    find_hardware_keys(s);
    if (s->signer[0] != '\0')
        return;

    if (is_status_valid(s)) {
        findings_add(s, FINDING_SIGNER_ABSENT, NULL,
                     "no status signer is active, so changes wait, and all secrets stop opening when the "
                     "status expires at %s; %s",
                     time_text(s->status->expires_ms).text, remedy);
    } else if (s->status != NULL) {
        findings_add_with(s, (struct finding){.name = FINDING_SIGNER_ABSENT, .state = SURVEY_OUTAGE},
                          "no status signer is active, so %s; %s",
                          shelf_status(s->remote->shelf) != NULL ? "the status has expired"
                                                                 : "the new status keys have signed no status",
                          remedy);
    } else {
        findings_add(s, FINDING_SIGNER_ABSENT, NULL, "no status signer is active, so changes wait; %s", remedy);
    }
}

void survey_signer_write_verdict(const struct survey *s, struct buf *out)
{
    if (s->signer[0] != '\0' || s->sync_error.code != 0 || !is_status_valid(s))
        return;

    buf_printf(out, " Without a signer, all secrets stop opening at %s.", time_text(s->status->expires_ms).text);
}

/* A node that has just started lists no signers yet, so the keys decide then. */
static bool is_only_signer(const struct survey *s, const struct signers *l)
{
    for (size_t i = 0; i < l->count; i++)
        if (!bytes_is(l->at[i]->name, s->signer) && !is_cut_off(s, l->at[i]->name))
            return false;
    return l->count > 0 || shelf_root(s->remote->shelf)->root.role[ROLE_STATUS].count == 1;
}

/* Nodes know a signer's release only from its connection, so they never report one after their own. */
static void write_release(uint64_t release, struct buf *out)
{
    buf_printf(out, " (release 0.%" PRIu64 ")", release);
}

void survey_signer_write(const struct survey *s, struct buf *out)
{
    const struct signers l = list_signers(s);
    for (size_t i = 0; i < l.count; i++)
        if (bytes_is(l.at[i]->name, s->signer))
            write_release(l.at[i]->level, out);

    const char *state = s->signer[0] != '\0' ? "standby" : "connected";
    for (size_t i = 0; i < l.count; i++)
        if (!bytes_is(l.at[i]->name, s->signer)) {
            buf_printf(out, "; %s: %.*s", is_cut_off(s, l.at[i]->name) ? "cut off" : state,
                       PRINTF_BYTES(l.at[i]->name));
            write_release(l.at[i]->level, out);
        }

    if (s->signer[0] == '\0' || !is_only_signer(s, &l))
        return;

    buf_str(out, "; no standby");
    if (s->hsm_count > 1) /* otherwise the network tolerates no failure anyway */
        buf_str(out, ", so all secrets stop opening within days if this signer stops. Add one (manual: "
                     "guides/planning.md, The signer)");
}

void survey_signer_write_json(const struct survey *s, struct json *j)
{
    const struct signers l = list_signers(s);
    json_open(j, "signers", '[');
    for (size_t i = 0; i < l.count; i++) {
        char release[24];
        (void)snprintf(release, sizeof(release), "0.%" PRIu64, l.at[i]->level);
        json_open(j, NULL, '{');
        json_bytes(j, "name", l.at[i]->name);
        json_text(j, "release", release);
        json_flag(j, "is_active", bytes_is(l.at[i]->name, s->signer));
        json_bytes(j, "fault", l.at[i]->fault);
        json_close(j, '}');
    }
    json_close(j, ']');
}

/* ---- without the active signer's host */

/* A standby that is restarting is not listed, so this goes by the keys. */
static bool may_have_standby(const struct survey *s)
{
    const struct role_keys *role = &shelf_root(s->remote->shelf)->root.role[ROLE_STATUS];
    for (size_t i = 0; i < role->count; i++) {
        const struct survey_node *host = host_of(s, role->keys[i].name);
        if (host == NULL || host->state < SURVEY_UNREACHABLE)
            return true;
    }
    return false;
}

bool survey_signer_describe_loss(const struct survey *s, char ret_text[SURVEY_TEXT_MAX])
{
    const struct survey_node *host = host_of(s, s->signer);
    if (host == NULL || host->state != SURVEY_EXCLUDED || s->status == NULL)
        return false;

    (void)snprintf(ret_text, SURVEY_TEXT_MAX,
                   "%s runs the %s, changes wait, and all secrets stop opening when the status expires at %s",
                   host->entry->name,
                   may_have_standby(s) ? "active status signer; check that a standby runs. Without one"
                                       : "only status signer; add a standby, or bring it back in time. Without it",
                   time_text(s->status->expires_ms).text);
    return true;
}
