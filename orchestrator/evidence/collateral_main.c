/* collateral_main: the program enfilade-collateral, the only one that contacts the hardware vendors. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/option_repeats.h"
#include "common/collateral/collateral_file.h"
#include "orchestrator/evidence/evidence_file.h"
#include "orchestrator/evidence/fetch_run.h"
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define KEPT_MAX 4096u /* samples in the directory of --keep */

static const char help[] =
    "enfilade-collateral --out FILE [options] EVIDENCE...\n"
    "\n"
    "Downloads from the hardware vendors the collateral that nodes need to verify evidence like EVIDENCE. It verifies\n"
    "the collateral and writes it to one file for `enfilade collateral import`. Each EVIDENCE is a file or a\n"
    "directory, and may be of any age. It may also be a manifest of NVIDIA (*.xml). The program warns of EVIDENCE\n"
    "whose firmware the nodes refuse by default.\n"
    "\n"
    "  --out FILE         The output file. It is replaced unless nothing could be downloaded.\n"
    "  --samples DIR      Use each entry of this directory as EVIDENCE, if the directory exists.\n"
    "  --missing FILE     Also use the evidence from `enfilade collateral missing --out FILE`. Anybody can have sent\n"
    "                     it, so a failure is only a warning, unless a service is down.\n"
    "  --keep DIR         Save the evidence of --missing here if its collateral must be renewed, and use what\n"
    "                     earlier runs saved.\n"
    "  --manifests DIR    Download the manifests for the driver and the VBIOS of each GPU into this directory.\n"
    "  --url SERVICE=URL  Use this mirror for the service amd, intel, intel-root, nvidia or nvidia-rim. A PCCS that\n"
    "                     is given for intel also replaces intel-root.\n"
    "  --json             Print the items and their expiry as JSON.\n"
    "\n"
    "The program honours https_proxy. It never follows a URL that appears in evidence.\n"
    "It gives up on a service after three failures in a row, and on all after 40 minutes, and writes what it has.\n"
    "Exit codes: 0 done, 2 usage, 3 evidence or a response is refused, 4 a service does not answer.\n";

struct command {
    const char *out, *samples, *missing, *keep, *manifests;
    struct fetch_run run;
    json_t *renewed; /* as keys, the items for which later runs have a sample */
    size_t kept_count;
    int exit_code; /* of the first failure */
};

/* A failure for one machine does not stop the collateral of the others from being renewed. */
static void report(struct command *c, int rc, const struct err *err)
{
    if (rc == 0)
        return;
    fprintf(stderr, "enfilade-collateral: %s\n", err->text);
    if (c->exit_code == EXIT_DONE)
        c->exit_code = (int)err_exit(rc);
}

/* ---- the operator's samples */

static int fetch_for_manifest(struct command *c, struct bytes xml, struct err *err)
{
    struct piece piece = {.format = bytes_str("nvidia")};
    piece_add(&piece, "manifest.xml", xml);
    return fetch_run_piece(&c->run, &piece, err);
}

static int save_manifest(struct command *c, const char *id, struct err *err)
{
    char name[NAME_MAX], path[PATH_MAX];
    struct bytes xml;
    (void)snprintf(name, sizeof(name), "%s.xml", id);
    TRY(fetch_run_manifest(&c->run, id, &xml, err));

    TRY(file_make_folder(c->manifests, 0755, err));
    TRY(file_join(c->manifests, name, path, sizeof(path), err));
    TRY(file_write(path, xml, 0644, err));
    return fetch_for_manifest(c, xml, err);
}

static int save_manifests(struct command *c, const struct evidence_file *x, struct err *err)
{
    struct verification q = evidence_file_inquiry(x, clock_system_now_ms(), err);
    int rc = evidence_verify(x->format, &q);
    const json_t *ids = claims_at(&q.claims, "manifests");
    if (rc == 0 && json_array_size(ids) == 0)
        fputs("enfilade-collateral: a device does not name its manifests, so download them by hand\n", stderr);
    for (size_t i = 0; rc == 0 && i < json_array_size(ids); i++)
        rc = save_manifest(c, json_string_value(json_array_get(ids, i)), err);
    claims_done(&q.claims);
    return rc;
}

static void warn_of_firmware(const char *path, const char *finding, const char *status)
{
    fprintf(stderr,
            "enfilade-collateral: warning: %s: %s%s. By default the nodes refuse this machine, so have its firmware "
            "updated\n",
            path, finding, status);
}

