/* reseal: enfilade reseal: a batch of envelopes, one after the other. */
#include "common/base/file.h"
#include "orchestrator/admin/admin.h"
#include "orchestrator/admin/loader/envelope_index.h"
#include "orchestrator/admin/reseal/next_generation.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/base/words.h"
#include "orchestrator/cli/json.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/file.h>
#include <unistd.h>

static const char help[] =
    "enfilade reseal --owner-key FILE --out DIR [options] FILE|DIR...\n"
    "\n"
    "Opens this owner's envelopes by ordinary walks, and seals each anew for today's roster as "
    "its\n"
    "next generation. Members that left or were revoked are replaced; rotated ones get their new\n"
    "key. Exposed envelopes, which `network status` names, get shares that are bound to their\n"
    "template. Run it where the policies let a workload open them. To resume, run it again.\n"
    "A DIR may hold any number of them; its folder `envelopes` belongs to it.\n"
    "\n"
    "  --owner-key FILE     Ed25519 key (PEM) that signed them\n"
    "  --out DIR            for the new envelopes and payloads; publish them from there\n"
    "  --replace OLD[=NEW]  replace this node too; by NEW, or by any that fits. Several times\n"
    "  --drop NODE          leave its place empty. Several times\n"
    "  --all                also envelopes whose members stay\n"
    "  --newest             these are the newest generations, as in a server's own folder: ask no\n"
    "                       server about those that stay. For thousands of envelopes\n"
    "  --expires SPAN       default: when the old envelope does\n"
    "  --dry-run            say what would change; open and write nothing\n"
    "  --config FILE        client.yaml; its list of operations is not used\n"
    "  --json               one object a line for each envelope\n"
    "\n"
    "It goes on after a failure. Exit code: 0, or the highest of the envelopes that failed.\n";

#define PER_CLIENT 256 /* envelopes, then its shelf is emptied */
#define MANY 1000      /* envelopes: more questions than a server answers in a minute */
#define TRIES 8        /* the pauses double: a minute in all, which nodes count their rates by */
#define PAUSE_MS 500u

static const char *const outcomes[] = {[NEXT_GENERATION_UNCHANGED] = "unchanged",
                                       [NEXT_GENERATION_EXISTS] = "done before",
                                       [NEXT_GENERATION_DUE] = "due",
                                       [NEXT_GENERATION_CREATED] = "resealed"};

struct batch {
    const char *config, *owner_key, *expires;
    struct cli_list inputs, replace, drop;
    bool json, is_newest;

    struct next_generation_options terms;
    struct ed25519_key *owner;
    int lock;
    struct envelope_index envelopes;
    bool is_member[MEMBER_OVERRIDES_MAX]; /* of any of them: the node that this wish names */
    size_t count, done, others, failed, had[NEXT_GENERATION_CREATED + 1];
    size_t bound, exposed;
    struct enf *e;
    int exit_code;
};

/* ---- what is asked */

static int add_wish(struct member_overrides *all, const char *text, bool drop, struct err *err)
{
    const char *option = drop ? "--drop" : "--replace";
    size_t len = strcspn(text, drop ? "" : "=");
    struct member_override *w = &all->at[all->count++];
    if (!name_ok(BYTES(text, len)) || (text[len] != '\0' && !name_ok(bytes_str(text + len + 1))))
        return err_set(err, ERR_USAGE, "%s: '%s' is no name of a node", option, text);
    *w = (struct member_override){.drop = drop};
    memcpy(w->node, text, len);
    words_copy(w->successor, sizeof(w->successor), text[len] != '\0' ? text + len + 1 : "");
    for (const struct member_override *other = all->at; other < w; other++)
        if (strcmp(other->node, w->node) == 0)
            return err_set(err, ERR_USAGE, "%s: %s is named twice", option, w->node);
    return 0;
}

static bool is_own(void *arg, const struct envelope_header *c)
{
    const struct batch *b = arg;
    uint8_t owner[ED25519_PUBLIC_LEN];
    ed25519_key_public(b->owner, owner);
    return memcmp(c->owner, owner, sizeof(owner)) == 0;
}

static bool count_other(void *arg, const struct envelope_header *c)
{
    struct batch *b = arg;
    bool is_other = !is_own(b, c);
    b->others += is_other;
    return !is_other;
}

