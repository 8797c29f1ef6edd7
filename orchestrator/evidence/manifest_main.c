/* manifest_main: the program enfilade-manifest, which keeps the XML parser out of all other programs. */
#include "common/base/cleanup.h"
#include "common/base/options.h"
#include "common/evidence/nvidia/nvidia_rim.h"
#include "common/evidence/suggest.h"

#define MANIFEST_MAX (512u * 1024u)

static const char help[] =
    "enfilade-manifest UNIX FILE...\n"
    "\n"
    "Verifies NVIDIA's signed manifests at the time UNIX (seconds since 1970), and prints their reference values as\n"
    "one policy factor. The commands `enfilade policy reference` and `enfilade evidence verify` run this program.\n"
    "\n"
    "Exit codes: 0 done, 2 usage, 3 a manifest is refused.\n";

static int read_manifests(struct verification *q, char **paths)
{
    json_t *to = field_set(q, q->claims.fields, "measurements", json_object());
    json_t *signers = field_set(q, q->claims.fields, "manifest_signers", json_array());
    if (!nvidia_rim_init())
        return err_set(q->err, ERR_INTERNAL, "xmlsec cannot be started");

    for (; *paths != NULL; paths++) {
        CLEANUP(buf_done) struct buf xml;
        int rc = file_read(*paths, MANIFEST_MAX, &xml, q->err);
        if (rc == 0)
            rc = nvidia_rim_read(q, buf_view(&xml), to, signers);
        if (rc != 0)
            return err_wrap(q->err, rc, "%s", *paths);
    }
    return 0;
}

static int print(const json_t *values)
{
    CLEANUP(buf_done) struct buf text = {.max = SUGGEST_MAX};
    suggest_write(evidence_find(bytes_str("nvidia")), values, &text);
    buf_str(&text, "  # manifest_signers needs the collateral that enfilade-collateral fetches for these files\n");

    bool ok = buf_ok(&text) && fwrite(text.p, text.len, 1, stdout) == 1 && fflush(stdout) == 0;
    return ok ? EXIT_DONE : EXIT_INTERNAL;
}

int main(int argc, char **argv)
{
    struct err err = {.code = 0};
    uint64_t now_s;
    bool wants_help = false, wants_version = false;
    const struct cli_option table[] = {{"help", .flag = &wants_help}, {"version", .flag = &wants_version}};
    struct options parser = {.argc = 1, .argv = argv + 1, .table = table, .count = 2};
    /* An option counts only as the sole argument, so that any name can follow the time as a file. */
    bool has_option = argc == 2 && options_next(&parser, NULL) == OPTIONS_MORE;

    if (has_option && wants_help)
        return fputs(help, stdout) == EOF;
    if (has_option && wants_version)
        return puts("enfilade-manifest " ENFILADE_VERSION) == EOF;
    if (argc < 3 || text_u64(argv[1], "UNIX", 0, UINT64_MAX / 1000, &now_s, NULL) != 0) {
        fputs(help, stderr);
        return EXIT_USAGE;
    }

    struct verification q = {.now_ms = now_s * 1000, .err = &err};
    verification_begin(&q);
    int rc = verification_end(&q, read_manifests(&q, argv + 2));

    if (rc != 0)
        fprintf(stderr, "enfilade-manifest: %s\n", err.text);
    int code = rc == 0 ? print(q.claims.fields) : (int)err_exit(rc);
    claims_done(&q.claims);
    return code;
}
