/* network_files: node.yaml, tokend.yaml, client.yaml, and running enfilade-tokend init. */
#include "orchestrator/admin/commands/files/network_files.h"
#include "common/base/file.h"
#include "common/base/normalize.h"
#include "common/net/identity.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/base/words.h"
#include "orchestrator/documents/depot.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILE_MAX (256u * 1024u)
#define CURRENT_NODES "/proc/self/cwd/nodes"
#define IDENTITY_MS (10 * 365 * DAY_MS)

static int write_text(const struct ceremony *c, struct buf *text, unsigned mode, struct err *err, const char *node,
                      const char *name)
{
    char path[PATH_MAX];
    int rc = ceremony_path(c, path, err, "%s%s/%s", node[0] != '\0' ? "nodes/" : "", node[0] != '\0' ? node : "client",
                           name);
    if (rc == 0)
        rc = buf_ok(text) ? file_write(path, buf_view(text), mode, err)
                          : err_set(err, ERR_TOO_LONG, "%s: too long", path);
    buf_done(text);
    return rc;
}

/* ---- HSM nodes */

static void put_socket(struct buf *b, const struct spec_node *n, const struct network_options *o)
{
    if (o->run_dir != NULL)
        buf_printf(b, "socket: %s/%s-tokend.sock\n", o->run_dir, n->name);
    else if (o->is_for_development)
        buf_printf(b, "socket: " CURRENT_NODES "/%s/tokend.sock\n", n->name);
    else
        buf_str(b, "socket: tokend.sock\n");
}

static int put_token(struct buf *b, const struct spec_node *n, const struct network_options *o, struct err *err)
{
    struct buf file, plain = {0};
    if (n->token[0] == '\0') {
        buf_printf(b,
                   "module: %s\nsofthsm_conf: softhsm2.conf\npin_file: pin\n"
                   "token: enfilade\nlog_token: enfilade-log\nprofile: 1\n",
                   o->module);
        return 0;
    }
    TRY(file_read(n->token, FILE_MAX, &file, err));
    int rc = normalize_text(buf_view(&file), &plain, NULL, err);
    buf_put(b, buf_view(&plain));
    buf_str(b, "\n");
    buf_done(&file);
    buf_done(&plain);
    return rc;
}

static int write_tokend(const struct ceremony *c, const struct spec_node *n, const struct network_options *o,
                        struct err *err)
{
    struct buf b;
    buf_init(&b, FILE_MAX);
    buf_printf(&b,
               "# Configuration of enfilade-tokend of %s; deploy/manual/configuration.md explains every line.\n"
               "enfilade: tokend/v1\nnetwork: %s\nnode: %s\n",
               n->name, c->network, n->name);
    int rc = put_token(&b, n, o, err);
    if (rc != 0) {
        buf_done(&b);
        return rc;
    }
    buf_str(&b, "identity: identity.pem\n");
    put_socket(&b, n, o);
    buf_str(&b, "workers: 2\n");
    return write_text(c, &b, 0644, err, n->name, "tokend.yaml");
}

/* tokend would write the real path, which SoftHSM cannot read if it contains # or =. */
static int write_softhsm_conf(const struct ceremony *c, const struct spec_node *n, struct err *err)
{
    char tokens[PATH_MAX];
    struct buf b;
    TRY(ceremony_path(c, tokens, err, "nodes/%s/tokens", n->name));
    TRY(file_make_folder(tokens, 0700, err));
    buf_init(&b, FILE_MAX);
    buf_printf(&b, "directories.tokendir = " CURRENT_NODES "/%s/tokens\nlog.level = ERROR\n", n->name);
    return write_text(c, &b, 0600, err, n->name, "softhsm2.conf");
}

static int run_tokend_init(const char *program, char *config, char *out, bool exists, struct err *err)
{
    char path[PATH_MAX], init[] = "init", config_flag[] = "--config", out_flag[] = "--out", existing[] = "--existing";
    char *argv[] = {path, init, config_flag, config, out_flag, out, exists ? existing : NULL, NULL};
    words_copy(path, sizeof(path), program);
    return cli_run_program(argv, err);
}

