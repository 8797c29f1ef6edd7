/* attestation: `enfilade attestation verify` checks an HSM's statements, and `list` checks those of all nodes. */
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/join/attestation_files.h"
#include "orchestrator/admin/join/attestation_source.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/cli/diagnostics.h"
#include "orchestrator/client/path.h"
#include <string.h>

static void write_device_json(const struct key_statement *s, struct json *j)
{
    json_text(j, "device", s->device);
    json_hex(j, "root", BYTES_OF(s->root));
    json_flag(j, "vendor_root", s->is_vendor_root);
}

/* ---- verify */

static void write_statements_json(const struct key_statements *all, struct json *j, struct buf *out)
{
    json_open(j, "statements", '[');
    for (const struct key_statement *s = all->at; s < all->at + all->count; s++) {
        CLEANUP(buf_done) struct buf point;
        buf_init(&point, (size_t)2 * EC_POINT_LEN);
        buf_base64(&point, BYTES_OF(s->point));

        json_open(j, NULL, '{');
        json_text(j, "vendor", s->vendor);
        write_device_json(s, j);
        json_hex(j, "key_sha256", BYTES_OF(s->key_hash));
        if (s->point[0] != 0)
            json_bytes(j, "point", buf_view(&point));
        json_close(j, '}');

        out->failed |= !buf_ok(&point);
    }
    json_close(j, ']');
}

static void write_statements(const struct key_statements *all, struct buf *out)
{
    for (const struct key_statement *s = all->at; s < all->at + all->count; s++) {
        buf_printf(out, "%sThis key was generated in %s %s, and cannot be exported.\n  SHA-256  %s",
                   s > all->at ? "\n" : "", s->vendor, s->device, hex_text(BYTES_OF(s->key_hash)).text);
        if (s->point[0] != 0) {
            buf_str(out, "\n  P-256    ");
            buf_base64(out, BYTES_OF(s->point));
        }
        buf_printf(out, "\n  root     %s (%s)\n", hex_text(BYTES_OF(s->root)).text,
                   s->is_vendor_root ? "the vendor's" : "from --root");
    }
}

static int verify_files(const struct cli_list *files, const struct cli_list *given, struct key_statements *ret,
                        struct err *err)
{
    uint8_t roots[CLI_LIST_MAX][HASH_LEN];
    for (size_t i = 0; i < given->count; i++)
        TRY(cli_value(text_hex(given->at[i], "--root", roots[i], HASH_LEN, err), err));

    CLEANUP(buf_done) struct buf text = {0};
    TRY(attestation_files_read(files, ret, &text, err));

    /* Anybody can make a certificate chain, so a statement counts only under the vendor's root or a given one. */
    for (size_t i = 0; i < ret->count; i++)
        if (key_attestation_check_root(&ret->at[i], BYTES(roots, given->count * HASH_LEN), err) != 0)
            return err_wrap(err, ERR_POLICY, "without --root, a statement is not trusted");
    return 0;
}

struct verify_arguments {
    struct cli_list roots;
    bool json;
};

static int run_verify(void *arguments, struct operands operands, struct err *err)
{
    const struct verify_arguments *a = arguments;
    struct cli_list files = {.count = operands.count};
    struct key_statements statements = {.count = 0};
    struct diagnostics_output o;
    memcpy((void *)files.at, (const void *)operands.at, operands.count * sizeof(files.at[0]));
    TRY(verify_files(&files, &a->roots, &statements, err));

    diagnostics_output_begin(&o, a->json);
    if (a->json)
        write_statements_json(&statements, o.json, &o.out);
    else
        write_statements(&statements, &o.out);
    return diagnostics_output_print(&o);
}

static const struct command_option verify_options[] = {
    OPTION_LIST(struct verify_arguments, roots, "root", "HEX",
                "Also trust the root certificate with this SHA-256. Can be repeated."),
    OPTION_JSON(struct verify_arguments, json),
};

const struct command command_attestation_verify = {
    .operands = "FILE...",
    .operands_min = 1,
    .operands_max = CLI_LIST_MAX,
    COMMAND_OPTIONS(struct verify_arguments, verify_options),
    .description =
        "Verifies the statements of a YubiHSM 2, a Luna or a Securosys Primus. Give the files of the vendor's tool in "
        "any order, with the certificates up to the vendor's root, or a node's key attestation. Each statement must "
        "say that its key was generated in the device and cannot be exported.",
    .example = "enfilade attestation verify n1.attestation",
    .exit_codes = "0 verified, 2 usage or an unknown kind of file, 3 the root is not trusted, 5 a statement is false.",
    .run = run_verify,
};

/* ---- list */

struct listing {
    const char *config, *directory;
    bool is_offline, json;

