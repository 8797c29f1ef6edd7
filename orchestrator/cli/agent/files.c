/* files: `enfilade agent files`, which lists what a walk needs in addition to this program and its libraries. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "orchestrator/attest/settings.h"
#include "orchestrator/cli/agent/access.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/documents/depot.h"
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LIST_MAX ((size_t)4 << 20)
#define TPM_MODULES "module tpm_tis\nmodule tpm_crb\n"
#define TSM_MODULES "module configfs\nmodule sev-guest\nmodule tdx-guest\nmodule arm-cca-guest\n"
#define NITRO_MODULES "module nsm\n"
#define FAT_MODULES "module vfat\nmodule nls_cp437\nmodule nls_ascii\nmodule nls_utf8\n"

static const struct {
    const char *kind, *modules;
    bool has_tpm;
} kinds[] = {{"auto", TPM_MODULES TSM_MODULES NITRO_MODULES, true},
             {"tpm2", TPM_MODULES, true},
             {"azure", TPM_MODULES, true},
             {"gcp", TPM_MODULES, true},
             {"nitrotpm", TPM_MODULES, true},
             {"tsm", TSM_MODULES, false},
             {"nitro", NITRO_MODULES, false}};

DEFINE_CLEANUP_POINTER(void, dlclose)
DEFINE_CLEANUP_POINTER(struct access, access_free)

static int put(struct buf *out, const char *kind, const char *path, struct err *err)
{
    char here[PATH_MAX] = "";
    if (strchr(path, '\n') != NULL)
        return err_set(err, ERR_CONFIG, "a path has a newline: rename it");
    if (path[0] != '/' && getcwd(here, sizeof(here)) == NULL)
        return file_fault(".", errno, "found", err);

    buf_printf(out, "%s %s%s%s\n", kind, here, path[0] != '/' ? "/" : "", path);
    return 0;
}

static int put_folder(struct buf *out, const char *path, struct err *err)
{
    struct dirent **names;
    int count = scandir(path, &names, NULL, alphasort);
    if (count < 0)
        return file_fault(path, errno, "read", err);

    int rc = put(out, "folder", path, err);
    for (int i = 0; i < count; i++) {
        char file[PATH_MAX];
        struct stat st;
        int n = snprintf(file, sizeof(file), "%s/%s", path, names[i]->d_name);
        bool is_listed = rc == 0 && n < PATH_MAX && names[i]->d_name[0] != '.';
        if (is_listed && stat(file, &st) == 0 && S_ISREG(st.st_mode))
            rc = put(out, "file", file, err);
        free(names[i]);
    }
    free((void *)names);
    return rc;
}

/* Lists a file, or a directory with its files. Does nothing for NULL. */
static int put_path(struct buf *out, const char *path, struct err *err)
{
    struct stat st;
    if (path == NULL)
        return 0;
    if (stat(path, &st) != 0)
        return file_fault(path, errno, "read", err);
    if (S_ISDIR(st.st_mode))
        return put_folder(out, path, err);
    return put(out, "file", path, err);
}

/* tpm2-tss loads the TCTI library that the text before the colon names. */
static int put_tcti(struct buf *out, const char *device, struct err *err)
{
    char name[PATH_MAX];
    if (device[0] == '/')
        device = "device";
    (void)snprintf(name, sizeof(name), "libtss2-tcti-%.*s.so.0", (int)strcspn(device, ":"), device);

    CLEANUP_POINTER(dlclose) void *library = dlopen(name, RTLD_LAZY);
    const void *entry = library != NULL ? dlsym(library, "Tss2_Tcti_Info") : NULL;
    Dl_info found;
    if (entry == NULL || dladdr(entry, &found) == 0)
        return err_set(err, ERR_CONFIG, "attester: device: there is no %s on this host: install it", name);
    return put(out, "program", found.dli_fname, err);
}

static int put_attester(struct buf *out, const char *const *settings, struct err *err)
{
    const char *command = settings_at(settings, "command", 0);
    for (size_t i = 0; i < COUNT_OF(kinds); i++) {
        if (!str_equal(kinds[i].kind, settings_text(settings, "kind", "")))
            continue;
        buf_str(out, kinds[i].modules);
        if (kinds[i].has_tpm)
            TRY(put_tcti(out, settings_text(settings, "device", "device"), err));
    }

    if (command != NULL && strchr(command, '/') == NULL)
        return err_set(err, ERR_CONFIG,
                       "attester: command: an initramfs has a different PATH: give the full path of '%s'", command);
    if (command != NULL)
        TRY(put(out, "program", command, err));

    TRY(put_path(out, settings_at(settings, "certificate", 0), err));
    return put_path(out, settings_at(settings, "chain", 0), err);
}

