/* gpu_main: the program enfilade-gpu-evidence, an attester that gets its evidence from NVIDIA's nvattest. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/macros.h"
#include "common/base/option_repeats.h"
#include "common/base/subprocess.h"
#include "common/base/value_text.h"
#include "orchestrator/evidence/evidence_file.h"
#include "orchestrator/evidence/nvattest_output.h"
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define BIND_LEN 64

static const char help[] =
    "enfilade-gpu-evidence [--nvattest PROGRAM] [--switches] FORMAT DIR\n"
    "\n"
    "Writes the evidence of all NVIDIA GPUs into DIR, bound to the 64 bytes on standard input. It runs NVIDIA's\n"
    "`nvattest collect-evidence`, and does nothing unless FORMAT is nvidia. Use it in client.yaml:\n"
    "\n"
    "    attesters: [{kind: auto}, {kind: command, command: [enfilade-gpu-evidence], formats: [nvidia]}]\n"
    "\n"
    "  --nvattest PROGRAM  The path of nvattest. By default it is looked up in PATH.\n"
    "  --switches          Also write the evidence of the NVSwitches.\n"
    "\n"
    "Exit codes: 0 done, 2 usage or nvattest is not installed, 4 nvattest failed or found no device.\n";

/* The workload that runs this program enforces the time limit on both. */
static int run_program(const char *const *argv, struct buf *out, int *ret_status, struct err *err)
{
    int rc = subprocess_capture((struct subprocess_options){.words = argv}, out, ret_status, err);
    return rc == ERR_CONFIG ? err_wrap(err, rc, "install NVIDIA's attestation CLI, or give --nvattest") : rc;
}

static int collect(struct verification *q, const char *program, const char *device, const char *nonce,
                   struct nvattest_devices *to)
{
    int status = 0;
    CLEANUP(buf_done) struct buf out = {.max = NVATTEST_OUTPUT_MAX};
    int rc = run_program(LIST_OF(program, "collect-evidence", "--device", device, "--nonce", nonce, "--format", "json"),
                         &out, &status, q->err);
    if (rc == 0)
        rc = nvattest_output_read(q, buf_view(&out), to);

    if (status != 0 && (rc == 0 || rc == ERR_FORMAT))
        rc = err_set(q->err, ERR_UNAVAILABLE, "it failed with %s %d", WIFEXITED(status) ? "exit code" : "signal",
                     WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
    if (rc != 0 && rc != ERR_CONFIG)
        rc = ERR_UNAVAILABLE;
    if (rc != 0)
        return err_wrap(q->err, rc, "%s", program);
    return 0;
}

static int attest(struct verification *q, const char *program, bool with_switches, const char *folder)
{
    struct nvattest_devices devices = {.count = 0};
    uint8_t bind[BIND_LEN], hash[HASH_LEN];
    char nonce[2 * HASH_LEN + 1], path[PATH_MAX];
    size_t len = 0;
    if (io_read_full(STDIN_FILENO, bind, sizeof(bind), &len) != 0 || len != sizeof(bind))
        return err_set(q->err, ERR_USAGE, "standard input must have the %d bytes to bind", BIND_LEN);

    sha256(BYTES_OF(bind), hash);
    hex_encode(BYTES_OF(hash), nonce);

    TRY(collect(q, program, "gpu", nonce, &devices));
    if (with_switches)
        TRY(collect(q, program, "nvswitch", nonce, &devices));

    for (size_t i = 0; i < devices.count; i++) {
        TRY(file_join(folder, number_text(i).text, path, sizeof(path), q->err));
        TRY(evidence_file_write(&devices.at[i], path, q->err));
    }
    return 0;
}

int main(int argc, char **argv)
{
    const char *program = NULL;
    bool with_switches = false, wants_help = false, wants_version = false;
    const struct cli_option table[] = {{"nvattest", .value = &program},
                                       {"switches", .flag = &with_switches},
                                       {"help", .flag = &wants_help, .letter = 'h'},
                                       {"version", .flag = &wants_version}};
    struct options parser = {.argc = argc - 1, .argv = argv + 1, .table = table, .count = COUNT_OF(table)};
    struct cli_list words = {.count = 0};
    struct err err = {.code = 0};
    struct verification q = {.err = &err};

    int rc = options_parse(&parser, &words, &err);
    if (wants_help || wants_version)
        return fputs(wants_help ? help : "enfilade-gpu-evidence " ENFILADE_VERSION "\n", stdout) == EOF;
    option_repeats_print(&parser, "enfilade-gpu-evidence");

    if (rc == 0 && words.count != 2)
        rc = err_set(&err, ERR_USAGE, "give FORMAT and DIR; see --help");
    if (rc == 0 && str_equal(words.at[0], "nvidia"))
        rc = attest(&q, program != NULL ? program : "nvattest", with_switches, words.at[1]);
    verification_release(&q);

    if (rc != 0)
        fprintf(stderr, "enfilade-gpu-evidence: %s\n", err.text);
    return rc == 0 ? EXIT_DONE : (int)err_exit(rc);
}
