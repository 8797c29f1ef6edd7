/* network_init: `enfilade network init`, which creates the keys of a test network and then its documents. */
#include "orchestrator/admin/commands/files/network_init.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/normalize.h"
#include "common/documents/lifetime.h"
#include "common/documents/secret_name.h"
#include "common/documents/write.h"
#include "common/net/identity.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/network_precheck.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/base/template.h"
#include "orchestrator/admin/commands/files/fault_tolerance.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/join/enroll.h"
#include "orchestrator/cli/warnings.h"
#include "orchestrator/client/join/identity_files.h"
#include "orchestrator/client/path.h"
#include <stdlib.h>
#include <string.h>

#define ROOT_MS (365 * DAY_MS)
#define ROSTER_MS (30 * DAY_MS)
#define POLICY_MS (90 * DAY_MS)
#define CA_MS (10 * 365 * DAY_MS)
#define POLICY_FILE_MAX (256u * 1024u)

/* Followed by its owners. */
static const char default_head[] = "enfilade: policy/v1\n"
                                   "network: @network@\n"
                                   "name: default\n"
                                   "version: 1\n"
                                   "issued: @issued@\n"
                                   "expires: @expires@\n"
                                   "operations: [unlock]\n"
                                   "owners: [";
static const char default_tail[] = "]\n"
                                   "chain_lifetime_s: 86400\n"
                                   "stages:\n"
                                   "  - name: gate\n"
                                   "    need: 1\n"
                                   "    audit: confirmed\n"
                                   "    factors: {all: [{device: enrolled}, "
                                   "{network: {cidrs: [\"127.0.0.0/8\", \"::1/128\"]}}]}\n"
                                   "  - name: vault\n"
                                   "    need: 1\n"
                                   "    audit: confirmed\n"
                                   "    factors: {device: enrolled}\n";

struct init {
    struct ceremony c;
    struct spec spec;
    struct network_options options;
    const struct cli_list *set;
    struct tpm_proof_options tpm;
    uint64_t now_ms; /* whole seconds */
    struct note_key role[ROLE_COUNT][CEREMONY_ROOT_KEYS];
    struct note_key owners[SPEC_NAMES_MAX];
    struct roster_node nodes[SPEC_NODES_MAX];
    struct network_node hosts[SPEC_NODES_MAX]; /* `nodes` points into them */
    struct buf ca;
    uint8_t root_hash[HASH_LEN];
    struct device devices[SPEC_NAMES_MAX];
};

/* ---- keys */

static int make_role_keys(struct init *in, struct err *err)
{
    static const char *const root_names[CEREMONY_ROOT_KEYS] = {"root-a", "root-b", "root-c"};
    for (size_t i = 0; i < CEREMONY_ROOT_KEYS; i++)
        TRY(ceremony_key_new(&in->c, root_names[i], &in->role[ROLE_ROOT][i], err));
    for (int r = ROLE_ROSTER; r < ROLE_COUNT; r++)
        TRY(ceremony_key_new(&in->c, role_name((enum role)r), &in->role[r][0], err));

    for (size_t i = 0; i < in->spec.owner_count; i++) {
        char name[NAME_MAX_LEN + 8];
        snprintf(name, sizeof(name), "owner-%s", in->spec.owners[i]);
        TRY(ceremony_key_new(&in->c, name, &in->owners[i], err));
    }
    return 0;
}

static int write_device_ca(struct init *in, void *key, struct err *err)
{
    char path[PATH_MAX], name[NAME_MAX_LEN + 16];
    TRY(ceremony_path(&in->c, path, err, "ca/device-ca.key"));
    TRY(identity_key_save(key, path, err));

    snprintf(name, sizeof(name), "%.40s-device-ca", in->c.network);
    TRY(identity_self_signed(key, name, in->now_ms - 600000, in->now_ms + CA_MS, &in->ca, err));

    TRY(ceremony_path(&in->c, path, err, "ca/device-ca.pem"));
    return identity_files_save_certificate(buf_view(&in->ca), path, err);
}