/* Lists the files of this host, after checking them and updating the state directory. */
static int put_host_files(struct buf *out, const char *path, const struct client_config *c, struct err *err)
{
    const char *const paths[] = {c->documents, c->state, c->device_certificate, c->device_key, c->device_vouchers};
    struct enf *e = NULL;
    int rc = enf_open(path, &e);
    if (rc != 0)
        return err_set(err, rc, "%s", enf_error(NULL));
    enf_close(e);

    for (size_t i = 0; i < COUNT_OF(paths); i++)
        TRY(put_path(out, paths[i], err));
    return 0;
}

/* An image for a fleet gets only an empty state directory, and the place where each host keeps its files. */
static int put_host_directory(struct buf *out, const char *path, const struct client_config *c, struct err *err)
{
    struct client_config image = *c;
    struct depot *d = NULL;
    if (c->server_count == 0 || c->servers[0].address[0] == '\0')
        return err_set(err, ERR_CONFIG, "%s has `host`, so its first configuration server needs an address", path);

    image.state = image.documents = NULL;
    TRY(depot_open(&image, NULL, false, &d, err)); /* this checks the root */
    depot_close(d);

    buf_str(out, FAT_MODULES);
    TRY(put(out, "folder", c->state, err));
    return put(out, "host", c->host, err);
}

/* A state directory is required. Only there does the client keep an expired roster, which it needs to ask a node for
 * the next one. */
static int put_client(struct buf *out, const char *path, const struct client_config *c, struct err *err)
{
    const char *const paths[] = {path, c->root, c->payload};
    if (c->state == NULL)
        return err_set(err, ERR_CONFIG,
                       "%s has no `state`: an initramfs could not open any secret after its roster expires. Add "
                       "`state: /var/lib/enfilade-agent`",
                       path);

    if (c->host != NULL)
        TRY(put_host_directory(out, path, c, err));
    else
        TRY(put_host_files(out, path, c, err));

    for (size_t i = 0; i < COUNT_OF(paths); i++)
        TRY(put_path(out, paths[i], err));
    for (size_t i = 0; i < c->attester_count; i++)
        TRY(put_attester(out, (const char *const *)c->attesters[i], err));
    return 0;
}

static int list(struct buf *out, const char *path, struct err *err)
{
    CLEANUP_POINTER(config_free) struct client_config *c = NULL;
    TRY(config_load(path, &c, err));
    return put_client(out, path, c, err);
}

struct arguments {
    const char *config, *agent;
};

static int list_for_agent(struct buf *out, const char *path, struct err *err)
{
    CLEANUP_POINTER(access_free) struct access *access = NULL;
    TRY(access_load(path, NULL, &access, err));
    TRY(put_path(out, path, err));
    return list(out, access->client, err);
}

static int run(void *arguments, struct operands, struct err *err)
{
    const struct arguments *a = arguments;
    if (a->config != NULL && a->agent != NULL)
        return cli_usage("agent files: give either --config or --agent");

    CLEANUP(buf_done) struct buf out = {.max = LIST_MAX};
    if (a->agent != NULL)
        TRY(list_for_agent(&out, a->agent, err));
    else
        TRY(list(&out, cli_workload_config(a->config), err));
    return cli_print(&out);
}

static const struct command_option options[] = {
    OPTION_CONFIG(struct arguments, config),
    OPTION_TEXT(struct arguments, agent, "agent", "FILE",
                "Use this agent.yaml instead, together with the client.yaml that it names."),
};

const struct command command_agent_files = {
    COMMAND_OPTIONS(struct arguments, options),
    .description = "The initramfs hooks read this list. Each line is `folder PATH`, `file PATH`, `program PATH` "
                   "(including the libraries that ldd shows), `module NAME` (a kernel module, if the kernel has it) or "
                   "`host PATH` (a directory on a FAT partition that the initramfs must mount). "
                   "The documents and the workload's key are checked first. After an error, nothing is listed.",
    .example = "enfilade agent files --agent " ACCESS_CONFIG,
    .exit_codes = "0 done, 2 usage or configuration, 5 a document is damaged.",
    .run = run,
};
