/* key: `node key` runs `enfilade-tokend key` as tokend's user, for a key that workloads use by name. */
#include "common/base/cleanup.h"
#include "common/base/io.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "common/crypto/key_type.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/commands/host/backup_marks.h"
#include "orchestrator/admin/commands/host/host_command.h"
#include "orchestrator/admin/commands/host/host_network.h"
#include "orchestrator/admin/commands/host/key_policy.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_keys.h"
#include "orchestrator/admin/host/host_tokens.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/cli/shell_word.h"
#include <string.h>
#include <unistd.h>

#define PEM_MAX 2048
#define OUTPUT_MAX 8192

struct key_command {
    struct node_command host; /* first, because the host points to it */
    const char *policy, *use, *type, *weakest, *import;
    bool change, unprotect, remove;
};

/* Keeps the base64 between the first and the last line of the PEM text that tokend prints, and the mark after it. */
static int read_public_key(void *arg, int fd, struct err *err)
{
    char pem[PEM_MAX] = "", *next = NULL;
    size_t len = 0;
    if (io_read_full(fd, (uint8_t *)pem, sizeof(pem) - 1, &len) != 0)
        return err_set(err, ERR_IO, "the public key cannot be read; run the same command again");

    for (const char *line = strtok_r(pem, "\n", &next); line != NULL; line = strtok_r(NULL, "\n", &next))
        if (line[0] != '-')
            buf_printf(arg, "%s%s", str_equal(line, "imported") ? ":" : "", line);
    return 0;
}

static int run_tokend(const struct host *h, const struct key_command *o, const struct note_key *owner,
                      struct buf *ret_public, struct err *err)
{
    const struct path config = path_in(h->etc.text, "tokend.yaml");
    char program[CLI_PROGRAM_MAX];
    uint8_t id[ENVELOPE_ID_LEN];
    secret_name_id(h->network, owner->public, o->host.word, id);
    const struct value_text id_hex = hex_text(BYTES_OF(id));

    CLEANUP(buf_done) struct buf owner_text = {.max = OUTPUT_MAX};
    note_key_text(owner, &owner_text);

    /* Only tokend's process reads the private key. It gets the file open, because its user may have no access. */
    struct user_command c = {.words = {cli_program("enfilade-tokend", program), "key"}, .in = o->import};
    user_command_add_flag(&c, "--import", o->import != NULL);
    user_command_add_option(&c, "--config", config.text);
    user_command_add_option(&c, "--owner", buf_cstr(&owner_text));
    user_command_add_option(&c, "--id", id_hex.text);
    user_command_add_option(&c, "--policy", o->policy);
    user_command_add_option(&c, "--use", o->use);
    user_command_add_option(&c, "--type", o->type);
    user_command_add_option(&c, "--weakest", o->weakest);
    user_command_add_flag(&c, "--change", o->change);
    user_command_add_flag(&c, "--unprotect", o->unprotect);
    user_command_add_flag(&c, "--remove", o->remove);
    return user_run_reading(&h->token_user, &c, read_public_key, ret_public, err);
}

/* secret/token_key.h describes the reference. */
static int print_result(const struct host *h, const struct key_command *o, const char *reference)
{
    struct buf out = {.max = OUTPUT_MAX};

    if (o->host.json) {
        struct json j = json_begin(&out);
        json_text(&j, "name", o->host.word);
        json_text(&j, "node", h->name);
        if (!o->remove)
            json_text(&j, "reference", reference);
        json_end(&j);
    } else if (!o->remove) {
        node_command_progress(&o->host,
                              "make a new backup of %s, and give the following line to the owner, who runs `enfilade "
                              "secret put %s --token-key LINE`",
                              h->name, o->host.word);
        buf_printf(&out, "%s\n", reference);
    }
    return cli_print(&out);
}

/* A former owner's key has another id. It is not destroyed too, because the user may mean only the present one. */
static void warn_of_former_owners(const struct host *h, const struct key_command *o, const struct note_key *later)
{
    for (size_t i = shelf_roots_count(h->loaded.shelf); i-- > 0;) {
        const struct root *root = &shelf_roots_at(h->loaded.shelf, i)->root;
        const struct root_owner *owner = secret_name_owner(root->owners, root->owner_count, o->host.word);
        if (owner == NULL || bytes_equal(BYTES_OF(owner->key.public), BYTES_OF(later->public)))
            continue;
        later = &owner->key;

        uint8_t id[ENVELOPE_ID_LEN];
        secret_name_id(h->network, later->public, o->host.word, id);
        json_auto_t *whole = policy_body_key(later);
        (void)fprintf(stderr,
                      "enfilade: warning: if the former owner %s had a key of this name here, it still exists. To "
                      "destroy it, run this as tokend's user: enfilade-tokend key --remove --config %s/tokend.yaml "
                      "--policy %s --use %s --owner %s --id %s\n",
                      later->name, shell_word(h->etc.text).text, o->policy, o->use,
                      shell_word(whole != NULL ? json_string_value(whole) : "KEY").text, hex_text(BYTES_OF(id)).text);
    }
}

/* If the token does not list its keys, it counts as having a new one. */
static bool has_new_key(const struct host *h, struct bytes earlier_places)
{
    CLEANUP(buf_done) struct buf places = {0};
    return host_tokens_list(h, &places, NULL) != 0 || places.len > earlier_places.len;
}

