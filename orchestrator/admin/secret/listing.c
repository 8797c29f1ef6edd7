/* listing: `enfilade secret list` and `history`, which show the verified envelopes that the nodes hold. */
#include "common/admission/holders.h"
#include "common/admission/post_quantum.h"
#include "common/base/clock.h"
#include "common/documents/recovery.h"
#include "orchestrator/admin/secret/named.h"
#include "orchestrator/admin/secret/verbs.h"
#include "orchestrator/base/words.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/seal/payload_file.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define OUTPUT_MAX ((size_t)1024 * 1024 * 1024)

static const char list_help[] =
    "enfilade secret list [PREFIX]: list the secrets that have a name, with their newest versions\n"
    "\n"
    "An owner sees their own secrets, and anybody else sees those of all owners. Removed secrets are not listed.\n"
    "A future quantum computer could open a value whose SEALING is `classical` or `once-classical`. To prevent that,\n"
    "change the value under a policy with `post_quantum`.\n"
    "\n"
    "  --all            List the secrets of all owners.\n" NAMED_HELP "\n"
    "Exit codes: 0 done, 1 internal, 2 usage, 3 the nodes do not know your key, 4 too few nodes answer.\n";

static const char history_help[] =
    "enfilade secret history NAME: list the versions of a secret, newest first\n"
    "\n"
    "The nodes delete withdrawn versions, so only their numbers are shown. Numbers may have gaps.\n"
    "\n" NAMED_HELP "\n"
    "Exit codes: 0 done, 1 internal, 2 usage or no such secret, 3 the nodes do not know your key, 4 too few nodes\n"
    "answer.\n";

struct row {
    char name[SECRET_NAME_MAX + 1];
    name_text policy, operation, weakest; /* weakest is empty if the policy has no templates */
    const char *sealing;
    enum recovery_state recovery;
    uint8_t owner[ED25519_PUBLIC_LEN], id[ENVELOPE_ID_LEN];
    uint64_t version, size, issued_ms, expires_ms;
    bool is_unverified; /* it has a rebuilt share that no walk has verified */
};

struct listing {
    struct named_options options;
    const char *name;   /* for `history`; else NULL */
    const char *prefix; /* for `list` */
    bool is_of_all_owners;
    struct remote *remote;
    struct row *rows;
    size_t count, max;
    uint64_t least_version; /* of the secret `name` */
};

/* ---- collecting */

static int add_row(void *arg, struct document *d, struct err *err)
{
    struct listing *l = arg;
    const struct envelope *e = &d->envelope;
    const char *name = l->name != NULL ? l->name : e->secret_name;
    uint64_t least = 0;
    TRY(named_least_version(l->remote, e->owner, e->id, &least, err));
    if (d->version < least || name[0] == '\0' || strncmp(name, l->prefix, strlen(l->prefix)) != 0 || l->count == l->max)
        return 0;
    struct row *row = &l->rows[l->count++];
    *row = (struct row){.version = d->version,
                        .size = payload_plain_len(e->payload_len),
                        .issued_ms = d->issued_ms,
                        .expires_ms = d->expires_ms};
    row->is_unverified = holders_have_unverified(e);
    words_copy(row->name, sizeof(row->name), name);
    words_copy(row->policy, sizeof(row->policy), e->policy_name);
    row->sealing = post_quantum_sealing(e);
    const struct document *policy = shelf_policy_in_force(l->remote->shelf, bytes_str(e->policy_name));
    row->recovery = recovery_state_on(e, policy);
    words_copy(row->operation, sizeof(row->operation), e->operation);
    if (policy == NULL || policy->policy.templates[0].name[0] != '\0')
        words_copy(row->weakest, sizeof(row->weakest), e->sharings[0].template);
    memcpy(row->owner, e->owner, sizeof(row->owner));
    memcpy(row->id, e->id, sizeof(row->id));
    return 0;
}

static int compare_secrets(const struct row *a, const struct row *b)
{
    int order = strcmp(a->name, b->name);
    return order != 0 ? order : memcmp(a->owner, b->owner, sizeof(a->owner));
}

static int compare_rows(const void *left, const void *right)
{
    const struct row *a = left, *b = right;
    if (compare_secrets(a, b) != 0)
        return compare_secrets(a, b);
    if (a->version != b->version)
        return a->version > b->version ? -1 : 1;
    return (a->issued_ms < b->issued_ms) - (a->issued_ms > b->issued_ms);
}