static bool is_member(const struct envelope *e, const char *node)
{
    for (size_t s = 0; s < e->stage_count; s++)
        for (size_t m = 0; m < e->stages[s].count; m++)
            if (strcmp(e->stages[s].members[m].node, node) == 0)
                return true;
    return false;
}

static int count_job(void *arg, const struct indexed_envelope *e, struct err *err)
{
    struct batch *b = arg;
    (void)err;
    b->count++;
    for (size_t i = 0; i < b->terms.overrides.count; i++)
        b->is_member[i] |= is_member(&e->document->envelope, b->terms.overrides.at[i].node);
    return 0;
}

/* All are read once before the first is opened: a mistake shows now, not after hours. */
static int read_jobs(struct batch *b, struct err *err)
{
    b->envelopes.is_quiet = b->json;
    for (size_t i = 0; i < b->inputs.count; i++)
        TRY(envelope_index_add_path(&b->envelopes, b->inputs.at[i], err));
    TRY(envelope_index_each(&b->envelopes, NULL, count_other, count_job, b, err));
    if (b->count == 0)
        return err_set(err, ERR_USAGE, "of the %zu envelopes there, none is signed by %s", b->others, b->owner_key);
    return 0;
}

/* Two runs would make two envelopes of one generation. */
static int lock_folder(struct batch *b, struct err *err)
{
    const char *folder = b->terms.folder;
    TRY(file_make_folder(folder, 0755, err));
    b->lock = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (b->lock < 0 || access(folder, W_OK) != 0)
        return file_fault(folder, errno, "written", err);
    if (flock(b->lock, LOCK_EX | LOCK_NB) != 0)
        return err_set(err, ERR_BUSY, "another reseal writes to %s: let it end", folder);
    return 0;
}

static int prepare(struct batch *b, struct err *err)
{
    struct member_overrides *overrides = &b->terms.overrides;
    for (size_t i = 0; i < b->replace.count; i++)
        TRY(add_wish(overrides, b->replace.at[i], false, err));
    for (size_t i = 0; i < b->drop.count; i++)
        TRY(add_wish(overrides, b->drop.at[i], true, err));
    if (b->expires != NULL)
        TRY(cli_span(b->expires, "expires", &b->terms.span_ms, err));
    TRY(secret_setup(err));
    TRY(ed25519_key_load(b->owner_key, &b->owner, err));
    b->terms.owner = b->owner;
    TRY(read_jobs(b, err));
    for (size_t i = 0; i < overrides->count; i++)
        if (!b->is_member[i])
            (void)fprintf(stderr, "enfilade: none of these is sealed to %s\n", overrides->at[i].node);
    if (b->count > MANY && !b->is_newest && !b->terms.all && !b->json)
        (void)fprintf(stderr, "enfilade: a server is asked about each of the %zu; --newest is faster\n", b->count);
    return b->terms.dry_run ? 0 : lock_folder(b, err);
}

/* ---- the batch */

static void put_line(const struct document *d, const struct next_generation *s, const struct err *failure)
{
    struct buf line;
    struct json j;
    buf_init(&line, (size_t)8 * ERR_TEXT_MAX);
    json_start(&j, &line);
    json_open(&j, NULL, '{');
    json_text(&j, "id", d->name);
    json_text(&j, "operation", d->envelope.operation);
    json_text(&j, "outcome", failure != NULL ? "failed" : outcomes[s->outcome]);
    if (failure != NULL)
        json_text(&j, "error", err_name(failure->code));
    else
        json_number(&j, "generation", s->generation);
    json_text(&j, "text", failure != NULL ? failure->text : s->members.changes);
    if (failure == NULL) {
        json_flag(&j, "was_exposed", s->binds);
        json_flag(&j, "exposed", s->stays_exposed);
    }
    json_close(&j, '}');
    buf_str(&line, "\n");
    (void)cli_print(&line);
}

static const char *exposure_words(const struct next_generation *s)
{
    if (s->binds)
        return "; the generation before is exposed";
    return s->stays_exposed ? "; it is exposed" : "";
}

