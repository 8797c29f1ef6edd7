/* collateral_main: the program enfilade-collateral, the only one that contacts the hardware vendors. */
#include "common/base/clock.h"
#include "common/base/options.h"
#include "orchestrator/evidence/evidence_file.h"
#include "orchestrator/evidence/vendor_http.h"
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#define OUTPUT_MAX (256u * 1024u * 1024u)

static const char help[] =
    "enfilade-collateral --out FILE [--url SERVICE=URL]... [--json] EVIDENCE...\n"
    "\n"
    "Downloads from the hardware vendors the collateral that nodes need to verify evidence like EVIDENCE. It verifies\n"
    "the collateral and writes it to one file for `enfilade collateral import`. Each EVIDENCE is a file or a\n"
    "directory, and may be of any age.\n"
    "\n"
    "  --out FILE         The output file. It is replaced unless nothing could be downloaded.\n"
    "  --url SERVICE=URL  Use this mirror for the service amd, intel, intel-root or nvidia.\n"
    "  --json             Print the items and their expiry as JSON.\n"
    "\n"
    "The program honours https_proxy. It never follows a URL that appears in evidence.\n"
    "Exit codes: 0 done, 2 usage, 3 evidence or a response is refused, 4 a service does not answer.\n";

struct answer { /* a cached response, because many machines need the same CRL */
    struct answer *next;
    uint8_t question[HASH_LEN];
    struct bytes body, header;
    struct err err;
};

struct run {
    const char *out;
    bool json;
    json_t *urls, *items; /* URLs by service, and expiry times by item name */
    struct answer *answers;
    struct verification owner; /* of the answers */
    struct buf file;
};

static int ask(void *arg, struct verification *q, const struct fetch_request *r, struct bytes *ret_body,
               struct bytes *ret_header)
{
    struct run *run = arg;
    struct answer *a = run->answers;
    const char *url = json_string_value(json_object_get(run->urls, r->service));
    uint8_t question[HASH_LEN];
    struct th *t = th_begin("memo/fetch");
    th_add_str(t, r->service);
    th_add_str(t, r->path);
    th_add(t, r->post);
    th_finish(t, question);
    while (a != NULL && memcmp(a->question, question, HASH_LEN) != 0)
        a = a->next;
    if (a == NULL) {
        a = verification_alloc(&run->owner, sizeof(*a));
        if (a == NULL)
            return err_set(q->err, ERR_NOMEM, "out of memory");
        memcpy(a->question, question, HASH_LEN);
        a->next = run->answers;
        run->answers = a;
        run->owner.err = &a->err;
        fprintf(stderr, "asking %s for %.72s\n", r->service, r->path);
        a->err.code = vendor_http_request(&run->owner, url != NULL ? url : r->default_url, r, &a->body, &a->header);
    }
    *ret_body = a->body;
    if (ret_header != NULL)
        *ret_header = a->header;
    *q->err = a->err;
    return a->err.code;
}

static int keep(void *arg, struct verification *q, const struct piece *item)
{
    struct run *run = arg;
    struct collateral_label label;
    char until[CLOCK_TEXT_LEN + 1];
    TRY(evidence_endorse(item, clock_system_now_ms(), &label, q->err));
    if (json_object_get(run->items, label.name) != NULL)
        return 0;
    TRY(piece_pack(item, &run->file, q->err));
    clock_text(label.expires_ms, until);
    q->is_out_of_memory |= json_object_set_new(run->items, label.name, json_string(until)) != 0;
    if (!run->json)
        printf("%s until %s\n", label.name, until);
    return 0;
}

static int fetch_for(struct run *run, const char *path, struct err *err)
{
    struct evidence_file x = {.format = NULL};
    int rc = evidence_file_open(&x, path, NULL, err);
    if (rc == 0 && x.format->fetch == NULL) {
        fprintf(stderr, "%s: %s has no collateral\n", path, x.format->name);
    } else if (rc == 0) {
        struct verification q = evidence_file_inquiry(&x, clock_system_now_ms(), err);
        verification_begin(&q);
        rc = verification_end(&q, x.format->fetch(&q, &(struct fetcher){ask, keep, run}));
        claims_done(&q.claims);
    }
    evidence_file_close(&x);
    return rc != 0 ? err_wrap(err, rc, "%s", path) : 0;
}

static int report_error(int rc, const struct err *err)
{
    if (rc == 0)
        return EXIT_DONE;
    fprintf(stderr, "enfilade-collateral: %s\n", err->text);
    return (int)err_exit(rc);
}

/* A failure for one machine does not stop the collateral of the others from being renewed. */
static int fetch_all(struct run *run, const char *const *paths)
{
    struct err err = {.code = 0};
    int code = EXIT_DONE;
    for (; *paths != NULL; paths++) {
        err = (struct err){.code = 0};
        int one = report_error(fetch_for(run, *paths, &err), &err);
        code = code != EXIT_DONE ? code : one;
    }
    if (run->file.len > 0)
        TRY(report_error(file_write(run->out, buf_view(&run->file), 0644, &err), &err));
    if (run->json && (json_dumpf(run->items, stdout, 0) != 0 || putchar('\n') == EOF))
        return EXIT_INTERNAL;
    return code;
}

static bool take_url(struct run *run, const char *option)
{
    size_t len = strcspn(option, "=");
    for (const char *const *s = LIST_OF("amd", "intel", "intel-root", "nvidia"); *s != NULL; s++)
        if (option[len] == '=' && bytes_is(BYTES(option, len), *s))
            return json_object_set_new(run->urls, *s, json_string(option + len + 1)) == 0;
    return false;
}

/* paths has space for all arguments and a final NULL. */
static int parse_and_fetch(struct run *run, int argc, char **argv, const char **paths)
{
    const char *url = NULL;
    bool wants_help = false, wants_version = false, ok = true;
    const struct cli_option table[] = {
        {"out", .value = &run->out},         {"url", .value = &url},
        {"json", .flag = &run->json},        {"help", .flag = &wants_help, .letter = 'h'},
        {"version", .flag = &wants_version},
    };
    struct options parser = {
        .argc = argc, .argv = argv, .table = table, .count = sizeof(table) / sizeof(table[0]), .gnu_syntax = true};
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
        } else if (parser.option->value == &url) {
            ok = ok && take_url(run, url);
        }
    }
    if (ok && run->out != NULL && path_count > 0)
        return fetch_all(run, paths);
    fputs(help, stderr);
    return EXIT_USAGE;
}

int main(int argc, char **argv)
{
    struct run run = {.urls = json_object(), .items = json_object()};
    buf_init(&run.file, OUTPUT_MAX);
    const char **paths = calloc((size_t)argc + 1, sizeof(*paths));
    int code = paths != NULL ? parse_and_fetch(&run, argc - 1, argv + 1, paths) : EXIT_INTERNAL;
    free(paths);
    buf_done(&run.file);
    verification_release(&run.owner);
    json_decref(run.urls);
    json_decref(run.items);
    return code;
}
