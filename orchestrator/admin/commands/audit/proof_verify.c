/* proof_verify: reads the outsider's question from the options of `audit verify`. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "orchestrator/admin/commands/audit/audit_report.h"
#include "orchestrator/admin/commands/audit/proof_commands.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/invitation.h"
#include <errno.h>
#include <unistd.h>

DEFINE_CLEANUP_POINTER(struct proof, proof_free)

/* Pasting may add white space at either end. */
static int read_hash(const char *text, const char *option, uint8_t ret[HASH_LEN], struct err *err)
{
    char word[2 * HASH_LEN + 1], more;
    const bool is_one_word = sscanf(text, "%64s %c", word, &more) == 1;
    return cli_value(text_hex(is_one_word ? word : text, option, ret, HASH_LEN, err), err);
}

int proof_verify_file(const char *path, const struct audit_given *g, struct err *err)
{
    if (g->root == NULL)
        return err_set(err, ERR_USAGE, "to verify %s as a proof, add --root HASH", path);
    if (!path_is_file(path) && access(path, F_OK) == 0)
        return err_set(err, ERR_USAGE, "%s is not a plain file, so it is not a proof", path);

    struct invitation trusted;
    if (strchr(g->root, '@') != NULL)
        TRY(invitation_parse(g->root, &trusted, err));
    else
        TRY(read_hash(g->root, "--root", trusted.root_hash, err));

    uint8_t roster_hash[HASH_LEN];
    struct proof_question q = {trusted.root_hash, .since_ms = PROOF_NO_END, .until_ms = PROOF_NO_END};
    if (g->roster != NULL) {
        TRY(read_hash(g->roster, "--roster", roster_hash, err));
        q.roster_hash = roster_hash;
    }
    if (g->policies.count > 0)
        q.policy = g->policies.at[0];
    TRY(report_read_moment(g->since, "--since", false, &q.since_ms, err));
    TRY(report_read_moment(g->until, "--until", true, &q.until_ms, err));

    FILE *file = fopen(path, "rbe");
    if (file == NULL)
        return file_fault(path, errno, "read", err);

    CLEANUP_POINTER(proof_free) struct proof *p = NULL;
    const int rc = proof_read(file, &q, cli_now_s_ms(), &p, err);
    (void)fclose(file);
    return rc != 0 ? err_wrap(err, rc, "%s", path) : proof_print(p, true, g->json, err);
}