static void report(const struct batch *b, const struct document *d, const struct next_generation *s,
                   const struct err *failure)
{
    if (b->json) {
        put_line(d, s, failure);
        return;
    }
    printf("%zu/%zu %s %s: ", b->done, b->count, d->name, d->envelope.operation);
    if (failure != NULL)
        printf("failed: %s\n", failure->text);
    else
        printf("%s, generation %" PRIu64 "%s%s%s\n", outcomes[s->outcome], s->generation,
               s->members.changes[0] != '\0' ? ": " : "", s->members.changes, exposure_words(s));
}

static void run_job(struct batch *b, const struct indexed_envelope *job)
{
    struct next_generation s;
    struct err why;
    for (unsigned tries = 1;; tries++) {
        why = (struct err){0};
        int rc = next_generation_make(b->e, &b->terms, job->note, job->document, &s, &why);
        why.code = rc;
        if (tries == TRIES || (rc != ERR_RATE && rc != ERR_BUSY && (rc != ERR_STALE || tries > 1)))
            break;
        loop_pause(b->e->loop, PAUSE_MS << (tries - 1));
    }
    report(b, job->document, &s, why.code != 0 ? &why : NULL);
    (void)fflush(stdout);
    if (why.code == 0) {
        b->had[s.outcome]++;
        b->bound += s.binds && s.outcome != NEXT_GENERATION_DUE;
        b->exposed += s.stays_exposed;
        b->terms.is_newest = b->is_newest; /* now this client has roster and status from a server */
        return;
    }
    b->failed++;
    if ((int)err_exit(why.code) > b->exit_code)
        b->exit_code = (int)err_exit(why.code);
}

static int on_job(void *arg, const struct indexed_envelope *job, struct err *err)
{
    struct batch *b = arg;
    if (b->done++ % PER_CLIENT == 0) {
        open_free(b->e);
        b->e = NULL;
        b->terms.is_newest = false;
        TRY(open_new(cli_config(b->config), &b->e, err));
        depot_save_no_envelopes(b->e->depot);
    }
    run_job(b, job);
    return 0;
}

static int run(struct batch *b, struct err *err)
{
    TRY(prepare(b, err));
    b->envelopes.is_quiet = true; /* each has its line */
    TRY(envelope_index_each(&b->envelopes, NULL, is_own, on_job, b, err));
    enum next_generation_outcome work = b->terms.dry_run ? NEXT_GENERATION_DUE : NEXT_GENERATION_CREATED;
    (void)fprintf(stderr, "enfilade: %zu %s, %zu done before, %zu unchanged, %zu failed, %zu of other owners\n",
                  b->had[work], outcomes[work], b->had[NEXT_GENERATION_EXISTS], b->had[NEXT_GENERATION_UNCHANGED],
                  b->failed, b->others);
    if (b->had[NEXT_GENERATION_CREATED] > 0)
        (void)fprintf(stderr, "enfilade: next, publish what is in %s\n", b->terms.folder);
    if (b->bound > 0)
        (void)fprintf(stderr,
                      "enfilade: %zu stay exposed until the old generations are withdrawn: after "
                      "publishing, run `enfilade document status --withdraw-older`\n",
                      b->bound);
    if (b->exposed > 0)
        (void)fprintf(stderr,
                      "enfilade: warning: the owner key alone can move %zu of them to a weaker "
                      "template. Raise the network to level %u, and run this again\n",
                      b->exposed, LEVEL_BOUND);
    return 0;
}

int verb_reseal(int argc, char **argv)
{
    struct batch b = {.lock = -1};
    struct err err = {0};
    const struct cli_option options[] = {
        {"owner-key", .value = &b.owner_key}, {"out", .value = &b.terms.folder},
        {"replace", .list = &b.replace},      {"drop", .list = &b.drop},
        {"all", .flag = &b.terms.all},        {"newest", .flag = &b.is_newest},
        {"expires", .value = &b.expires},     {"dry-run", .flag = &b.terms.dry_run},
        {"config", .value = &b.config},       {"json", .flag = &b.json},
    };
    int code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &b.inputs);
    if (code != CLI_GO)
        return code;
    if (b.owner_key == NULL || b.terms.folder == NULL || b.inputs.count == 0)
        return cli_usage("reseal: --owner-key, --out and envelopes or their folder are needed");
    code = run(&b, &err) == 0 ? b.exit_code : cli_fail(&err, b.json);
    open_free(b.e);
    envelope_index_done(&b.envelopes);
    ed25519_key_free(b.owner);
    if (b.lock >= 0)
        (void)close(b.lock);
    return code;
}