struct raw_public {
    char *name, *profile, *kem, *seal, *peer, *log, *mirror;
};
#define PUBLIC(key) CYAML_FIELD_STRING_PTR(#key, CYAML_FLAG_POINTER, struct raw_public, key, 1, 256)
static const cyaml_schema_field_t public_fields[] = {PUBLIC(name), PUBLIC(profile), PUBLIC(kem),    PUBLIC(seal),
                                                     PUBLIC(peer), PUBLIC(log),     PUBLIC(mirror), CYAML_FIELD_END};
static const cyaml_schema_value_t public_schema = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_public, public_fields)};

static int convert_public(const struct ceremony *c, const struct raw_public *raw, struct roster_node *ret,
                          struct err *err)
{
    uint8_t log[ED25519_PUBLIC_LEN], mirror[ED25519_PUBLIC_LEN];
    char name[NOTE_NAME_MAX + 1];
    TRY(text_u64(raw->profile, "profile", DERIVE_PROFILE_MIN, DERIVE_PROFILE_MAX, &ret->profile, err));
    TRY(text_base64_exact(raw->kem, "kem", ret->kem, sizeof(ret->kem), err));
    TRY(text_base64_exact(raw->seal, "seal", ret->seal, sizeof(ret->seal), err));
    TRY(text_base64_exact(raw->peer, "peer", ret->peer, sizeof(ret->peer), err));
    TRY(text_base64_exact(raw->log, "log", log, sizeof(log), err));
    TRY(text_base64_exact(raw->mirror, "mirror", mirror, sizeof(mirror), err));
    snprintf(name, sizeof(name), "%s/%s/log", c->network, ret->name);
    TRY(note_key_make(name, log, &ret->log));
    snprintf(name, sizeof(name), "%s/%s/mirror", c->network, ret->name);
    return note_key_make(name, mirror, &ret->mirror);
}

static int read_public(const struct ceremony *c, struct roster_node *ret, struct err *err)
{
    char path[PATH_MAX];
    struct buf text;
    void *raw = NULL;
    TRY(ceremony_path(c, path, err, "nodes/%s/public.yaml", ret->name));
    buf_init(&text, FILE_MAX);
    int rc = file_read(path, FILE_MAX, &text, err);
    if (rc == 0)
        rc = yaml_load(buf_view(&text), path, &public_schema, &raw, err);
    if (rc == 0) {
        rc = convert_public(c, raw, ret, err);
        yaml_release(&public_schema, raw);
    }
    buf_done(&text);
    return rc != 0 ? err_wrap(err, rc, "%s", path) : 0;
}

static int make_hsm_keys(const struct ceremony *c, const struct spec_node *n, const struct network_options *o,
                         struct roster_node *ret, struct err *err)
{
    char config[PATH_MAX], out[PATH_MAX];
    TRY(write_tokend(c, n, o, err));
    if (o->is_for_development)
        TRY(write_softhsm_conf(c, n, err));
    TRY(ceremony_path(c, config, err, "nodes/%s/tokend.yaml", n->name));
    TRY(ceremony_path(c, out, err, "nodes/%s", n->name));
    TRY(run_tokend_init(o->tokend, config, out, n->token[0] != '\0', err));
    ret->roles = NODE_HSM | (n->mirror ? NODE_MIRROR : 0);
    words_copy(ret->vendor, sizeof(ret->vendor), n->vendor[0] != '\0' ? n->vendor : "softhsm");
    return read_public(c, ret, err);
}

int network_node_mlkem(const struct ceremony *c, const char *node, const struct network_options *o,
                       uint8_t ret_public[MLKEM_PUBLIC_LEN], struct err *err)
{
    char program[PATH_MAX], verb[] = "mlkem", config_flag[] = "--config", path[PATH_MAX];
    char *argv[] = {program, verb, config_flag, path, NULL};
    struct buf text;
    words_copy(program, sizeof(program), o->tokend);
    TRY(ceremony_path(c, path, err, "nodes/%s/tokend.yaml", node));
    TRY(cli_run_program(argv, err));
    TRY(ceremony_path(c, path, err, "nodes/%s/mlkem.pub", node));
    TRY(file_read(path, FILE_MAX, &text, err));
    int rc = mlkem_public_from_line(buf_view(&text), path, ret_public, err);
    buf_done(&text);
    return rc;
}

