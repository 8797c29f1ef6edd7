/* jwt_main: the program enfilade-jwt, an attester that obtains evidence from the platform that it runs on. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/macros.h"
#include "common/base/option_repeats.h"
#include "common/evidence/jwt/jwt.h"
#include "common/evidence/kit/jws.h"
#include "orchestrator/jwt/guest_evidence.h"
#include "orchestrator/jwt/issuers.h"
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const char help[] =
    "enfilade-jwt PLATFORM [options] FORMAT DIR\n"
    "enfilade-jwt binding\n"
    "\n"
    "Obtains a signed token as evidence for one visit. A workload runs it as its attester:\n"
    "\n"
    "  attester: {kind: command, command: [enfilade-jwt, kubernetes]}\n"
    "\n"
    "It reads the visit's 64 bytes from stdin. If FORMAT is jwt, it writes DIR/token.jwt. PLATFORM is kubernetes,\n"
    "confidential-space or github. With `binding`, it only prints the text that a token must carry, for your own\n"
    "attester.\n"
    "\n"
    "With the PLATFORM confidential-containers, it writes the hardware's evidence instead, if FORMAT is the pod's\n"
    "own: tdx or snp.\n"
    "\n"
    "  --server URL        The Kubernetes API server. Default: the one in the pod's environment.\n"
    "                      For confidential-containers, the guest's API. Default: http://127.0.0.1:8006.\n"
    "  --credentials DIR   The directory with the pod's `token` and `ca.crt`. Default: where Kubernetes mounts them.\n"
    "  --ca FILE           Trust only these CAs for the connection to Kubernetes or GitHub.\n"
    "  --socket PATH       The socket of the Confidential Space launcher. Default: where the launcher mounts it.\n"
    "\n"
    "Exit codes: 0 done, 2 usage or configuration, 4 the platform gave no evidence.\n";

static int read_bind(uint8_t ret[JWT_BIND_LEN], struct err *err)
{
    CLEANUP(buf_done) struct buf bind = {.max = 2 * JWT_BIND_LEN};
    if (io_read_all(STDIN_FILENO, &bind) != 0 || bind.len != JWT_BIND_LEN)
        return err_set(err, ERR_USAGE, "expected exactly %d bytes on stdin", JWT_BIND_LEN);

    memcpy(ret, bind.p, JWT_BIND_LEN);
    return 0;
}

static int read_binding(char ret[JWT_BINDING_MAX], struct err *err)
{
    uint8_t bind[JWT_BIND_LEN] = {0};
    TRY(read_bind(bind, err));
    jwt_binding(bind, ret);
    return 0;
}

static int write_token(struct verification *q, const struct issuer *from, const struct issuer_options *o,
                       const char *directory)
{
    char binding[JWT_BINDING_MAX], path[PATH_MAX];
    struct bytes token;
    struct jws parsed;

    TRY(read_binding(binding, q->err));
    TRY(file_join(directory, "token.jwt", path, sizeof(path), q->err));
    TRY(from->ask(q, o, binding, &token));

    if (jws_read(q, token, &parsed) != 0)
        return err_set(q->err, ERR_UNAVAILABLE, "the answer contains no JWT");
    return file_write(path, token, 0600, q->err);
}

static int write_guest_evidence(struct verification *q, const struct issuer_options *o, const char *format,
                                const char *directory)
{
    uint8_t bind[JWT_BIND_LEN] = {0};
    struct bytes json;
    struct piece piece;

    TRY(read_bind(bind, q->err));
    TRY(issuer_ask_guest(q, o, BYTES_OF(bind), &json));
    if (guest_evidence_read(q, json, &piece) != 0)
        return err_wrap(q->err, ERR_UNAVAILABLE, "the guest's answer");
    if (!bytes_is(piece.format, format))
        return 0;

    for (size_t i = 0; i < piece.count; i++) {
        char path[PATH_MAX];
        if (snprintf(path, sizeof(path), "%s/%.*s", directory, PRINTF_BYTES(piece.parts[i].name)) >= PATH_MAX)
            return err_set(q->err, ERR_USAGE, "the path of DIR is too long");
        TRY(file_write(path, piece.parts[i].data, 0600, q->err));
    }
    return 0;
}

/* Writes nothing for a format that the platform does not have. */
static int attest(struct verification *q, const struct cli_list *words, const struct issuer_options *o)
{
    const char *platform = words->count == 3 ? words->at[0] : "";
    const struct issuer *from = issuer_find(platform);
    const bool is_guest = str_equal(platform, "confidential-containers");
    if (from == NULL && !is_guest)
        return err_set(
            q->err, ERR_USAGE,
            "expected kubernetes, confidential-containers, confidential-space or github, then FORMAT and DIR");

    const char *format = words->at[1], *directory = words->at[2];
    if (is_guest && (str_equal(format, "tdx") || str_equal(format, "snp")))
        return write_guest_evidence(q, o, format, directory);
    if (from != NULL && str_equal(format, "jwt"))
        return write_token(q, from, o, directory);
    return 0;
}

static int run(const struct cli_list *words, const struct issuer_options *o, struct err *err)
{
    char binding[JWT_BINDING_MAX];
    if (words->count == 1 && str_equal(words->at[0], "binding")) {
        TRY(read_binding(binding, err));
        if (puts(binding) == EOF || fflush(stdout) != 0)
            return err_set(err, ERR_IO, "cannot write to stdout");
        return 0;
    }

    struct verification q = {.err = err};
    verification_begin(&q);
    int rc = verification_end(&q, attest(&q, words, o));
    claims_done(&q.claims);
    return rc;
}

int main(int argc, char **argv)
{
    struct issuer_options o = {.server = NULL};
    struct cli_list words = {.count = 0};
    struct err err = {.code = 0};
    bool wants_help = false, wants_version = false;
    const struct cli_option table[] = {
        {"server", .value = &o.server},
        {"credentials", .value = &o.credentials},
        {"ca", .value = &o.ca},
        {"socket", .value = &o.socket},
        {"help", .flag = &wants_help, .letter = 'h'},
        {"version", .flag = &wants_version},
    };
    struct options parser = {.argc = argc - 1, .argv = argv + 1, .table = table, .count = COUNT_OF(table)};

    int rc = options_parse(&parser, &words, &err);
    if (rc == 0 && (wants_help || wants_version))
        return fputs(wants_help ? help : "enfilade-jwt " ENFILADE_VERSION "\n", stdout) == EOF;
    option_repeats_print(&parser, "enfilade-jwt");

    if (rc == 0)
        rc = run(&words, &o, &err);
    if (rc != 0)
        fprintf(stderr, "enfilade-jwt: %s\n", err.text);
    return rc == 0 ? EXIT_DONE : (int)err_exit(rc);
}
