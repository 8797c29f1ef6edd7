/* network_files: sets up each node as `node join` does, and writes client.yaml. */
#include "orchestrator/admin/commands/files/network_files.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_keys.h"
#include "orchestrator/client/config_edit.h"
#include <stdio.h>
#include <string.h>

#define FILE_MAX (256u * 1024u)

/* ---- the nodes */

static int write_tokend(const struct host *h, const struct spec_node *n, const struct network_options *o,
                        struct err *err)
{
    struct host_new_token token = {.module = o->module, .workers = 2};
    CLEANUP(buf_done) struct buf settings = {0};
    if (o->run_dir != NULL)
        snprintf(token.socket.text, sizeof(token.socket.text), "%s/%s-tokend.sock", o->run_dir, n->name);

    if (n->token[0] != '\0')
        TRY(config_edit_read(n->token, &settings, err));
    token.settings = buf_view(&settings);

    return host_config_create_token(h, &token, err);
}

static int make_keys(struct host *h, const struct spec_node *n, const struct network_options *o, struct err *err)
{
    if (n->hsm)
        TRY(write_tokend(h, n, o, err));

    int rc = host_keys_make(h, err);
    if (rc == 0 && n->hsm && o->post_quantum) {
        rc = host_keys_mlkem(h, false, h->me.mlkem, err);
        h->me.node.mlkem = BYTES_OF(h->me.mlkem);
    }
    return rc != 0 && n->hsm ? ERR_INTERNAL : rc; /* whichever exit code tokend had */
}

static void fill_entry(const struct spec_node *n, struct roster_entry *ret)
{
    struct roster_node *node = &ret->node;
    const char *hsm_vendor = n->vendor[0] != '\0' ? n->vendor : "softhsm";
    roster_entry_init(ret, NULL);
    memcpy(node->name, n->name, sizeof(node->name));
    memcpy(node->region, n->region, sizeof(node->region));
    memcpy(node->operator_, n->operator_, sizeof(node->operator_));
    words_copy(node->vendor, sizeof(node->vendor), n->hsm ? hsm_vendor : "software");
    memcpy(ret->addresses[0], n->address, sizeof(n->address));
    node->address_count = 1;
    node->roles = n->hsm ? NODE_HSM : NODE_CONFIG;
    if (n->hsm && n->mirror) {
        node->roles |= NODE_MIRROR;
        memcpy(node->gossip, n->gossip, sizeof(n->gossip));
    }
}

int network_node_keys(const struct ceremony *c, const struct spec_node *n, const struct network_options *o,
                      struct network_node *ret, struct err *err)
{
    struct host *h = &ret->host;
    char folder[PATH_MAX];
    ret->command = (struct node_command){.address = n->address,
                                         .listen = !str_equal(n->listen, n->address) ? n->listen : NULL,
                                         .existing = n->token[0] != '\0',
                                         .json = true}; /* it prints no progress */

    TRY(ceremony_path(c, folder, err, "nodes/%s", n->name));
    TRY(host_locate(&ret->command, folder, true, h, err));
    TRY(file_make_folder(h->documents.text, 0700, err));

    words_copy(h->network, sizeof(h->network), c->network);
    words_copy(h->name, sizeof(h->name), n->name);
    h->is_hsm = n->hsm;
    h->tokend = o->tokend;
    h->token_user.directory = "."; /* --tokend may be relative */
    fill_entry(n, &h->me);

    int rc = make_keys(h, n, o, err);
    if (rc != 0)
        return err_wrap(err, rc, "node %s", n->name);
    return 0;
}

int network_node_config(struct network_node *n, const uint8_t root_hash[HASH_LEN], struct err *err)
{
    struct host *h = &n->host;
    memcpy(h->root_hash, root_hash, HASH_LEN);
    if (!h->is_hsm)
        h->documents = (struct path){"../../config"};
    return host_config_write_node(h, NULL, err);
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
        if (servers == 0)
            buf_str(b, "config_servers:\n");
        servers++;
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
    CLEANUP(buf_done) struct buf b = {.max = FILE_MAX};
    buf_printf(&b,
               "# Client configuration of this workload; deploy/manual/reference/configuration.md explains every "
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

    if (!buf_ok(&b))
        return err_set(err, ERR_TOO_LONG, "client.yaml: too long");
    return file_write(path_in(c->folder, "client/client.yaml").text, buf_view(&b), 0644, err);
}
