/* audit_lookup: `enfilade audit lookup`, which finds the walks that asked a token key to sign or decrypt a given
 * input. */
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/audit/audit_report.h"
#include "orchestrator/admin/commands/audit/lookup_signature.h"
#include "orchestrator/admin/ledger/row_parts.h"
#include "orchestrator/seal/jwe.h"
#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <string.h>

#define JWE_FILE_MAX ((size_t)512 * 1024)
#define HASH_COUNT 3

struct input {
    uint8_t digests[HASH_COUNT][SIGN_DIGEST_MAX], point[EC_POINT_LEN]; /* SHA-256, SHA-384 and SHA-512 */
    unsigned digest_lens[HASH_COUNT];
    bool is_jwe;
};

/* `text` fails once the file is too long to be a JWE, and hashing continues. */
static bool hash_stream(FILE *file, struct input *ret, struct buf *text)
{
    uint8_t piece[16384];
    const EVP_MD *const kinds[HASH_COUNT] = {EVP_sha256(), EVP_sha384(), EVP_sha512()};
    EVP_MD_CTX *hashes[HASH_COUNT] = {EVP_MD_CTX_new(), EVP_MD_CTX_new(), EVP_MD_CTX_new()};
    bool is_ok = true;
    for (size_t i = 0; i < HASH_COUNT; i++)
        is_ok = is_ok && hashes[i] != NULL && EVP_DigestInit_ex(hashes[i], kinds[i], NULL) == 1;

    while (is_ok && !feof(file)) {
        size_t len = fread(piece, 1, sizeof(piece), file);
        buf_put(text, BYTES(piece, len));
        is_ok = !ferror(file);
        for (size_t i = 0; i < HASH_COUNT; i++)
            is_ok = is_ok && EVP_DigestUpdate(hashes[i], piece, len) == 1;
    }

    for (size_t i = 0; i < HASH_COUNT; i++) {
        is_ok = is_ok && EVP_DigestFinal_ex(hashes[i], ret->digests[i], &ret->digest_lens[i]) == 1;
        EVP_MD_CTX_free(hashes[i]);
    }
    return is_ok;
}

static int read_digest(const char *hex, struct input *ret, struct err *err)
{
    const size_t len = strlen(hex) / 2;
    ret->digest_lens[0] = sign_scheme_takes(SIGN_SCHEME_PKCS1, len) ? (unsigned)len : HASH_LEN;
    return cli_value(text_hex(hex, "--digest", ret->digests[0], ret->digest_lens[0], err), err);
}

static int read_file(const char *path, struct input *ret, struct err *err)
{
    FILE *file = str_equal(path, "-") ? stdin : fopen(path, "rbe");
    if (file == NULL)
        return err_set(err, ERR_NOT_FOUND, "%s: %s; to look up a digest, use --digest", path, strerror(errno));

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, JWE_FILE_MAX);
    int rc = hash_stream(file, ret, &text) ? 0 : err_errno(err, ERR_USAGE, path);
    if (file != stdin)
        (void)fclose(file);

    struct jwe jwe;
    ret->is_jwe = rc == 0 && buf_ok(&text) && jwe_read(buf_view(&text), &jwe, &(struct err){0}) == 0;
    if (ret->is_jwe) {
        memcpy(ret->point, jwe.sender, EC_POINT_LEN);
        jwe_done(&jwe);
    }
    return rc;
}

static bool matches_input(void *arg, const struct walk_record *p)
{
    const struct input *wanted = arg;
    const struct bytes input = row_parts_input_bytes(&p->input);
    for (size_t i = 0; i < HASH_COUNT; i++) /* a P-256 key signs the first 32 bytes of a longer digest */
        if (input.len <= wanted->digest_lens[i] && bytes_equal(input, BYTES(wanted->digests[i], input.len)))
            return true;
    return wanted->is_jwe && bytes_equal(input, BYTES_OF(wanted->point));
}

static void print_walk(const struct walk_history *c, const struct walk_record *p)
{
    const char *caller = walk_history_caller(p);

    printf("%s  %s  %s  workload %s, operation %s, walk %s, entries", time_text(p->events[0]->time_ms).text,
           walk_history_use_name(p), walk_end_outcome_name(p->outcome), caller != NULL ? caller : "not known",
           p->operation != NULL ? p->operation : "not known", hex_text(BYTES_OF(p->events[0]->walk_id)).text);
    for (size_t i = 0; i < p->event_count; i++)
        printf(" %s:%" PRIu64, walk_history_node(c, p->events[i]), p->events[i]->index);
    printf("\n");

    if (p->secret != NULL && p->version != 0)
        printf("    secret %s, version %" PRIu64 "\n", p->secret, p->version);
    report_print_details(p);
}