/* Verifies the sample with the new collateral, and reports only what concerns its TCB. */
static void check_firmware(const struct command *c, const struct evidence_file *x, const char *path)
{
    struct err why = {.code = 0};
    struct verification q = evidence_file_inquiry(x, clock_system_now_ms(), &why);
    q.collateral = collateral_set_source(c->run.set);
    const int rc = evidence_verify(x->format, &q);
    if (q.claims.failed == CHECK_TCB || q.claims.failed == CHECK_REVOCATION)
        warn_of_firmware(path, why.text, "");

    const char *status = claims_text(&q.claims, "tcb_status");
    if (rc == 0 && status != NULL && !str_equal(status, "UpToDate"))
        warn_of_firmware(path, "Intel's verdict on its firmware is ", status);
    for (size_t i = 0; i < q.claims.caveat_count; i++)
        if (q.claims.caveats[i]->check == CHECK_TCB)
            warn_of_firmware(path, q.claims.caveats[i]->words, "");
    claims_done(&q.claims);
}

static int fetch_for_file(struct command *c, struct evidence_file *x, const char *path, struct err *err)
{
    struct bytes xml;
    if (fnmatch("*.@(xml|swidtag)", path, FNM_EXTMATCH | FNM_CASEFOLD) == 0) {
        TRY(evidence_file_read(x, path, &xml, err));
        return fetch_for_manifest(c, xml, err);
    }

    TRY(evidence_file_open(x, path, NULL, err));
    if (evidence_verifier_of(x->format)->fetch == NULL) {
        fprintf(stderr, "%s: %s has no collateral\n", path, x->format->name);
        return 0;
    }

    int rc = fetch_run_piece(&c->run, &x->piece, err);
    (void)json_object_update(c->renewed, c->run.renewable);
    if (rc == 0)
        check_firmware(c, x, path);
    if (rc == 0 && c->manifests != NULL && x->format->manifests != NULL)
        return save_manifests(c, x, err);
    return rc;
}

static size_t fetch_for_paths(struct command *c, const char *const *paths)
{
    size_t count = 0;
    for (; paths[count] != NULL; count++) {
        CLEANUP(evidence_file_close) struct evidence_file x = {.format = NULL};
        struct err err = {.code = 0};
        int rc = fetch_for_file(c, &x, paths[count], &err);
        if (rc != 0)
            report(c, err_wrap(&err, rc, "%s", paths[count]), &err);
    }
    return count;
}

static size_t fetch_for_directory(struct command *c, const char *directory)
{
    CLEANUP(evidence_file_close) struct evidence_file x = {.folder = directory};
    struct err err = {.code = 0};
    const char **paths = NULL;
    if (directory == NULL || (access(directory, F_OK) != 0 && errno == ENOENT))
        return 0;

    int rc = evidence_file_list(&x, "[!.]*", &paths, &err);
    size_t count = rc == 0 ? fetch_for_paths(c, paths) : 0;
    report(c, rc, &err);
    return count;
}

/* ---- the nodes' samples */

/* Saves the sample under the name of an item that no other sample renews. */
static int keep_sample(struct command *c, const struct piece *sample, struct err *err)
{
    char hidden[PATH_MAX + 8], path[PATH_MAX];
    void *at = json_object_iter(c->run.renewable);
    while (at != NULL && json_object_get(c->renewed, json_object_iter_key(at)) != NULL)
        at = json_object_iter_next(c->run.renewable, at);
    if (c->keep == NULL || at == NULL)
        return 0;

    (void)json_object_update(c->renewed, c->run.renewable);
    TRY(file_join(c->keep, json_object_iter_key(at), path, sizeof(path), err));
    if (access(path, F_OK) == 0)
        return 0;
    if (c->kept_count++ >= KEPT_MAX)
        return err_set(err, ERR_FULL, "%s has %u samples: remove those of retired machines", c->keep, KEPT_MAX);

    TRY(file_make_folder(c->keep, 0755, err));

    /* The sample is written under a hidden name and then renamed, so that no later run reads an incomplete one. */
    (void)snprintf(hidden, sizeof(hidden), "%s/.XXXXXX", c->keep);
    if (mkdtemp(hidden) == NULL)
        return file_fault(c->keep, errno, "written", err);
    TRY(evidence_file_write(sample, hidden, err));
    return rename(hidden, path) == 0 ? 0 : file_fault(path, errno, "written", err);
}

static void fetch_for_sample(struct command *c, const struct msg_piece *m)
{
    struct err err = {.code = 0};
    struct piece sample;
    if (piece_view(m, &sample, &err) == 0 && fetch_run_piece(&c->run, &sample, &err) == 0)
        report(c, keep_sample(c, &sample, &err), &err);
    else
        fprintf(stderr, "enfilade-collateral: warning: evidence in %s is skipped: %s\n", c->missing, err.text);
}

