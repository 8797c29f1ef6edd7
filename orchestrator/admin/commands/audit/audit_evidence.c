/* audit_evidence: enfilade audit evidence: proofs that a node showed two logs, verified and said in words. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/value_text.h"
#include "common/ledger/fork.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/audit/audit_trust.h"
#include "orchestrator/admin/ledger/node_access.h"
#include <inttypes.h>
#include <limits.h>
#include <string.h>

struct known { /* the same fork comes from every node: told once */
    uint8_t hash[128][HASH_LEN];
    size_t count;
};

struct telling {
    const struct audit_trust *trust;
    const struct audit_given *given;
    struct json *json;
    struct known known;
    size_t told;
    int exit_code;
};

static bool is_new(struct known *k, const uint8_t hash[HASH_LEN])
{
    for (size_t i = 0; i < k->count; i++)
        if (hash_equal(k->hash[i], hash))
            return false;
    if (k->count < 128)
        memcpy(k->hash[k->count++], hash, HASH_LEN);
    return true;
}

static void print_fork(const struct fork_seen *f, const char *id)
{
    printf("evidence %s: %.*s showed two logs\n", id, PRINTF_BYTES(f->author));
    printf("  it signed %" PRIu64 " entries with root %s\n  and       %" PRIu64 " entries with root %s\n", f->a.size,
           hex_text(BYTES_OF(f->a.root)).text, f->b.size, hex_text(BYTES_OF(f->b.root)).text);
    if (f->same_size)
        printf("  The sizes are equal but the roots are not, so the logs differ. Both checkpoints are signed by %s.\n",
               f->a.origin);
    else
        printf("  Entry %" PRIu64 " differs between them. Its leaf hash is proven to be %s in the first\n"
               "  and %s in the second. Both checkpoints are signed by %s.\n",
               f->index, hex_text(f->owner->fork.leaf_a).text, hex_text(f->owner->fork.leaf_b).text, f->a.origin);
    printf("  Anyone with the log's public key can verify this proof. The node can rejoin only under a new name.\n");
}

static void put_fork(struct json *j, const struct fork_seen *f, const char *id)
{
    json_open(j, NULL, '{');
    json_text(j, "evidence", id);
    json_text(j, "result", "ok");
    json_bytes(j, "node", f->author);
    json_number(j, "size_a", f->a.size);
    json_hex(j, "root_a", BYTES_OF(f->a.root));
    json_number(j, "size_b", f->b.size);
    json_hex(j, "root_b", BYTES_OF(f->b.root));
    json_flag(j, "same_size", f->same_size);
    if (!f->same_size) {
        json_number(j, "index", f->index);
        json_hex(j, "leaf_a", f->owner->fork.leaf_a);
        json_hex(j, "leaf_b", f->owner->fork.leaf_b);
    }
    json_bytes(j, "note_a", f->note_a);
    json_bytes(j, "note_b", f->note_b);
    json_close(j, '}');
}

static int keep(const struct telling *t, struct bytes fork, const char *id, struct err *err)
{
    char path[PATH_MAX];
    if (t->given->out == NULL)
        return 0;
    TRY(file_make_folder(t->given->out, 0755, err));
    if (snprintf(path, sizeof(path), "%s/%.16s.fork", t->given->out, id) >= (int)sizeof(path))
        return err_set(err, ERR_USAGE, "--out: path too long");
    return file_write(path, fork, 0644, err);
}

static void tell_nothing(struct telling *t, const char *source, const struct err *why)
{
    t->exit_code = EXIT_INTEGRITY;
    if (t->json == NULL) {
        printf("NO EVIDENCE: %s: %s\n", source, why->text);
        return;
    }
    json_open(t->json, NULL, '{');
    json_text(t->json, "evidence", source);
    json_text(t->json, "result", err_name(why->code));
    json_text(t->json, "text", why->text);
    json_close(t->json, '}');
}

/* A proof that does not hold is a verdict; one that cannot be kept is an error of this command. */
static int tell(struct telling *t, struct bytes fork, const char *source, struct err *err)
{
    uint8_t hash[HASH_LEN];
    struct fork_seen f;
    struct err why = {0};
    sha256(fork, hash);
    const struct value_text id = hex_text(BYTES_OF(hash));
    if (!is_new(&t->known, hash))
        return 0;
    if (audit_trust_fork(t->trust, fork, &f, &why) != 0) {
        tell_nothing(t, source, &why);
        return 0;
    }
    t->told++;
    if (t->json != NULL)
        put_fork(t->json, &f, id.text);
    else
        print_fork(&f, id.text);
    message_free(f.owner);
    return keep(t, fork, id.text, err);
}

static int tell_files(struct telling *t, struct err *err)
{
    for (size_t i = 0; i < t->given->words.count; i++) {
        CLEANUP(buf_done) struct buf b;
        TRY(file_read(t->given->words.at[i], FORK_MAX, &b, err));
        TRY(tell(t, buf_view(&b), t->given->words.at[i], err));
    }
    return 0;
}

static int tell_nodes(struct telling *t, const struct client_config *c, struct err *err)
{
    size_t asked = 0;
    for (size_t i = 0; i < c->node_count; i++) {
        const struct client_node *n = &c->nodes[i];
        CLEANUP_POINTER(message_free)
        struct message *answer = node_access_get(n, MESSAGE_FORKS_GET, MESSAGE_FORKS, NULL);
        if (answer == NULL)
            continue;
        asked++;
        for (size_t k = 0; k < answer->forks.forks.count; k++)
            TRY(tell(t, answer->forks.forks.at[k].fork, n->node, err));
    }
    if (asked == 0)
        return err_set(
            err, ERR_UNAVAILABLE,
            "no HSM node on this host answers; name files with evidence, or run this on the host of a running node");
    if (t->told == 0 && t->json == NULL && t->exit_code == EXIT_DONE)
        printf("no evidence: none of %zu nodes knows of a fork\n", asked);
    return 0;
}

static int evidence_work(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit,
                         struct err *err)
{
    CLEANUP(history_done) struct history history = {0};
    CLEANUP(audit_trust_done) struct audit_trust trust = {0};
    struct telling t = {.given = g, .json = j, .trust = &trust};
    if (g->policies.count > 0 && g->words.count == 0)
        return err_set(err, ERR_USAGE, "audit evidence: with --policy, name the files");
    TRY(audit_trust_gather(g, shelf, &history, &trust, err));
    int rc = g->words.count > 0 ? tell_files(&t, err) : tell_nodes(&t, shelf->config, err);
    *ret_exit = t.exit_code;
    return rc;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct audit_given, out, "out", "DIR", "Save each proof as a file in this directory."),
    AUDIT_POLICY_ROW,
    AUDIT_ROWS,
};

const struct command command_audit_evidence = {
    .operands = "[FILE...]",
    .operands_max = OPERANDS_ANY,
    COMMAND_OPTIONS(struct audit_given, options),
    .description = "Verifies and explains proofs that a node has forked its log. Without FILE, it fetches the proofs "
                   "that the nodes have.",
    .notes = audit_notes,
    .example = "enfilade audit evidence --out proofs",
    .defaults = &(const struct audit_given){.needs = AUDIT_NEEDS_TRUST, .work = evidence_work},
    .run = audit_run_command,
};