/* Reports that the input was never used only if the input of every granted walk is known. */
static int conclude(const struct walk_history *c, struct json *j, int exit_code)
{
    struct gap gap = {.is_missing = true};
    if (c->stats.total.count[OUTCOME_GRANTED] > 0)
        return exit_code;

    if (c->stats.unknown_use_count > 0) {
        (void)snprintf(gap.text, sizeof(gap.text),
                       "Not found, but the input of %" PRIu64 " granted walks is not known here, because their salts "
                       "were erased or lost, are on nodes that were not asked, or because release 0.2 served them. "
                       "Limit the search with --secret NAME, --node NAME or --since.",
                       c->stats.unknown_use_count);
        (void)fprintf(stderr, "enfilade: MISSING: %s\n", gap.text);
        if (j != NULL)
            report_put_gap(j, &gap);
        return exit_code != EXIT_DONE ? exit_code : EXIT_UNAVAILABLE;
    }

    const uint64_t *counts = c->stats.total.count;
    const char *hint = counts[OUTCOME_REFUSED] + counts[OUTCOME_UNFINISHED] > 0
                           ? ""
                           : ". Only a key in an HSM logs what it signs. A key that is an ordinary secret leaves no "
                             "digest in the log; `enfilade audit report --secret NAME` lists who opened it";
    if (exit_code == EXIT_DONE)
        (void)fprintf(stderr, "enfilade: this matches the logged input of no granted walk%s%s\n",
                      c->pruned_ms != 0 ? "; older entries were pruned and could not be searched" : "", hint);
    return exit_code != EXIT_DONE ? exit_code : EXIT_DENIED;
}

static int search(const struct audit_given *g, struct loader *shelf, struct walk_history *c, struct json *j,
                  int *ret_exit, struct err *err)
{
    TRY(report_gather(g, shelf, c, j, ret_exit, err));
    for (size_t i = 0; j == NULL && i < c->walk_record_count; i++)
        print_walk(c, &c->walk_records[i]);
    (void)fflush(stdout);
    return 0;
}

static int find_input(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit, struct err *err)
{
    struct input input = {.is_jwe = false};
    if (g->digest != NULL)
        TRY(read_digest(g->digest, &input, err));
    else
        TRY(read_file(g->words.at[0], &input, err));

    CLEANUP(walk_history_done) struct walk_history c = {.filter = {.matches_input = matches_input, .arg = &input}};
    TRY(search(g, shelf, &c, j, ret_exit, err));
    *ret_exit = conclude(&c, j, *ret_exit);

    if (c.walk_record_count == 0 && g->digest == NULL && !input.is_jwe)
        (void)fputs("enfilade: only the SHA-256, SHA-384 and SHA-512 of the whole file were compared. Certificates, "
                    "packages and most other formats sign something else; find those with --signature\n",
                    stderr);
    return 0;
}

static int find_signature(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit,
                          struct err *err)
{
    if (g->secret == NULL || !secret_name_is_valid(g->secret))
        return err_set(err, ERR_USAGE, "--signature: give the key's name with --secret NAME");

    CLEANUP(lookup_signature_done) struct lookup_signature s = {.lacks_key = false};
    TRY(lookup_signature_open(&s, g->signature, g->secret, shelf->remote, err));
    CLEANUP(walk_history_done)
    struct walk_history c = {.filter = {.matches_input = lookup_signature_matches, .arg = &s}};
    TRY(search(g, shelf, &c, j, ret_exit, err));

    if (c.walk_record_count > 0)
        (void)fputs("enfilade: this shows only that the signature belongs to that digest. Verify the signed file too, "
                    "because a signature can be copied into another file\n",
                    stderr);
    else if (*ret_exit == EXIT_INTEGRITY)
        return 0;
    else if (s.lacks_key)
        return err_set(err, ERR_UNAVAILABLE,
                       "not found, but some walks have used a version of %s whose public key is no longer stored; "
                       "search with --digest",
                       g->secret);
    else if (s.versions.len == 0)
        return err_set(err, ERR_USAGE, "--secret: no signing key with the name %s was found", g->secret);
    else if (!s.has_fitting_key)
        return err_set(err, ERR_USAGE,
                       "--signature: these %zu bytes are no raw signature for the type of %s; decode any base64, and "
                       "extract the signature from its container",
                       s.file.len, g->secret);

    *ret_exit = conclude(&c, j, *ret_exit);
    return 0;
}

static int lookup_work(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit,
                       struct err *err)
{
    if ((g->digest != NULL) + (g->signature != NULL) + (g->words.count > 0) != 1)
        return err_set(err, ERR_USAGE, "audit lookup: name one file, or give --digest HEX or --signature FILE");
    if (g->signature != NULL)
        return find_signature(g, shelf, j, ret_exit, err);
    return find_input(g, shelf, j, ret_exit, err);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct audit_given, digest, "digest", "HEX", "Look for this SHA-2 digest instead of a file."),
    OPTION_TEXT(
        struct audit_given, signature, "signature", "FILE",
        "Look for the digest that this raw signature signs. For ECDSA it may be DER, or r and s. It needs --secret."),
    OPTION_TEXT(struct audit_given, secret, "secret", "NAME", "Only walks for this key."),
    REPORT_FILTER_ROWS,
    AUDIT_ROWS,
};

const struct command command_audit_lookup = {
    .operands = "[FILE]",
    .operands_max = 1,
    COMMAND_OPTIONS(struct audit_given, options),
    .description = "Lists the walks that asked a token key to sign this file or digest, to make this signature, or to "
                   "decrypt this JWE.",
    .notes = audit_notes,
    .example = "enfilade audit lookup release.tar.gz",
    .exit_codes =
        "0 one of the walks was granted, 2 usage or a name that nothing knows, 3 none was, 4 a log is missing, or none "
        "was found but the input of some walks is unknown on this host, 5 a log was altered, or an approval or a key's "
        "input does not verify.",
    .defaults = &(const struct audit_given){.needs = AUDIT_NEEDS_DOCUMENTS, .work = lookup_work},
    .run = audit_run_command,
};