static int make_device_ca(struct init *in, struct err *err)
{
    void *key = NULL;
    int rc = identity_key_new(&key);
    if (rc == 0)
        rc = write_device_ca(in, key, err);
    identity_key_free(key);
    return rc;
}

static int make_devices(struct init *in, struct err *err)
{
    char folder[NAME_MAX_LEN + 16], ca[PATH_MAX], ca_key[PATH_MAX], certificate[PATH_MAX], key[PATH_MAX];
    TRY(ceremony_path(&in->c, ca, err, "ca/device-ca.pem"));
    TRY(ceremony_path(&in->c, ca_key, err, "ca/device-ca.key"));

    for (size_t i = 0; i < in->spec.device_count; i++) {
        struct device *d = &in->devices[i];
        memcpy(d->id, in->spec.devices[i], sizeof(d->id));
        snprintf(folder, sizeof(folder), "devices/%s", d->id);
        TRY(ceremony_folder(&in->c, folder, err));

        TRY(ceremony_path(&in->c, certificate, err, "%s/device.pem", folder));
        TRY(ceremony_path(&in->c, key, err, "%s/device.key", folder));
        TRY(enroll_new_key(ca, ca_key, d->id, certificate, key, d->key_hash, err));
        if (i == 0)
            TRY(tpm_proof_local(&in->tpm, d, err));
    }
    return 0;
}

static int make_nodes(struct init *in, struct err *err)
{
    for (size_t i = 0; i < in->spec.node_count; i++) {
        const struct spec_node *n = &in->spec.nodes[i];
        if (!in->options.is_for_development)
            fprintf(stderr, "enfilade: generating the keys of %s\n", n->name);
        TRY(network_node_keys(&in->c, n, &in->options, &in->hosts[i], err));
        in->nodes[i] = in->hosts[i].host.me.node;
    }
    return 0;
}

/* ---- documents */

static uint64_t expiry_of(const struct init *in, uint64_t usual_span_ms)
{
    return in->options.is_for_development ? LIFETIME_ENDLESS : in->now_ms + usual_span_ms;
}

static struct document new_document(const struct init *in, enum document_type type, uint64_t span_ms)
{
    struct document d = {.type = type, .version = 1, .issued_ms = in->now_ms, .expires_ms = expiry_of(in, span_ms)};
    memcpy(d.network, in->c.network, sizeof(d.network));
    return d;
}

static int issue_document(struct init *in, const struct document *d, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {0};
    TRY(network_precheck(d, in->now_ms, err));
    TRY(document_write(d, &text, err));
    if (d->type == DOCUMENT_ROOT)
        sha256(buf_view(&text), in->root_hash);

    return ceremony_issue(&in->c, &text, err);
}

/* The first owner has all names of secrets, except those that begin with another owner's name and a slash. */
static size_t list_owners(const struct init *in, struct root_owner ret[SPEC_NAMES_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < in->spec.owner_count; i++) {
        ret[count] = (struct root_owner){.key = in->owners[i]};
        if (i > 0)
            snprintf(ret[count].prefix, sizeof(ret[count].prefix), "%s/", in->spec.owners[i]);
        if (secret_name_is_prefix(ret[count].prefix))
            count++;
    }
    return count;
}

static int issue_root(struct init *in, struct err *err)
{
    struct certificate ca = {in->ca.p, in->ca.len};
    struct document d = new_document(in, DOCUMENT_ROOT, ROOT_MS);
    struct root_owner owners[SPEC_NAMES_MAX];

    d.root.owners = owners;
    d.root.owner_count = list_owners(in, owners);
    d.root.auditors = in->owners;
    d.root.auditor_count = in->options.is_for_development ? 1 : 0;
    d.root.tag_profile = in->spec.tag_profile;
    d.root.device_cas = &ca;
    d.root.device_ca_count = 1;
    d.root.admits_enrolled_keys = in->options.is_for_development;
    for (int r = 0; r < ROLE_COUNT; r++)
        d.root.role[r] = (struct role_keys){.threshold = r == ROLE_ROOT ? CEREMONY_ROOT_THRESHOLD : 1,
                                            .keys = in->role[r],
                                            .count = r == ROLE_ROOT ? CEREMONY_ROOT_KEYS : 1};

    TRY(ceremony_begin(&in->c, err));
    return issue_document(in, &d, err);
}