    struct attestation_source source;
    struct buf roots;
    struct diagnostics_output o;
    struct err worst; /* a false attestation takes precedence over a missing one */
};

static int verify_node(const struct listing *l, const struct roster_node *n, struct key_statement *ret, struct err *err)
{
    const struct description name = printed_text("%s.attestation", n->name);

    CLEANUP(buf_done) struct buf text = {0};
    TRY(attestation_source_find(&l->source, n, &text, err));
    if (l->directory != NULL)
        TRY(file_write(path_in(l->directory, name.text).text, buf_view(&text), 0644, err));
    return key_attestation_verify(buf_view(&text), n, buf_view(&l->roots), ret, err);
}

static void list_node(struct listing *l, const struct roster_node *n)
{
    struct key_statement s = {.vendor = NULL};
    struct err why = {0};
    int rc = 0;
    if (roster_attestation_exists(n))
        rc = verify_node(l, n, &s, &why);
    const char *state = rc != 0 ? "unverified" : s.vendor != NULL ? "verified" : "none";

    bool may_replace = l->worst.code == 0 || l->worst.code == ERR_DOCUMENTS || l->worst.code == ERR_POLICY;
    if (rc != 0 && may_replace)
        l->worst = why;

    if (!l->json) {
        buf_printf(&l->o.out, "%-16s %-12s %-12s %s%s%s%s\n", n->name, n->vendor,
                   roster_attestation_exists(n) ? n->attestation.device : "-", state, rc != 0 ? ": " : "", why.text,
                   s.vendor != NULL && !s.is_vendor_root ? ", under a root that a policy names" : "");
        return;
    }

    json_open(l->o.json, NULL, '{');
    json_text(l->o.json, "node", n->name);
    json_text(l->o.json, "vendor", n->vendor);
    json_text(l->o.json, "attestation", state);
    if (rc != 0)
        json_text(l->o.json, "reason", why.text);
    else if (s.vendor != NULL)
        write_device_json(&s, l->o.json);
    json_close(l->o.json, '}');
}

static int list_nodes(struct listing *l, const struct loader *loaded, struct err *err)
{
    const struct document *roster = shelf_roster(loaded->shelf);
    if (roster == NULL)
        return err_set(err, ERR_DOCUMENTS, "no roster among the documents");
    if (l->directory != NULL)
        TRY(path_make_directories(l->directory, 0755, err));

    l->source = (struct attestation_source){.config = loaded->config, .remote = loaded->remote};
    attestation_source_roots(loaded->shelf, &l->roots);

    if (l->json)
        json_open(l->o.json, "nodes", '[');
    else
        buf_printf(&l->o.out, "%-16s %-12s %-12s ATTESTATION\n", "NODE", "VENDOR", "DEVICE");
    for (size_t i = 0; i < roster->roster.count; i++)
        if ((roster->roster.nodes[i].roles & NODE_HSM) != 0)
            list_node(l, &roster->roster.nodes[i]);
    if (l->json)
        json_close(l->o.json, ']');
    return 0;
}

static int run_list(void *arguments, struct operands, struct err *err)
{
    struct listing *l = arguments;
    const struct loader_source source = {
        .config = cli_config(l->config), .is_offline = l->is_offline, .accepts_minority = true};
    CLEANUP(loader_close) struct loader loaded = {0};
    TRY(loader_open(&source, &loaded, err));

    diagnostics_output_begin(&l->o, l->json);
    int result = list_nodes(l, &loaded, err);
    if (result == 0)
        result = diagnostics_output_print(&l->o);

    buf_done(&l->roots);
    buf_done(&l->o.out);

    if (result != EXIT_DONE)
        return result;
    *err = l->worst;
    return err->code;
}

static const struct command_option list_options[] = {
    OPTION_TEXT(struct listing, directory, "out", "DIR",
                "Also write each one as NODE.attestation, for `enfilade seal --attestation`."),
    OPTION_FLAG(struct listing, is_offline, "offline",
                "Use the documents that were fetched last, and contact no node."),
    OPTION_CONFIG(struct listing, config),
    OPTION_JSON(struct listing, json),
};

const struct command command_attestation_list = {
    COMMAND_OPTIONS(struct listing, list_options),
    .description = "It trusts the vendors' roots and the hsm_roots of the network's policies. With a connected "
                   "configuration it fetches the attestations and keeps them, so that `enfilade seal --offline` has "
                   "them. `enfilade node attest` gives a node its attestation.",
    .example = "enfilade attestation list --out attestations",
    .exit_codes =
        "0 all that the roster names are verified, 2 usage, 3 one is missing or has an unknown root, 5 one is false.",
    .locks_memory = true,
    .run = run_list,
};
