/* found: `network found` starts a network that has one configuration server, and one temporary key in every role. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/documents/write.h"
#include "common/walk/derive.h"
#include "orchestrator/admin/base/network_precheck.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/commands/host/host_units.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_keys.h"
#include "orchestrator/admin/join/host_names.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/client/join/join_defaults.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

#define DEFAULT_TAG_PROFILE 2 /* the only one without CKD_NULL, which HSMs in FIPS mode refuse */

struct founding {
    struct host *host;
    uint64_t now_ms, tag_profile;
    struct ed25519_key *key, *status_key;
    struct note_key keys[2]; /* the founding key and the status key */
    /* The founding key has another name in the root role. Otherwise that role would have signed the first inventory,
     * and the server would keep it as a baseline (shelf_baseline) that it cannot verify once it pins the next root. */
    struct note_key root_key;
    struct status_entry named[3];
    size_t named_count;
};

/* ---- the first documents */

static int sign_and_save(const struct founding *f, enum document_type type, struct bytes text, struct err *err)
{
    bool is_status = type == DOCUMENT_STATUS;
    const struct note_key *signer = type == DOCUMENT_ROOT ? &f->root_key : &f->keys[is_status];
    CLEANUP(buf_done) struct buf note = {.max = NOTE_MAX};
    TRY(note_sign(text, signer->name, is_status ? f->status_key : f->key, &note, err));

    char name[32];
    (void)snprintf(name, sizeof(name), "%s.note", document_type_name(type));
    return file_write(path_in(f->host->documents.text, name).text, buf_view(&note), 0644, err);
}

static int issue(struct founding *f, struct document *d, struct err *err)
{
    memcpy(d->network, f->host->network, sizeof(d->network));
    d->version = 1;
    d->issued_ms = f->now_ms;
    d->expires_ms = d->type == DOCUMENT_STATUS ? f->now_ms + STATUS_SPAN_MS : LIFETIME_ENDLESS;
    TRY(network_precheck(d, f->now_ms, err));

    CLEANUP(buf_done) struct buf text = {0};
    TRY(document_write(d, &text, err));
    if (d->type != DOCUMENT_STATUS) {
        struct status_entry *e = &f->named[f->named_count++];
        *e = (struct status_entry){.type = d->type, .version = d->version};
        sha256(buf_view(&text), e->hash);
    }
    return sign_and_save(f, d->type, buf_view(&text), err);
}

static int issue_all(struct founding *f, struct err *err)
{
    struct host *h = f->host;
    struct document root = {.type = DOCUMENT_ROOT, .root = {.tag_profile = f->tag_profile, .is_founding = true}};
    struct document roster = {.type = DOCUMENT_ROSTER, .roster = {.nodes = &h->me.node, .count = 1}};
    struct document inventory = {.type = DOCUMENT_INVENTORY};
    struct document status = {.type = DOCUMENT_STATUS,
                              .status = {.written_level = STATUS_LEVEL, .documents = f->named}};
    for (int role = 0; role < ROLE_COUNT; role++)
        root.root.role[role] =
            (struct role_keys){.threshold = 1, .keys = f->keys, .count = role == ROLE_STATUS ? 2 : 1};
    root.root.role[ROLE_ROOT].keys = &f->root_key;

    TRY(user_make_directory(USER_SELF, h->documents.text, 0755, err));
    TRY(issue(f, &root, err));
    memcpy(h->root_hash, f->named[0].hash, HASH_LEN);
    TRY(issue(f, &roster, err));
    TRY(issue(f, &inventory, err));

    status.status.document_count = f->named_count;
    return issue(f, &status, err);
}

static int make_keys(struct founding *f, struct err *err)
{
    const struct host *h = f->host;
    TRY(host_keys_signing_key(h, HOST_FOUNDING_KEY, &f->key, err));
    (void)snprintf(f->keys[0].name, sizeof(f->keys[0].name), "%s/founding/key", h->network);
    ed25519_key_public(f->key, f->keys[0].public);

    f->root_key = f->keys[0];
    (void)snprintf(f->root_key.name, sizeof(f->root_key.name), "%s/founding/root", h->network);

    TRY(host_keys_status_key(h, &f->keys[1], err));
    TRY(host_keys_signing_key(h, HOST_STATUS_KEY, &f->status_key, err));

    const struct path link = path_in(h->etc.text, HOST_OPERATOR_KEY);
    if (symlink(HOST_FOUNDING_KEY, link.text) != 0 && errno != EEXIST)
        return file_fault(link.text, errno, "created", err);
    return 0;
}

/* ---- the host */

/* Nothing has been published before node.yaml exists, so an interrupted run starts over with the same keys. */
static int check_empty(const struct host *h, struct err *err)
{
    bool has_documents = host_has(h, h->documents.text) && !path_is_empty_directory(h->documents.text);
    bool is_used =
        has_documents || host_has(h, "operator.yaml") || host_has(h, "tokend.yaml") || host_has(h, HOST_RESTORED);
    if (path_exists(h->state.text, "store") || (is_used && !host_has(h, HOST_FOUNDING_KEY)))
        return err_set(
            err, ERR_USAGE,
            "%s or %s has files of another node: a network is founded on an empty host. " HOST_CONFIG_START_OVER
            ", and move away the files that it keeps",
            h->etc.text, h->state.text);
    return 0;
}