static int issue_roster(struct init *in, struct err *err)
{
    struct document d = new_document(in, DOCUMENT_ROSTER, ROSTER_MS);
    d.roster.nodes = in->nodes;
    d.roster.count = in->spec.node_count;
    return issue_document(in, &d, err);
}

static int issue_inventory(struct init *in, struct err *err)
{
    struct document d = new_document(in, DOCUMENT_INVENTORY, ROSTER_MS);
    d.inventory.devices = in->devices;
    d.inventory.count = in->spec.device_count;
    return issue_document(in, &d, err);
}

/* Texts that values of the policy's template point into. */
struct values {
    char issued[CLOCK_TEXT_LEN + 1], expires[CLOCK_TEXT_LEN + 1];
    char owner_name[SPEC_NAMES_MAX][NAME_MAX_LEN + 8];
    struct buf owner[SPEC_NAMES_MAX];
    char set[CLI_LIST_MAX][1024];
    struct template_values list;
};

static int fill_values(struct init *in, struct values *v, struct err *err)
{
    clock_text(in->now_ms, v->issued);
    clock_text(expiry_of(in, POLICY_MS), v->expires);
    TRY(template_add(&v->list, "network", in->c.network, err));
    TRY(template_add(&v->list, "issued", v->issued, err));
    TRY(template_add(&v->list, "expires", v->expires, err));

    for (size_t i = 0; i < in->spec.owner_count; i++) {
        snprintf(v->owner_name[i], sizeof(v->owner_name[i]), "owner:%s", in->spec.owners[i]);
        buf_init(&v->owner[i], 1024);
        note_key_text(&in->owners[i], &v->owner[i]);
        const char *text = buf_cstr(&v->owner[i]);
        if (text == NULL)
            return err_nomem(err);
        TRY(template_add(&v->list, v->owner_name[i], text, err));
    }

    const size_t own_count = v->list.count;
    for (size_t i = 0; i < in->set->count; i++) {
        if (strlen(in->set->at[i]) >= sizeof(v->set[i]))
            return err_set(err, ERR_USAGE, "--set: NAME=VALUE may have at most %zu bytes", sizeof(v->set[i]) - 1);
        words_copy(v->set[i], sizeof(v->set[i]), in->set->at[i]);

        char *equals = strchr(v->set[i], '=');
        if (equals == NULL)
            return err_set(err, ERR_USAGE, "--set: '%s' is not NAME=VALUE", in->set->at[i]);
        *equals = '\0';

        for (size_t k = 0; k < own_count; k++)
            if (str_equal(v->list.at[k].name, v->set[i]))
                return err_set(err, ERR_USAGE, "--set %s: leave it out, because the command sets that name itself",
                               v->set[i]);
        TRY(template_add(&v->list, v->set[i], equals + 1, err));
    }
    return 0;
}

static void put_default_policy(const struct spec *s, struct buf *out)
{
    buf_str(out, default_head);
    for (size_t i = 0; i < s->owner_count; i++)
        buf_printf(out, "%s\"@owner:%s@\"", i > 0 ? ", " : "", s->owners[i]);
    buf_str(out, default_tail);
}