/* ---- configuration servers */

static int make_software_identity(const struct ceremony *c, const struct spec_node *n, struct roster_node *ret,
                                  struct err *err)
{
    char path[PATH_MAX];
    struct buf der, pem;
    void *key = NULL;
    uint64_t now = now_ms();
    buf_init(&der, FILE_MAX);
    buf_init(&pem, FILE_MAX);
    int rc = identity_key_new(&key);
    if (rc == 0)
        rc = ceremony_path(c, path, err, "nodes/%s/identity.key", n->name);
    if (rc == 0)
        rc = identity_key_save(key, path, err);
    if (rc == 0)
        rc = identity_self_signed(key, n->name, now - 600000, now + IDENTITY_MS, &der, err);
    if (rc == 0)
        rc = identity_cert_to_pem(buf_view(&der), &pem);
    if (rc == 0)
        rc = ceremony_path(c, path, err, "nodes/%s/identity.pem", n->name);
    if (rc == 0)
        rc = file_write(path, buf_view(&pem), 0644, err);
    identity_key_free(key);
    buf_done(&der);
    buf_done(&pem);
    ret->roles = NODE_CONFIG;
    words_copy(ret->vendor, sizeof(ret->vendor), "software");
    return rc;
}

static int read_identity(const struct ceremony *c, struct roster_node *ret, struct err *err)
{
    char path[PATH_MAX];
    struct buf pem, der;
    TRY(ceremony_path(c, path, err, "nodes/%s/identity.pem", ret->name));
    buf_init(&pem, FILE_MAX);
    buf_init(&der, IDENTITY_CERT_MAX);
    int rc = file_read(path, FILE_MAX, &pem, err);
    if (rc == 0)
        rc = identity_cert_from_pem(buf_view(&pem), &der, err);
    if (rc == 0) {
        ret->identity.der = malloc(der.len);
        ret->identity.len = der.len;
        if (ret->identity.der == NULL)
            rc = err_set(err, ERR_NOMEM, "out of memory");
        else
            memcpy(ret->identity.der, der.p, der.len);
    }
    buf_done(&pem);
    buf_done(&der);
    return rc;
}

int network_node_keys(const struct ceremony *c, const struct spec_node *n, const struct network_options *o,
                      struct roster_node *ret, struct err *err)
{
    char folder[NAME_MAX_LEN + 32];
    static const char *const parts[] = {"", "/documents"};
    for (size_t i = 0; i < 2; i++) {
        snprintf(folder, sizeof(folder), "nodes/%s%s", n->name, parts[i]);
        TRY(ceremony_folder(c, folder, err));
    }
    memcpy(ret->name, n->name, sizeof(ret->name));
    memcpy(ret->region, n->region, sizeof(ret->region));
    memcpy(ret->operator_, n->operator_, sizeof(ret->operator_));
    int rc = n->hsm ? make_hsm_keys(c, n, o, ret, err) : make_software_identity(c, n, ret, err);
    if (rc == 0)
        rc = read_identity(c, ret, err);
    if (rc != 0 && err != NULL && err->code == 0)
        err_set(err, rc, "%s", err_advice_text(rc));
    return rc != 0 ? err_wrap(err, rc, "node %s", n->name) : 0;
}

/* The roster's gossip address is the one that others call; behind a translation the node listens on another host. */
static void put_gossip(struct buf *b, const struct spec_node *n)
{
    const char *host = strrchr(n->listen, ':'), *port = strrchr(n->gossip, ':');
    if (!n->mirror || host == NULL || port == NULL || strcmp(n->listen, n->address) == 0)
        return;
    buf_printf(b, "gossip_listen: \"%.*s%s\"\n", (int)(host - n->listen), n->listen, port);
}

