/* build_revoke: finds the hashes under which nodes look up revocations. */
#include "orchestrator/admin/publish/build_revoke.h"
#include "common/evidence/issuer_signers.h"
#include "common/evidence/pcr_signature.h"
#include "common/factors/evidence.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/walk/pcr_signature_file.h"
#include "proto/level.h"
#include <ctype.h>
#include <string.h>

static int add(const struct build_revoke *b, enum revoked_kind kind, const uint8_t hash[HASH_LEN], struct err *err)
{
    return b->add(b->arg, kind, hash) ? 0 : err_set(err, ERR_USAGE, "too many revocations for one command");
}

struct search {
    const char *build, *signer; /* one of them is NULL */
    const struct note_key *found;
    bool is_ambiguous;
};

static void compare_signer(struct search *s, const struct note_key *key)
{
    if (s->signer == NULL || strcmp(s->signer, key->name) != 0)
        return;
    s->is_ambiguous |= s->found != NULL && memcmp(s->found->public, key->public, sizeof(key->public)) != 0;
    s->found = key;
}

static void search_factor(void *arg, const struct reference *want)
{
    struct search *s = arg;
    const struct build_terms *t = want->builds;
    for (size_t i = 0; i < t->signer_count; i++) {
        compare_signer(s, &t->signers[i]);
        if (s->build != NULL && strcmp(s->build, t->name) == 0)
            s->found = &t->signers[i];
    }
}

static void search_issuer_signers(struct search *s, const struct factor *f)
{
    const struct issuer_signers *t = evidence_of(f) != NULL ? ((const struct reference *)f->terms)->issuer : NULL;
    for (size_t i = 0; i < f->child_count; i++)
        search_issuer_signers(s, &f->children[i]);
    for (size_t i = 0; t != NULL && i < t->count; i++)
        compare_signer(s, &t->signers[i]);
}

static void search_policy(void *arg, struct document *d)
{
    for (size_t i = 0; d->type == DOCUMENT_POLICY && i < d->policy.stage_count; i++) {
        evidence_each_with_builds(&d->policy.stages[i].factors, search_factor, arg);
        search_issuer_signers(arg, &d->policy.stages[i].factors);
    }
}

/* Two teams may have given their keys the same name, and only the root role can undo a revocation. */
static int add_signer(const struct build_revoke *b, const struct shelf *shelf, const char *text, struct err *err)
{
    struct search s = {.signer = text};
    struct note_key key;
    if (note_key_parse(text, &key, NULL) == 0)
        return add(b, REVOKED_APPROVER, key.public, err);
    shelf_each(shelf, search_policy, &s);
    if (s.found == NULL)
        return err_set(err, ERR_NOT_FOUND, "no policy here has a signer of builds or issuer keys '%.70s'", text);
    if (s.is_ambiguous)
        return err_set(err, ERR_USAGE, "several keys have the name '%.70s': give the whole key, as the policy lists it",
                       text);
    return add(b, REVOKED_APPROVER, s.found->public, err);
}

static int add_build(const struct build_revoke *b, const struct shelf *shelf, const char *text, struct err *err)
{
    const char *at = strchr(text, '@');
    name_text name = "";
    uint64_t version = 0;
    uint8_t id[HASH_LEN];
    if (at == NULL || at - text > NAME_MAX_LEN)
        return err_set(err, ERR_USAGE, "--revoke-build: write NAME@VERSION, such as web@41");
    memcpy(name, text, (size_t)(at - text));
    TRY(cli_value(text_u64(at + 1, "--revoke-build", 1, INT64_MAX, &version, err), err));
    struct search s = {.build = name};
    shelf_each(shelf, search_policy, &s);
    if (s.found == NULL)
        return err_set(err, ERR_NOT_FOUND, "no policy here has a build '%s'", name);
    build_statement_id(name, version, id);
    return add(b, REVOKED_BUILD, id, err);
}

static bool is_hex(const char *text, uint8_t ret[HASH_LEN])
{
    char lower[2 * HASH_LEN];
    const char *digits = strncmp(text, "0x", 2) == 0 ? text + 2 : text;
    if (strlen(digits) != sizeof(lower))
        return false;
    for (size_t i = 0; i < sizeof(lower); i++)
        lower[i] = (char)tolower((unsigned char)digits[i]);
    return hex_decode(BYTES_OF(lower), ret, HASH_LEN) == 0;
}

static int add_pcrs(const struct build_revoke *b, const char *text, struct err *err)
{
    uint8_t hashes[PCR_SIGNATURE_ENTRIES_MAX][HASH_LEN];
    size_t count = 1;
    if (!is_hex(text, hashes[0])) {
        struct buf file;
        struct err why = {.code = 0};
        int rc = pcr_signature_file_read(text, &file, err);
        if (rc == 0 && pcr_signature_list(buf_view(&file), hashes, &count, &why) != 0)
            rc = err_set(err, ERR_CONFIG, "%s: %s", text, why.text);
        buf_done(&file);
        TRY(rc);
    }
    for (size_t i = 0; i < count; i++)
        TRY(add(b, REVOKED_PCR11, hashes[i], err));
    return 0;
}

int build_revoke_add(const struct build_revoke *b, const struct shelf *shelf, struct err *err)
{
    if (b->builds.count + b->signers.count + b->pcrs.count > 0 && shelf_level(shelf) < LEVEL_BUILDS)
        return err_set(err, ERR_VERSION, "builds can be revoked only in a network of level %u", LEVEL_BUILDS);
    for (size_t i = 0; i < b->builds.count; i++)
        TRY(add_build(b, shelf, b->builds.at[i], err));
    for (size_t i = 0; i < b->signers.count; i++)
        TRY(add_signer(b, shelf, b->signers.at[i], err));
    for (size_t i = 0; i < b->pcrs.count; i++)
        TRY(add_pcrs(b, b->pcrs.at[i], err));
    return 0;
}