static int fill_template(struct init *in, struct values *v, struct buf *ret_text, struct err *err)
{
    TRY(fill_values(in, v, err));

    CLEANUP(buf_done) struct buf file, plain = {0};
    buf_init(&file, POLICY_FILE_MAX);
    if (in->spec.policy[0] != '\0')
        TRY(file_read(in->spec.policy, POLICY_FILE_MAX, &file, err));
    else
        put_default_policy(&in->spec, &file);

    TRY(normalize_text(buf_view(&file), &plain, NULL, err));
    return template_fill(buf_view(&plain), &v->list, ret_text, err);
}

static int fill_policy(struct init *in, struct buf *ret_text, struct err *err)
{
    struct values *v = alloc_zeroed(1, sizeof(*v));
    int rc = fill_template(in, v, ret_text, err);

    for (size_t i = 0; i < in->spec.owner_count; i++)
        buf_done(&v->owner[i]);
    free(v);
    if (rc != 0)
        return err_wrap(err, cli_value(rc, err), "policy");
    return 0;
}

/* The policy role and all owners sign it, because their keys are all here. */
static int issue_policy(struct init *in, struct document **ret, struct err *err)
{
    CLEANUP(buf_done) struct buf filled, text = {0};
    buf_init(&filled, DOCUMENT_MAX);
    TRY(fill_policy(in, &filled, err));

    char said[USER_TEXT_NOTICE_MAX];
    const char *source = in->spec.policy[0] != '\0' ? in->spec.policy : "policy";
    TRY(precheck_read(buf_view(&filled), source, &text, said, ret, err));
    TRY(precheck_document(*ret, source, err));
    return ceremony_issue(&in->c, &text, err);
}

static int issue_documents(struct init *in, struct document **ret_policy, struct err *err)
{
    const struct renew_changes first = {.first = true};
    TRY(issue_root(in, err));
    TRY(issue_roster(in, err));
    TRY(issue_inventory(in, err));
    TRY(issue_policy(in, ret_policy, err));
    return ceremony_status(&in->c, &first, STATUS_SPAN_MS, err);
}

/* ---- configuration files */

static int write_client(struct init *in, const struct document *policy, struct err *err)
{
    struct network_operation operations[16] = {0};
    struct rng rng = rng_system();
    size_t count = min_size(policy->policy.operation_count, 16);
    for (size_t i = 0; i < count; i++) {
        operations[i].name = policy->policy.operations[i];
        TRY(rng.fill(rng.arg, operations[i].envelope, ENVELOPE_ID_LEN));
    }

    const struct note_key *owner = &in->owners[0];
    return network_client_config(&in->c, &in->spec, in->root_hash, operations, count, owner,
                                 in->spec.device_count > 0 ? in->spec.devices[0] : "", &in->tpm, err);
}

static const char *const folders[] = {
    "keys", "ca", "config", "nodes", "devices", "client", "client/documents", "client/payload", "client/state"};

static int make_folders(struct init *in, struct err *err)
{
    TRY(file_make_folder(in->c.folder, 0700, err));
    TRY(ceremony_lock(&in->c, err));
    if (!path_is_empty_directory(in->c.folder))
        return err_set(err, ERR_USAGE, "%s is not empty: init never overwrites anything", in->c.folder);

    for (size_t i = 0; i < COUNT_OF(folders); i++)
        TRY(ceremony_folder(&in->c, folders[i], err));
    return 0;
}

/* Empties the directory after a failure, so that the command can be run again. */
static void remove_all(struct init *in)
{
    char path[PATH_MAX];
    for (size_t i = 0; i < COUNT_OF(folders); i++)
        if (ceremony_path(&in->c, path, NULL, "%s", folders[i]) == 0)
            file_remove_tree(path);
}

static int fill_folder(struct init *in, struct err *err)
{
    TRY(make_role_keys(in, err));
    TRY(make_device_ca(in, err));
    TRY(make_devices(in, err));
    TRY(make_nodes(in, err));

    CLEANUP_POINTER(document_unref) struct document *policy = NULL;
    TRY(issue_documents(in, &policy, err));
    for (size_t i = 0; i < in->spec.node_count; i++)
        TRY(network_node_config(&in->hosts[i], in->root_hash, err));
    TRY(write_client(in, policy, err));

    if (!in->options.is_for_development)
        fault_tolerance_print(policy, in->c.shelf);
    return 0;
}