/* Nodes may hold different renewals of a version, and may differ in which version is the newest. */
static void sort_and_drop_repeats(struct listing *l)
{
    size_t kept = 0;
    qsort(l->rows, l->count, sizeof(*l->rows), compare_rows);
    for (size_t i = 0; i < l->count; i++) {
        bool is_repeat = kept > 0 && compare_secrets(&l->rows[kept - 1], &l->rows[i]) == 0 &&
                         (l->name == NULL || l->rows[kept - 1].version == l->rows[i].version);
        if (!is_repeat)
            l->rows[kept++] = l->rows[i];
    }
    l->count = kept;
}

static int collect(struct listing *l, const uint8_t *owner, const uint8_t *id, struct err *err)
{
    struct remote_envelopes held = {0};
    int rc = remote_envelopes_list(l->remote, owner, id, &held, err);
    l->max = held.count;
    l->rows = calloc(l->max + 1, sizeof(*l->rows));
    if (rc == 0 && l->rows == NULL)
        rc = err_set(err, ERR_NOMEM, "out of memory");
    if (rc == 0)
        rc = remote_envelopes_fetch(l->remote, held.at, held.count, add_row, l, err);
    if (rc == 0)
        sort_and_drop_repeats(l);
    remote_envelopes_done(&held);
    return rc;
}

static bool is_owner(const struct remote *r)
{
    for (size_t i = 0; r->key != NULL && i < r->count; i++)
        if ((r->nodes[i]->rights & LOGIN_OWNER) != 0)
            return true;
    return false;
}

static int find(struct listing *l, struct err *err)
{
    struct named n;
    TRY(named_connect(&l->options, &l->remote, err));
    l->is_of_all_owners = l->is_of_all_owners || !is_owner(l->remote);
    if (l->name == NULL)
        return collect(l, l->is_of_all_owners ? NULL : l->remote->key->signer.public, NULL, err);
    TRY(named_find(l->remote, l->name, &n, err));
    TRY(named_least_version(l->remote, n.owner, n.id, &l->least_version, err));
    TRY(collect(l, n.owner, n.id, err));
    return l->count > 0 || l->least_version > 1 ? 0 : named_absent(&n, l->least_version, err);
}

/* ---- printing */

/* Any owner can seal any name under their own key, but workloads ask only for that of the owner in the root. */
static const char *state_of(const struct listing *l, const struct row *row)
{
    const struct root_owner *owner = named_root_owner(l->remote, row->name);
    if (owner != NULL && memcmp(owner->key.public, row->owner, sizeof(row->owner)) != 0)
        return "foreign";
    if (row->expires_ms <= now_ms())
        return "expired";
    return l->name == NULL || row == l->rows ? "current" : "older";
}

static void write_json(const struct listing *l, struct buf *out)
{
    struct json j;
    char issued[CLOCK_TEXT_LEN + 1], expires[CLOCK_TEXT_LEN + 1];
    json_start(&j, out);
    json_open(&j, NULL, '{');
    if (l->name != NULL) {
        json_text(&j, "name", l->name);
        json_number(&j, "withdrawn_up_to", l->least_version - 1);
    }
    json_open(&j, l->name != NULL ? "versions" : "secrets", '[');
    for (const struct row *row = l->rows; row != NULL && row < l->rows + l->count; row++) {
        clock_text(row->issued_ms, issued);
        clock_text(row->expires_ms, expires);
        json_open(&j, NULL, '{');
        json_text(&j, "name", row->name);
        json_number(&j, "version", row->version);
        json_text(&j, "state", state_of(l, row));
        json_number(&j, "size", row->size);
        json_text(&j, "policy", row->policy);
        json_text(&j, "operation", row->operation);
        json_text(&j, "weakest", row->weakest);
        json_text(&j, "sealing", row->sealing);
        json_text(&j, "recovery", recovery_state_name(row->recovery));
        json_text(&j, "issued", issued);
        json_text(&j, "expires", expires);
        json_flag(&j, "unverified", row->is_unverified);
        json_hex(&j, "owner", BYTES_OF(row->owner));
        json_hex(&j, "envelope", BYTES_OF(row->id));
        json_close(&j, '}');
    }
    json_close(&j, ']');
    json_close(&j, '}');
}

