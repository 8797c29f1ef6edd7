/* admin: helpers that the administration commands share. */
#include "orchestrator/admin/admin.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/user_text.h"
#include "common/evidence/evidence.h"
#include "common/factors/evidence.h"
#include "orchestrator/admin/precheck.h"
#include "orchestrator/base/words.h"
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

const char *cli_program(const char *name, char path[CLI_PROGRAM_MAX])
{
    static const char *const places[] = {".", "../sbin"}; /* in the build tree; installed */
    char self[CLI_PROGRAM_MAX - 104];
    ssize_t n = readlink("/proc/self/exe", self, sizeof(self) - 1);
    char *slash = n > 0 ? memrchr(self, '/', (size_t)n) : NULL;
    for (size_t i = 0; slash != NULL && i < sizeof(places) / sizeof(places[0]); i++) {
        char at[CLI_PROGRAM_MAX];
        snprintf(at, sizeof(at), "%.*s/%s/%.64s", (int)(slash - self), self, places[i], name);
        if (access(at, X_OK) == 0) {
            words_copy(path, CLI_PROGRAM_MAX, at);
            return path;
        }
    }
    return name;
}

int cli_run_program(char *const argv[], struct err *err)
{
    int status = 0;
    pid_t child = fork();
    if (child == 0) {
        int null = open("/dev/null", O_WRONLY);
        if (null >= 0 && dup2(null, STDOUT_FILENO) >= 0)
            execvp(argv[0], argv);
        dprintf(STDERR_FILENO, "enfilade: cannot run %s: %s\n", argv[0], strerror(errno));
        _exit(127);
    }
    while (child > 0 && waitpid(child, &status, 0) < 0) {
        if (errno != EINTR)
            child = -1;
    }
    if (child < 0)
        return err_set(err, ERR_INTERNAL, "cannot run %s: %s", argv[0], strerror(errno));
    if (!WIFEXITED(status) || WEXITSTATUS(status) != 0)
        return err_set(err, ERR_INTERNAL, "%s %s failed with exit code %d", argv[0], argv[1],
                       WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
    return 0;
}

static int remove_one(const char *path, const struct stat *st, int flag, struct FTW *ftw)
{
    (void)st;
    (void)flag;
    (void)ftw;
    return remove(path);
}

void cli_remove_folder(const char *path)
{
    (void)nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

int cli_read_note(const char *path, struct buf *ret, struct err *err)
{
    TRY(file_read(path, NOTE_MAX, ret, err));
    return user_text_check(buf_view(ret), path, err);
}

int cli_read_typed(const char *path, struct buf *ret_file, struct document **ret, struct err *err)
{
    struct buf file;
    char said[USER_TEXT_NOTICE_MAX];
    buf_init(ret_file, NOTE_MAX);
    int rc = file_read(path, NOTE_MAX, &file, err);
    if (rc == 0)
        rc = precheck_read(buf_view(&file), path, ret_file, said, ret, err);
    if (rc == 0 && said[0] != '\0')
        fprintf(stderr, "enfilade: %s: %s\n", path, said);
    buf_done(&file);
    return rc;
}

int cli_check_policy(const struct document *d, struct err *err)
{
    for (size_t i = 0; d->type == DOCUMENT_POLICY && i < d->policy.stage_count; i++) {
        const struct policy_stage *s = &d->policy.stages[i];
        if (evidence_check_usable(&s->factors, err) != 0)
            return err_wrap(err, ERR_CONFIG, "policy %s: stage %s", d->name, s->name);
    }
    return 0;
}

static int offer_file(struct cli_shelf *s, const char *path, struct err *err)
{
    struct buf note;
    enum shelf_outcome outcome;
    const struct document *doc;
    int rc = cli_read_note(path, &note, err);
    if (rc == 0 && s->shelf == NULL) {
        struct document_claim claim;
        rc = document_peek(buf_view(&note), &claim, err);
        if (rc == 0 && claim.type != DOCUMENT_ROOT)
            rc = err_set(err, ERR_USAGE, "%s is not a root document: the root comes first", path);
        if (rc == 0)
            rc = shelf_new(claim.network, NULL, &s->own);
        if (rc == 0)
            s->shelf = s->own;
    }
    if (rc == 0)
        shelf_search_parts_near(s->shelf, path);
    if (rc == 0)
        rc = shelf_offer(s->shelf, buf_view(&note), path, now_ms(), &outcome, &doc, err);
    if (rc == 0)
        rc = cli_check_policy(doc, err);
    buf_done(&note);
    return rc != 0 ? err_wrap(err, rc, "%s", path) : 0;
}

int cli_shelf_open(const char *config, const struct cli_list *files, struct cli_shelf *ret, struct err *err)
{
    int rc = 0;
    *ret = (struct cli_shelf){0};
    if (config != NULL) {
        rc = config_load(config, &ret->config, err);
        if (rc == 0)
            rc = depot_open(ret->config, NULL, false, &ret->depot, err);
        if (rc == 0)
            ret->shelf = depot_shelf(ret->depot);
    }
    for (size_t i = 0; rc == 0 && files != NULL && i < files->count; i++)
        rc = offer_file(ret, files->at[i], err);
    if (rc == 0 && ret->shelf == NULL)
        rc = err_set(err, ERR_USAGE, "no documents: name a --config or the --documents, root first");
    if (rc != 0)
        cli_shelf_close(ret);
    return rc;
}

void cli_shelf_close(struct cli_shelf *s)
{
    depot_close(s->depot);
    config_free(s->config);
    shelf_free(s->own);
    *s = (struct cli_shelf){0};
}
