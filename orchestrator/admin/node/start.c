/* start: `node start` starts a node once the roster lists its current entry. */
#include "orchestrator/admin/node/host_config.h"
#include "orchestrator/admin/node/host_units.h"
#include "orchestrator/admin/node/verbs.h"
#include <unistd.h>

#define POLL_MS 1000u

static int check_listed(const struct host *h, struct err *err)
{
    const struct roster_node *listed = roster_entry_current(h->loaded.shelf, h->name);
    const struct err *skipped = &h->loaded.skipped;
    char fields[ROSTER_ENTRY_CHANGES_MAX] = " entry";
    if (listed != NULL && !roster_entry_differs(listed, &h->me.node, fields))
        return 0;
    return err_set(err, ERR_UNAVAILABLE,
                   "the roster lacks the new%s of %s: have %s/" HOST_PENDING
                   " admitted (`enfilade node admit`), and import the result with --documents%s%s",
                   fields, h->name, h->etc.text, skipped->code != 0 ? ". Skipped: " : "", skipped->text);
}

/* A directory that is being copied may be unreadable for a moment, so only the last attempt's error counts. */
static int await_roster(struct host *h, struct err *err)
{
    int rc = check_listed(h, err);
    for (uint64_t ms = 0; rc != 0 && ms < h->command->wait_ms; ms += POLL_MS) {
        (void)sleep(POLL_MS / 1000);
        rc = host_import_documents(h, err);
        if (rc == 0)
            rc = check_listed(h, err);
    }
    return rc;
}

/* The roster may have passed the name on to another copy of this node. */
static int check_identity(const struct host *h, struct err *err)
{
    struct buf der;
    int rc = identity_cert_load(h->identity.text, &der, err);
    if (rc == 0 && !bytes_equal(buf_view(&der), BYTES(h->me.identity, h->me.node.identity.len)))
        rc = err_set(err, ERR_USAGE,
                     "the roster has another identity for %s. If it was restored elsewhere, this copy must stay off; "
                     "if a rotation was interrupted, run it again",
                     h->name);
    buf_done(&der);
    return rc;
}

static int start(struct host *h, struct err *err)
{
    const char *etc = h->etc.text;
    struct node_command_result result = {.node = h->name, .state = "ready"};
    TRY(await_roster(h, err));
    TRY(roster_entry_check_name(h->loaded.shelf, &h->me.node, err));
    TRY(check_identity(h, err));
    if (h->loaded.skipped.code != 0)
        node_command_progress(h->command, "skipped: %s", h->loaded.skipped.text);
    if (host_units_exist(h))
        TRY(host_units_start(h, host_has(h, HOST_PENDING), err));
    (void)remove(path_in(etc, HOST_PENDING).text);
    if (!host_units_exist(h))
        return node_command_finish(h->command, result, err, "in %s, run %s`enfilade-node run --config node.yaml`", etc,
                                   h->is_hsm ? "`enfilade-tokend run --config tokend.yaml` and " : "");
    result.state = "serving";
    return node_command_finish(h->command, result, err, "see `enfilade network status --config %s/operator.yaml`", etc);
}

int start_or_write_entry(struct host *h, struct err *err)
{
    const struct node_command *o = h->command;
    char usual[sizeof(h->name) + 8], fingerprint[2 * HASH_LEN + 1];
    if (check_listed(h, NULL) == 0)
        return start(h, err);
    (void)snprintf(usual, sizeof(usual), "%s.entry", h->name);
    const char *file = o->out != NULL ? o->out : usual;
    TRY(roster_entry_write(&h->me, h->network, file, fingerprint, err));
    TRY(node_command_finish(o, (struct node_command_result){h->name, "pending", file, fingerprint}, err,
                            "where the roster is signed, run `enfilade node admit %s`; then %s", file,
                            o->wait_ms > 0 ? "copy the documents here: this command waits for them"
                                           : "run `enfilade node start --documents DIR` here"));
    return o->wait_ms > 0 ? start(h, err) : 0;
}

int start_run(struct host *h, struct err *err)
{
    TRY(host_config_read(h, "node.yaml", err));
    TRY(host_import_documents(h, err));
    TRY(host_read_entry(h, err));
    return start(h, err);
}
