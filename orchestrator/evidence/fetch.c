/* fetch: the program enfilade-collateral, the only one that speaks to the vendors. */
#include "common/base/clock.h"
#include "orchestrator/evidence/exhibit.h"
#include "orchestrator/evidence/http.h"
#include <getopt.h>
#include <jansson.h>
#include <string.h>

#define OUTPUT_MAX (256u * 1024u * 1024u)

static const char help[] =
    "enfilade-collateral --out FILE [--url SERVICE=URL]... [--json] EVIDENCE...\n"
    "\n"
    "Fetches from the vendors what nodes need to judge such evidence, verifies it, and writes it\n"
    "into one file for `enfilade collateral import`. EVIDENCE is a file or folder, of any age.\n"
    "\n"
    "  --out FILE         replaced by what could be fetched, unless that is nothing\n"
    "  --url SERVICE=URL  a mirror in the place of amd, intel, intel-root or nvidia\n"
    "  --json             print the items and their expiry as JSON\n"
    "\n"
    "https_proxy is honoured. No address that stands in evidence is followed.\n"
    "Exit codes: 0 done, 2 usage, 3 evidence or an answer is refused, 4 a service does not answer.\n";

struct answer { /* a thousand machines need the same CRL */
    struct answer *next;
    uint8_t question[HASH_LEN];
    struct bytes body, header;
    struct err err;
};

struct run {
    const char *out;
    bool json;
    json_t *urls, *items; /* by service; expiry by name */
    struct answer *answers;
    struct inquiry owner; /* of the answers */
    struct buf file;
};

static uint64_t now_ms(void)
{
    struct clock clock = clock_system();
    return clock.now_ms(clock.arg);
}

static int ask(void *arg, struct inquiry *q, const struct fetch_request *r, struct bytes *ret_body,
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
        a = inquiry_alloc(&run->owner, sizeof(*a));
        if (a == NULL)
            return err_set(q->err, ERR_NOMEM, "out of memory");
        memcpy(a->question, question, HASH_LEN);
        a->next = run->answers;
        run->answers = a;
        run->owner.err = &a->err;
        fprintf(stderr, "asking %s for %.72s\n", r->service, r->path);
        a->err.code = http_ask(&run->owner, url != NULL ? url : r->usual_url, r, &a->body, &a->header);
    }
    *ret_body = a->body;
    if (ret_header != NULL)
        *ret_header = a->header;
    *q->err = a->err;
    return a->err.code;
}

static int keep(void *arg, struct inquiry *q, const struct piece *item)
{
    struct run *run = arg;
    struct collateral_label label;
    char until[CLOCK_TEXT_LEN + 1];
    TRY(evidence_endorse(item, now_ms(), &label, q->err));
    if (json_object_get(run->items, label.name) != NULL)
        return 0;
    TRY(piece_pack(item, &run->file, q->err));
    clock_text(label.expires_ms, until);
    q->lacks_memory |= json_object_set_new(run->items, label.name, json_string(until)) != 0;
    if (!run->json)
        printf("%s until %s\n", label.name, until);
    return 0;
}

static int fetch_for(struct run *run, const char *path, struct err *err)
{
    struct exhibit x = {.format = NULL};
    int rc = exhibit_open(&x, path, NULL, err);
    if (rc == 0 && x.format->fetch == NULL) {
        fprintf(stderr, "%s: %s has no collateral\n", path, x.format->name);
    } else if (rc == 0) {
        struct inquiry q = exhibit_inquiry(&x, now_ms(), err);
        inquiry_begin(&q);
        rc = inquiry_end(&q, x.format->fetch(&q, &(struct fetcher){ask, keep, run}));
        claims_done(&q.claims);
    }
    exhibit_close(&x);
    return rc != 0 ? err_wrap(err, rc, "%s", path) : 0;
}

static int tell(int rc, const struct err *err)
{
    if (rc == 0)
        return EXIT_DONE;
    fprintf(stderr, "enfilade-collateral: %s\n", err->text);
    return (int)err_exit(rc);
}

/* One machine's trouble does not keep the collateral of the others from being renewed. */
static int fetch_all(struct run *run, char **paths)
{
    struct err err = {.code = 0};
    int code = EXIT_DONE;
    for (; *paths != NULL; paths++) {
        err = (struct err){.code = 0};
        int one = tell(fetch_for(run, *paths, &err), &err);
        code = code != EXIT_DONE ? code : one;
    }
    if (run->file.len > 0)
        TRY(tell(file_write(run->out, buf_view(&run->file), 0644, &err), &err));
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

static int parse_and_fetch(struct run *run, int argc, char **argv)
{
    static const struct option options[] = {
        {"out", required_argument, NULL, 'o'}, {"url", required_argument, NULL, 'u'}, {"json", no_argument, NULL, 'j'},
        {"help", no_argument, NULL, 'h'},      {"version", no_argument, NULL, 'v'},   {0},
    };
    bool ok = true;
    for (int c; (c = getopt_long(argc, argv, "h", options, NULL)) != -1;) {
        if (c == 'h' || c == 'v')
            return fputs(c == 'h' ? help : "enfilade-collateral " ENFILADE_VERSION "\n", stdout) == EOF;
        run->out = c == 'o' ? optarg : run->out;
        run->json |= c == 'j';
        ok = ok && c != '?' && (c != 'u' || take_url(run, optarg));
    }
    if (ok && run->out != NULL && optind < argc)
        return fetch_all(run, argv + optind);
    fputs(help, stderr);
    return EXIT_USAGE;
}

int main(int argc, char **argv)
{
    struct run run = {.urls = json_object(), .items = json_object()};
    buf_init(&run.file, OUTPUT_MAX);
    int code = parse_and_fetch(&run, argc, argv);
    buf_done(&run.file);
    inquiry_release(&run.owner);
    json_decref(run.urls);
    json_decref(run.items);
    return code;
}