int network_node_config(const struct ceremony *c, const struct spec_node *n, const struct network_options *o,
                        const uint8_t root_hash[HASH_LEN], struct err *err)
{
    char state[PATH_MAX] = "state";
    struct buf b;
    if (o->is_for_development)
        snprintf(state, sizeof(state), CURRENT_NODES "/%s/state", n->name);
    buf_init(&b, FILE_MAX);
    buf_printf(&b,
               "# Configuration of enfilade-node %s; deploy/manual/configuration.md explains every line.\n"
               "enfilade: node/v1\nnetwork: %s\nname: %s\nrole: %s\nstate: %s\nlisten: [\"%s\"]\n"
               "root: documents/root.note\nroot_hash: ",
               n->name, c->network, n->name, n->hsm ? "hsm" : "config", state, n->listen);
    buf_hex(&b, BYTES(root_hash, HASH_LEN));
    buf_str(&b, "\n");
    put_gossip(&b, n);
    if (o->is_for_development)
        buf_str(&b, "limits: {begins_per_minute: 100000, connections_per_address: 512}\n");
    buf_printf(&b, "documents: %s\nidentity: identity.pem\n", n->hsm ? "documents" : "../../config");
    if (n->hsm) {
        buf_str(&b, "token:\n  ");
        put_socket(&b, n, o);
    } else {
        buf_str(&b, "identity_key: identity.key\n");
    }
    return write_text(c, &b, 0644, err, n->name, "node.yaml");
}

/* ---- the client */

static void put_operations(struct buf *b, const struct network_operation *operations, size_t count,
                           const struct note_key *owner)
{
    if (count == 0)
        return;
    buf_str(b, "operations:                # the expected envelope and owner for each operation\n");
    for (size_t i = 0; i < count; i++) {
        buf_printf(b, "  - name: %s\n    envelope: ", operations[i].name);
        buf_hex(b, BYTES_OF(operations[i].envelope));
        buf_str(b, "\n    owner: ");
        note_key_text(owner, b);
        buf_str(b, "\n");
    }
}

static void put_nodes(struct buf *b, const struct spec *s)
{
    size_t servers = 0;
    for (size_t i = 0; i < s->node_count; i++) {
        if (s->nodes[i].hsm)
            continue;
        if (servers++ == 0)
            buf_str(b, "config_servers:\n");
        buf_printf(b, "  - {node: %s, address: \"%s\"}\n", s->nodes[i].name, s->nodes[i].address);
    }
    buf_str(b, "nodes:                     # on this host: for status and audit\n");
    for (size_t i = 0; i < s->node_count; i++)
        buf_printf(b, "  - {node: %s, control: ../nodes/%s/state/control, config: ../nodes/%s/node.yaml}\n",
                   s->nodes[i].name, s->nodes[i].name, s->nodes[i].name);
}

int network_client_config(const struct ceremony *c, const struct spec *s, const uint8_t root_hash[HASH_LEN],
                          const struct network_operation *operations, size_t operation_count,
                          const struct note_key *owner, const char *device, const struct tpm_proof_options *tpm,
                          struct err *err)
{
    struct buf b;
    buf_init(&b, FILE_MAX);
    buf_printf(&b,
               "# Client configuration of this workload; deploy/manual/configuration.md explains every "
               "line.\nenfilade: client/v1\nnetwork: %s\nroot: documents/root.note\nroot_hash: ",
               c->network);
    buf_hex(&b, BYTES(root_hash, HASH_LEN));
    buf_str(&b, "\ndocuments: documents\nstate: state\npayload: payload\n");
    put_operations(&b, operations, operation_count, owner);
    put_nodes(&b, s);
    if (device[0] != '\0')
        buf_printf(&b, "device:\n  certificate: ../devices/%s/device.pem\n  key: ../devices/%s/device.key\n", device,
                   device);
    if (tpm->tcti != NULL)
        buf_printf(&b, "attester:\n  kind: tpm2\n  device: \"%s\"\n", tpm->tcti);
    if (tpm->tcti != NULL && tpm->ak != NULL)
        buf_printf(&b, "  key: %s\n", tpm->ak);
    return write_text(c, &b, 0644, err, "", "client.yaml");
}
