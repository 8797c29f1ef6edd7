/* main: enfilade-tpm-list, which turns the node's documents on its standard input into tokend's list. */
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/mutant.h"
#include "common/documents/shelf_bundle.h"
#include "common/walk/tpm_list.h"
#include "node/tpm_list/confine.h"
#include "node/tpm_list/inputs.h"
#include "node/tpm_list/list_write.h"
#include "proto/tpm_check.h"
#include <stdio.h>
#include <unistd.h>

static const char usage[] =
    "usage: " TPM_CHECK_PROGRAM " NETWORK NODE TIME DIRECTORY DOCUMENTS separate|shared\n"
    "       " TPM_CHECK_PROGRAM " --test DOCUMENTS | --help\n"
    "\n"
    "enfilade-tokend runs this program to list the TPMs that each policy admits. You do not need to run it yourself:\n"
    "use `enfilade node tpm-check`.\n"
    "\n"
    "The program reads tokend's last list from DIRECTORY, or else the host's DOCUMENTS. It then confines itself, "
    "reads\n"
    "the node's documents from standard input, and writes the new list to standard output. TIME is the number of\n"
    "milliseconds since 1970. The last argument says whether the node and tokend share a user.\n"
    "\n"
    "  --test  Only test whether the program can read DOCUMENTS and confine itself.\n"
    "\n"
    "Exit codes: 0 success, 2 wrong usage or permissions, 4 the program cannot confine itself, 5 the list is damaged\n"
    "or the documents contradict it, 6 the list cannot be written. Others: the documents were refused.\n";

enum { NETWORK = 1, NODE, TIME, DIRECTORY, DOCUMENTS, USERS, ARGUMENT_COUNT };

static_assert((int)TPM_FAULT_NEEDS_RESET == (int)EXIT_INTEGRITY);

/* The process ends afterwards, so nothing is freed. */
static int make_list(char **argv, struct err *err)
{
    static struct buf handed, out;
    static struct shelf *shelf;
    struct list_inputs in = {.network = argv[NETWORK]};
    TRY(text_u64(argv[TIME], "TIME", 0, UINT64_MAX, &in.now_ms, err));

    const bool shares_user = str_equal(argv[USERS], "shared");
    TRY(inputs_read(argv[DIRECTORY], argv[DOCUMENTS], shares_user, &in, err));

    /* A node with tokend's user can read the PIN anyway, so a development network needs no seccomp. */
    const int confined = confine(err);
    if (confined != 0 && !shares_user)
        return confined;

    buf_init(&handed, SHELF_BUNDLE_MAX);
    if (io_read_all(STDIN_FILENO, &handed) != 0 || !buf_ok(&handed))
        return err_set(err, ERR_IO, "the node's documents cannot be read, or are too long");
    if (mutant("TPM_LIST_TAKEN_OVER")) { /* The input is a path with its NUL, and that file becomes the output. */
        TRY(file_read((const char *)handed.p, TPM_LIST_FILE_MAX, &out, err));
        return io_write_all(STDOUT_FILENO, buf_view(&out));
    }

    in.handed = buf_view(&handed);
    TRY(list_state_build(&in, &shelf, err));

    buf_init(&out, TPM_LIST_FILE_MAX);
    TRY(list_write(shelf, argv[NODE], in.now_ms, &out, err));
    if (io_write_all(STDOUT_FILENO, buf_view(&out)) != 0)
        return err_errno(err, ERR_STORAGE, "the list cannot be written");
    return 0;
}

static int test(const char *documents, struct err *err)
{
    TRY(inputs_read_documents(documents, err));
    return confine(err);
}

int main(int argc, char **argv)
{
    const bool is_test = argc == 3 && str_equal(argv[1], "--test");
    const bool is_help = argc == 2 && (str_equal(argv[1], "--help") || str_equal(argv[1], "-h"));
    if (!is_test && argc != ARGUMENT_COUNT) {
        (void)fputs(usage, is_help ? stdout : stderr);
        return is_help ? EXIT_DONE : EXIT_USAGE;
    }

    struct err err = {0};
    const int rc = is_test ? test(argv[2], &err) : make_list(argv, &err);
    if (rc != 0)
        (void)fprintf(stderr, "%s\n", err.text);

    /* A confined process could not run the libraries' exit handlers. */
    if (rc == ERR_STORAGE)
        _exit(TPM_FAULT_DISK);
    _exit(rc == 0 ? EXIT_DONE : (int)err_exit(rc));
}