/* Status warns of a new key until the next backup. */
static int run_tokend_and_note_key(const struct host *h, const struct key_command *o, const struct note_key *owner,
                                   struct buf *ret_public, struct err *err)
{
    CLEANUP(buf_done) struct buf places = {0};
    (void)!host_tokens_list(h, &places, NULL);
    TRY(run_tokend(h, o, owner, ret_public, err));

    if (!o->remove && has_new_key(h, buf_view(&places)))
        backup_marks_clear_keys(h);
    return 0;
}

static int key_run(struct host *h, struct err *err)
{
    const struct key_command *o = (const struct key_command *)h->command;
    TRY(host_config_read(h, "node.yaml", err));
    if (!h->is_hsm)
        return err_set(err, ERR_USAGE, "%s is a configuration server, and has no token", h->name);

    TRY(host_network_read(h, err));

    const struct root *root = &shelf_root(h->loaded.shelf)->root;
    const struct root_owner *owner = secret_name_owner(root->owners, root->owner_count, o->host.word);
    if (owner == NULL)
        return err_set(err, ERR_USAGE, "the name '%s' has no owner: begin it with the prefix of one", o->host.word);

    if (!o->remove && !o->unprotect)
        TRY(key_policy_check(h, &(struct key_policy){o->policy, o->weakest, owner}, err));

    TRY(host_keys_prepare(h, err));
    CLEANUP(buf_done) struct buf reference = {.max = OUTPUT_MAX};
    buf_printf(&reference, "%s:%s:%s:%s:", o->host.word, o->policy, o->use, h->name);
    TRY(run_tokend_and_note_key(h, o, &owner->key, &reference, err));
    if (o->remove)
        warn_of_former_owners(h, o, &owner->key);
    if (buf_cstr(&reference) == NULL)
        return err_nomem(err);
    return print_result(h, o, buf_cstr(&reference));
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct key_command *o = arguments;
    if (!secret_name_is_valid(operands.at[0]))
        return err_set(err, ERR_USAGE, "the name is not valid: %s", secret_name_fault(operands.at[0]).text);
    if (o->policy == NULL)
        return err_set(err, ERR_USAGE, "node key: name the policy that will protect the key with --policy");

    if (!name_ok(bytes_str(o->policy)))
        return err_set(err, ERR_USAGE, "--policy: must be the policy's name, not its file");

    if (o->import != NULL && str_equal(o->import, "-"))
        o->import = "/dev/stdin";
    if (o->import != NULL && strstr(o->import, "PRIVATE KEY") != NULL)
        return err_set(err, ERR_USAGE, "--import: give the name of a file, and not the key itself");
    if (o->import != NULL && access(o->import, R_OK) != 0)
        return err_errno(err, ERR_USAGE, o->import);

    if (o->use == NULL)
        o->use = "sign";
    return host_command_run(&o->host, operands, err);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct key_command, policy, "policy", "NAME",
                "The policy that will protect the key. It cannot be changed later."),
    OPTION_TEXT(struct key_command, use, "use", "USE", "What the key is for: sign (the default) or decrypt."),
    OPTION_TEXT(struct key_command, type, "type", "TYPE",
                "One of " KEY_TYPE_NAMES ". The default is p256, which is the only type that can decrypt."),
    OPTION_TEXT(struct key_command, import, "import", "FILE|-",
                "Import this unencrypted private key in PEM, in place of generating one. Keep the file until you have "
                "verified a signature."),
    OPTION_TEXT(struct key_command, weakest, "weakest", "TEMPLATE",
                "Use the key only under this template of the policy and those that follow it, whatever the owner "
                "stores. An existing key gains this protection and remains the same key."),
    OPTION_FLAG(struct key_command, change, "change", "With --weakest: replace the template, even with a weaker one."),
    OPTION_FLAG(struct key_command, unprotect, "unprotect", "Remove the protection that --weakest added."),
    OPTION_FLAG(struct key_command, remove, "remove",
                "Destroy the key permanently. Stop the node first. Backups still contain the key."),
    OPTION_TEXT(struct key_command, host.dir, "dir", "DIR",
                "Use a plain directory in place of /etc/enfilade, its users and its systemd units."),
    OPTION_JSON(struct key_command, host.json),
};

const struct command command_node_key = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct key_command, options),
    .locks_memory = true,
    .notes = HOST_NOTES,
    .description =
        "The command generates the key unless it exists, tests it, and prints one line, NAME:POLICY:USE:NODE:PUBLIC. "
        "The owner of NAME stores that line with `enfilade secret put NAME --token-key LINE`. The node keeps serving "
        "meanwhile. No other name, owner or policy can reach the key. An HSM that performs ECDH only together with a "
        "KDF cannot hold a decryption key.\n\n"
        "A key cannot move to another policy, so the command refuses one that the network lacks, or that could not use "
        "the key at this node.\n\n"
        "A key is at several nodes if you import it at each, or if their HSMs replicate it with its label and id. The "
        "owner then gives the lines of all those nodes as one LINE, separated by spaces.\n\n"
        "If the policy lacks the template that --weakest names, every use is refused. "
        "Give the option at every node that has the key, and make a new backup, because an "
        "older one would restore the key without protection. `enfilade network status` on this host lists the "
        "unprotected keys whose policy has templates.",
    .example = "enfilade node key shop/release --policy release --type p384",
    .defaults = &(const struct key_command){.host = {.on_host = key_run, .access = HOST_WAIT}},
    .run = run,
};