static int make_host(struct founding *f, struct err *err)
{
    struct host *h = f->host;
    const struct node_command *o = h->command;
    if (o->tag_profile != NULL)
        TRY(cli_value(
            text_u64(o->tag_profile, "--tag-profile", DERIVE_PROFILE_MIN, DERIVE_TAG_PROFILE_MAX, &f->tag_profile, err),
            err));

    WORDS_COPY(h->network, o->word);
    WORDS_COPY(h->name, o->name);
    TRY(check_empty(h, err));
    TRY(host_new_entry(h, err));
    TRY(host_config_try_listen(o, err));
    (void)host_names_check(&h->me.node, NULL, "run `enfilade node reset`, and found the network again");

    TRY(make_keys(f, err));
    TRY(host_keys_make(h, err));
    TRY(issue_all(f, err));
    TRY(host_read_documents(h, err));

    h->is_connected = true;
    (void)unlink(path_in(h->etc.text, "operator.yaml").text); /* of an interrupted run, with another root */
    file_remove_tree(host_config_cache(h).text);
    return host_config_write(h, NULL, err);
}

/* The same command may be run again, for example to see the invitation. */
static int read_host(struct host *h, struct err *err)
{
    const struct node_command *o = h->command;
    TRY(host_config_read(h, "node.yaml", err));
    bool is_same = h->is_connected && host_has(h, HOST_OPERATOR_KEY) && str_equal(h->network, o->word) &&
                   str_equal(h->name, o->name);

    if (is_same) {
        TRY(host_network_import(h, err));
        TRY(host_read_entry(h, err));
        TRY(roster_entry_apply_options(&h->me, o, err));
        is_same = roster_entry_is_listed(roster_entry_current(h->loaded.shelf, h->name), &h->me.node);
    }

    if (!is_same)
        return err_set(
            err, ERR_USAGE,
            "%s already has node %s of network %s, with other settings: a host has one node. " HOST_CONFIG_START_OVER,
            h->etc.text, h->name, h->network);
    return 0;
}

static int start_and_invite(struct host *h, struct err *err)
{
    TRY(host_units_start(h, false, err));
    if (h->loaded.pinned_root->root.is_founding)
        TRY(host_units_start_waiting(h, err));

    struct invitation invitation;
    char text[INVITATION_TEXT_MAX];
    TRY(invitation_from_shelf(h->loaded.shelf, &invitation, err));
    const struct node_command_result result = {.node = h->name,
                                               .state = "serving",
                                               .invitation = invitation_print(&invitation, text),
                                               .change = host_command_change(h)};
    return host_network_print_lines(h, result,
                                    "give the invitation to the other nodes, the people and the workloads. Send the "
                                    "lines below to those who sign, and run the first `enfilade add` here",
                                    err);
}

static int found_run(struct host *h, struct err *err)
{
    const struct node_command *o = h->command;
    struct founding f = {.host = h, .now_ms = cli_now_s_ms(), .tag_profile = DEFAULT_TAG_PROFILE};
    if (o->address == NULL || o->region == NULL || o->operator_ == NULL)
        return err_set(err, ERR_USAGE, "network found needs --address, --region and --operator");
    TRY(cli_value(text_name(o->word, "the network's name", err), err));
    TRY(cli_value(text_name(o->name, "--name", err), err));
    TRY(host_config_check_here(h, err));

    int rc;
    if (host_has(h, "node.yaml"))
        rc = read_host(h, err);
    else
        rc = make_host(&f, err);
    ed25519_key_free(f.key);
    ed25519_key_free(f.status_key);
    TRY(rc);

    return start_and_invite(h, err);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    static name_text host_name;
    struct node_command *o = arguments;
    if (o->name == NULL) {
        TRY(join_defaults_name("--name", host_name, err));
        o->name = host_name;
    }
    return host_command_run(o, operands, err);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct node_command, name, "name", "NAME",
                "The name of this server. The default is the host name up to its first dot."),
    HOST_ADDRESS_ROWS,
    HOST_LABEL_ROWS,
    OPTION_TEXT(struct node_command, tag_profile, "tag-profile", "N",
                "The tag profile that all HSMs of the network must support. The default is 2."),
    HOST_ROWS,
};

const struct command command_network_found = {
    .operands = "NETWORK",
    .operands_min = 1,
    .operands_max = 1,
    HOST_COMMAND(options),
    .description =
        "The command signs the first documents with a temporary founding key, starts the server and the signer, and "
        "prints the invitation for nodes, key holders and workloads. The first change passes the roles to their "
        "holders, and the founding key is then deleted. It needs --address, --region and --operator.",
    .example = "enfilade network found acme --address 10.0.0.10 --region east --operator alice",
    HOST_DEFAULTS(.on_host = found_run, .access = HOST_CREATE),
    .run = run,
};