/* Only where post-quantum sealing is in use. */
static void write_values_to_change(const struct listing *l, struct buf *out)
{
    for (size_t i = 0; i < l->count && l->name == NULL; i++) {
        const struct row *row = &l->rows[i];
        const struct document *policy = shelf_policy_in_force(l->remote->shelf, bytes_str(row->policy));
        bool is_wanted = policy != NULL && policy->policy.post_quantum != POST_QUANTUM_UNSET;
        if (strcmp(row->sealing, "once-classical") == 0 || (is_wanted && strcmp(row->sealing, "classical") == 0))
            buf_printf(out, "%s was sealed classically: change its value to protect it from quantum computers.\n",
                       row->name);
    }
}

static void write_recovery(const struct listing *l, struct buf *out)
{
    size_t count = 0;
    for (size_t i = 0; i < l->count && l->name == NULL; i++) {
        const enum recovery_state state = l->rows[i].recovery;
        count += state == RECOVERY_CURRENT || state == RECOVERY_OUTDATED;
        if (state == RECOVERY_MISSING || state == RECOVERY_OUTDATED)
            buf_printf(out, "%s is sealed to %s its policy's recovery keys: store or reseal it.\n", l->rows[i].name,
                       state == RECOVERY_MISSING ? "none of" : "others than");
    }
    if (count > 0)
        buf_printf(out, "Recovery keys can open %zu of these secrets, without the stages and without a log entry.\n",
                   count);
}

static void write_table(const struct listing *l, struct buf *out)
{
    char issued[CLOCK_TEXT_LEN + 1];
    int width = (int)strlen("NAME");
    for (size_t i = 0; i < l->count; i++)
        width = (int)strlen(l->rows[i].name) > width ? (int)strlen(l->rows[i].name) : width;
    if (l->count > 0)
        buf_printf(out, "%-*s  %7s  %-7s  %9s  %-20s  %-14s  %s\n", width, "NAME", "VERSION", "STATE", "BYTES",
                   "ISSUED", "SEALING", "POLICY");
    for (size_t i = 0; i < l->count; i++) {
        const struct row *row = &l->rows[i];
        clock_text(row->issued_ms, issued);
        buf_printf(out, "%-*s  %7" PRIu64 "  %-7s  %9" PRIu64 "  %-20s  %-14s  %s\n", width, row->name, row->version,
                   state_of(l, row), row->size, issued, row->sealing, row->policy);
    }
    write_values_to_change(l, out);
    for (size_t i = 0; i < l->count; i++)
        if (l->rows[i].is_unverified)
            buf_printf(out, "Version %" PRIu64 " of %s has a rebuilt share. Open it once to verify that share.\n",
                       l->rows[i].version, l->rows[i].name);
    write_recovery(l, out);
    if (l->least_version > 1)
        buf_printf(out, "%sAll versions up to %" PRIu64 " are withdrawn.\n",
                   l->count == 0 ? "The secret was removed. " : "", l->least_version - 1);
    if (l->name == NULL && l->count == 0)
        (void)fputs("enfilade: no secrets were found\n", stderr);
}

static int run(struct listing *l)
{
    struct err err = {0};
    struct buf out;
    buf_init(&out, OUTPUT_MAX);
    int rc = find(l, &err);
    if (rc == 0)
        (l->options.json ? write_json : write_table)(l, &out);
    int exit_code = rc == 0 ? cli_print(&out) : cli_fail(&err, l->options.json);
    buf_done(&out);
    free(l->rows);
    remote_close(l->remote);
    return exit_code;
}

int listing_secrets_command(int argc, char **argv)
{
    struct listing l = {.prefix = ""};
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {NAMED_OPTIONS(l.options), {"all", .flag = &l.is_of_all_owners}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), list_help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (words.count > 1)
        return cli_usage("secret list: give at most one prefix");
    if (words.count == 1)
        l.prefix = words.at[0];
    return run(&l);
}

int listing_history_command(int argc, char **argv)
{
    struct listing l = {.prefix = ""};
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {NAMED_OPTIONS(l.options)};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), history_help, &words);
    if (exit_code == CLI_GO)
        exit_code = named_check_operand("history", &words, l.options.json);
    if (exit_code != CLI_GO)
        return exit_code;
    l.name = words.at[0];
    return run(&l);
}