static int make_all(struct init *in, struct err *err)
{
    TRY(make_folders(in, err));
    int rc = fill_folder(in, err);
    if (rc != 0)
        remove_all(in);
    return rc;
}

static int create(const char *directory, const struct spec *s, const struct network_options *o,
                  const struct cli_list *set, const struct tpm_proof_options *tpm, struct err *err)
{
    struct init *in = alloc_zeroed(1, sizeof(*in));

    in->c.folder = directory;
    in->spec = *s;
    in->options = *o;
    in->set = set;
    in->tpm = *tpm;
    in->now_ms = cli_now_s_ms();
    buf_init(&in->ca, 64 * 1024);
    words_copy(in->c.network, sizeof(in->c.network), in->spec.network);

    int rc = err_complete(err, make_all(in, err));

    buf_done(&in->ca);
    ceremony_close(&in->c);
    free(in);
    return rc;
}

int network_init_create(const char *directory, const struct spec *s, const struct network_options *o, struct err *err)
{
    return create(directory, s, o, &(struct cli_list){.count = 0}, &(struct tpm_proof_options){.tcti = NULL}, err);
}

struct arguments {
    const char *from;
    struct network_options how;
    struct cli_list set;
    struct tpm_proof_options tpm;
};

static int run(void *arguments, struct operands operands, struct err *err)
{
    static struct spec spec;
    struct arguments *a = arguments;
    struct network_options how = a->how;
    if (how.module == NULL)
        how.module = HOST_CONFIG_SOFTHSM;
    if (how.post_quantum)
        TRY(mlkem_require(err));

    if (a->from != NULL)
        TRY(spec_load(a->from, &spec, err));
    else
        spec_default(&spec);

    return create(operands.at[0], &spec, &how, &a->set, &a->tpm, err);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct arguments, from, "from", "SPEC.yaml",
                "The nodes, owners, workloads and policy; enfilade-spec.yaml(5) describes the format. The "
                "default is four HSM nodes and a configuration server on 127.0.0.10 to 127.0.0.14. Without `policy` in "
                "the file, only workloads on this machine are admitted."),
    OPTION_LIST(struct arguments, set, "set", "NAME=VALUE", "The value for @NAME@ in the policy. Can be repeated.",
                .keys = &cli_first_of_each_key),
    OPTION_FLAG(struct arguments, how.post_quantum, "post-quantum",
                "Give each HSM node a key for post-quantum sealing. This needs OpenSSL 3.5 or later."),
    OPTION_TEXT(struct arguments, tpm.tcti, "tcti", "TCTI",
                "The TPM of the first workload, which is proved, enrolled and used as the client's attester."),
    TPM_PROOF_ROWS(struct arguments, tpm),
    OPTION_TEXT(struct arguments, how.module, "module", "FILE",
                "The PKCS#11 module. The default is " HOST_CONFIG_SOFTHSM "."),
    OPTION_TEXT(struct arguments, how.run_dir, "run-dir", "DIR",
                "Where tokend's sockets go. The default is each node's directory. Paths must be under 100 bytes."),
    OPTION_TEXT(struct arguments, how.tokend, "tokend", "PROGRAM",
                "The path of enfilade-tokend. By default it is next to this program, or else in PATH."),
};

const struct command command_network_init = {
    .operands = "DIR",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description = "The command creates the keys, documents and configuration of a network in DIR, which must be new "
                   "or empty. DIR/keys holds the keys of all roles, which suits tests and first steps. A real network "
                   "keeps the roles apart, and starts with `enfilade network found`.",
    .locks_memory = true,
    .example = "enfilade network init net",
    .run = run,
};
