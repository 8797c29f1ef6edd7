/* first_change: writes each founding document again from the few values that a founder chooses, and compares the texts.
 *
 * The planner keeps whatever a file does not mention, such as lifetimes, former nodes and revocations. */
#include "orchestrator/admin/commands/plan/edit/first_change.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/documents/lifetime.h"
#include "common/documents/write.h"
#include "orchestrator/admin/commands/plan/edit/network_edit.h"
#include "orchestrator/client/join/join_request.h"
#include <stdio.h>
#include <string.h>

#define DOCUMENT_COUNT 3u /* that the first status names */

static int refuse(const char *what, struct err *err)
{
    return err_set(err, ERR_INTEGRITY,
                   "nothing was signed, because the founder's %s is not what `enfilade network found` writes for the "
                   "lines that you gave. Check the founder's lines. If they are right, have the founder start over "
                   "with `enfilade node reset`",
                   what);
}

static int compare(const struct document *found, struct document expected, struct err *err)
{
    const bool is_status = found->type == DOCUMENT_STATUS;
    memcpy(expected.network, found->network, sizeof(expected.network));
    expected.type = found->type;
    expected.version = is_status ? found->version : 1;
    expected.issued_ms = found->issued_ms;
    expected.expires_ms = is_status ? found->expires_ms : LIFETIME_ENDLESS;

    CLEANUP(buf_done) struct buf text = {0};
    if (document_write(&expected, &text, err) != 0 || !bytes_equal(buf_view(&text), found->text))
        return refuse(document_type_name(found->type), err);
    return 0;
}

static int check_root(const struct document *root, const char *server, const char *status_key, struct err *err)
{
    struct note_key keys[2] = {root->root.role[ROLE_ROOT].keys[0]};
    TRY(note_key_parse(status_key, &keys[1], err));
    (void)snprintf(keys[0].name, sizeof(keys[0].name), "%s/founding/key", root->network);
    (void)snprintf(keys[1].name, sizeof(keys[1].name), "%s/%s", root->network, server);

    struct root expected = {.tag_profile = root->root.tag_profile, .is_founding = true};
    for (enum role role = 0; role < ROLE_COUNT; role++)
        expected.role[role] = (struct role_keys){.threshold = 1, .keys = keys, .count = role == ROLE_STATUS ? 2 : 1};
    expected.role[ROLE_ROOT].keys = root->root.role[ROLE_ROOT].keys;
    return compare(root, (struct document){.root = expected}, err);
}

static int check_server(const struct document *roster, const char *fingerprint, struct err *err)
{
    char own[JOIN_FINGERPRINT_LEN + 1];
    TRY(join_request_node_fingerprint(roster->roster.nodes, roster->network, own, err));
    return str_equal(own, fingerprint) ? 0 : refuse("node", err);
}

int first_change_check_base(const struct shelf *s, json_t *file, struct err *err)
{
    const struct document *roster = shelf_roster(s), *status = shelf_last_status(s);
    if (mutant("FOUNDING_DOCUMENTS"))
        return 0;

    if (status->status.document_count != DOCUMENT_COUNT)
        return refuse("status", err);
    const struct status plain = {
        .written_level = STATUS_LEVEL, .documents = status->status.documents, .document_count = DOCUMENT_COUNT};
    TRY(compare(status, (struct document){.status = plain}, err));
    TRY(compare(shelf_inventory(s), (struct document){.inventory.count = 0}, err));
    TRY(compare(roster, (struct document){.roster = {.nodes = roster->roster.nodes, .count = 1}}, err));

    const char *server = roster->roster.nodes[0].name;
    const json_t *fingerprint = json_object_get(network_edit_find(file, "nodes", server), "fingerprint");
    const json_t *key = json_object_get(network_edit_find(file, "holders", server), "key");
    if (fingerprint == NULL || key == NULL)
        return err_set(err, ERR_USAGE, "the network was founded on %s, so name that under --nodes and --signers",
                       server);
    TRY(check_server(roster, json_string_value(fingerprint), err));
    return check_root(shelf_root(s), server, json_string_value(key), err);
}