static int fetch_for_missing(struct command *c, struct err *err)
{
    CLEANUP(buf_done) struct buf file;
    TRY(file_read(c->missing, 2 * COLLATERAL_SET_BYTES_MAX, &file, err));

    for (struct cursor left = {buf_view(&file)}; left.left.len > 0;) {
        CLEANUP_POINTER(message_free) struct message *batch = NULL;
        if (collateral_file_next_batch(&left, &batch, NULL) != 0)
            return err_set(err, ERR_USAGE, "%s is not from `enfilade collateral missing --out`", c->missing);
        for (size_t i = 0; i < batch->pieces.pieces.count; i++)
            fetch_for_sample(c, &batch->pieces.pieces.at[i]);
    }
    return 0;
}

/* ---- the command line */

static int fetch_all(struct command *c, const char *const *paths)
{
    struct err err = {.code = 0};
    (void)fetch_for_paths(c, paths);
    (void)fetch_for_directory(c, c->samples);
    c->kept_count = fetch_for_directory(c, c->keep);

    if (c->missing != NULL)
        report(c, fetch_for_missing(c, &err), &err);

    if (c->run.file.len > 0) {
        int rc = file_write(c->out, buf_view(&c->run.file), 0644, &err);
        report(c, rc, &err);
        if (rc != 0)
            return (int)err_exit(rc);
    }

    if (c->run.is_quiet && (json_dumpf(c->run.items, stdout, 0) != 0 || putchar('\n') == EOF))
        return EXIT_INTERNAL;
    return c->exit_code == EXIT_DONE && c->run.has_outage ? EXIT_UNAVAILABLE : c->exit_code;
}

static bool take_url(struct fetch_run *run, const char *option)
{
    size_t len = strcspn(option, "=");
    for (const char *const *s = LIST_OF("amd", "intel", "intel-root", "nvidia", "nvidia-rim"); *s != NULL; s++)
        if (option[len] == '=' && bytes_is(BYTES(option, len), *s))
            return json_object_set_new(run->urls, *s, json_string(option + len + 1)) == 0;
    return false;
}

/* paths has space for all arguments and a final NULL. */
static int parse_and_fetch(struct command *c, int argc, char **argv, const char **paths)
{
    struct cli_list urls = {.count = 0};
    bool wants_help = false, wants_version = false, ok = true;
    const struct cli_option table[] = {
        {"out", .value = &c->out},
        {"samples", .value = &c->samples},
        {"missing", .value = &c->missing},
        {"keep", .value = &c->keep},
        {"manifests", .value = &c->manifests},
        {"url", .list = &urls, .keys = &(const struct cli_keys){.first_counts = false}},
        {"json", .flag = &c->run.is_quiet},
        {"help", .flag = &wants_help, .letter = 'h'},
        {"version", .flag = &wants_version},
    };
    struct options parser = {.argc = argc, .argv = argv, .table = table, .count = COUNT_OF(table), .gnu_syntax = true};
    struct err err = {.code = 0};
    size_t path_count = 0;

    for (int rc; (rc = options_next(&parser, &err)) != 0;) {
        if (wants_help || wants_version)
            return fputs(wants_help ? help : "enfilade-collateral " ENFILADE_VERSION "\n", stdout) == EOF;
        if (rc != OPTIONS_MORE) {
            fprintf(stderr, "enfilade-collateral: %s\n", err.text);
            ok = false;
        } else if (parser.option == NULL) {
            paths[path_count++] = parser.text;
        }
    }

    option_repeats_print(&parser, "enfilade-collateral");
    for (size_t i = 0; ok && i < urls.count; i++)
        ok = take_url(&c->run, urls.at[i]);

    bool has_input = path_count > 0 || c->samples != NULL || c->missing != NULL || c->keep != NULL;
    if (ok && c->out != NULL && has_input)
        return fetch_all(c, paths);
    fputs(help, stderr);
    return EXIT_USAGE;
}

int main(int argc, char **argv)
{
    struct command c = {.renewed = json_object()};
    fetch_run_init(&c.run);
    const char **paths = calloc((size_t)argc + 1, sizeof(*paths));
    int code = paths != NULL ? parse_and_fetch(&c, argc - 1, argv + 1, paths) : EXIT_INTERNAL;

    free(paths);
    fetch_run_done(&c.run);
    json_decref(c.renewed);
    return code;
}
