/* dev_files: creates the network with the code of `network init`, and two connected configurations for it. */
#include "orchestrator/admin/commands/files/dev_files.h"
#include "common/base/cleanup.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/files/network_init.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/join/enroll.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote_config.h"
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEVICE "net/devices/device-1/device"
#define SUBNET_TRIES 64
#define PORT 7600
#define FIRST_HOST 10u

/* ---- the directory */

/* The configurations in it name a library that is loaded, so nobody else may be able to write there. */
static int check_directory(const char *directory, bool creates, struct err *err)
{
    struct stat st;
    const bool is_marked = path_exists(".", HOST_DEV_MARK);
    if (!is_marked && !creates)
        return err_set(err, ERR_USAGE, "%s does not contain a network from `enfilade dev start`", directory);
    if (!is_marked && !path_is_empty_directory("."))
        return err_set(err, ERR_USAGE, "%s is not empty and has no development network; name a new directory",
                       directory);

    if (stat(".", &st) != 0 || st.st_uid != geteuid())
        return err_set(err, ERR_USAGE, "%s belongs to another user; run this as that user, or name a new directory",
                       directory);
    if (is_marked && creates && (st.st_mode & (S_IWGRP | S_IWOTH)) != 0)
        return err_set(err, ERR_USAGE, "other users can write to %s; check its contents, and run chmod 700 on it",
                       directory);
    if (is_marked)
        return 0;

    if (chmod(".", 0700) != 0)
        return file_fault(directory, errno, "changed", err);
    int fd = open(HOST_DEV_MARK, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0 || close(fd) != 0)
        return file_fault(directory, errno, "written", err);
    return 0;
}

int dev_files_enter(const char *directory, bool creates, int *ret_lock, struct err *err)
{
    if (directory[0] == '\0')
        return err_set(err, ERR_USAGE, "name the directory of the network");

    if (creates)
        TRY(path_make_directories(directory, 0700, err));
    if (chdir(directory) != 0)
        return file_fault(directory, errno, "opened", err);

    TRY(path_lock(".", LOCK_EX, ret_lock, err));
    return check_directory(directory, creates, err);
}

/* ---- the network */

static bool is_free(uint32_t address)
{
    const struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(PORT), .sin_addr = {htonl(address)}};
    CLEANUP(descriptor_close) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && bind(fd, (const struct sockaddr *)&at, sizeof(at)) == 0;
}

/* Moves the nodes to one of 32,512 subnets from 127.128.0 to 127.254.255. */
static int choose_addresses(struct spec *s, struct err *err)
{
    struct rng rng = rng_system();
    for (int attempt = 0; attempt < SUBNET_TRIES; attempt++) {
        uint8_t random[2];
        TRY(rng.fill(rng.arg, random, sizeof(random)));
        const unsigned b = 128u + random[0] % 127u, c = random[1];

        bool are_free = true;
        for (unsigned i = 0; i < s->node_count; i++) {
            struct spec_node *n = &s->nodes[i];
            are_free = are_free && is_free(127u << 24 | b << 16 | c << 8 | (FIRST_HOST + i));
            (void)snprintf(n->address, sizeof(n->address), "127.%u.%u.%u:%d", b, c, FIRST_HOST + i, PORT);
            (void)snprintf(n->gossip, sizeof(n->gossip), "127.%u.%u.%u:7700", b, c, FIRST_HOST + i);
            memcpy(n->listen, n->address, sizeof(n->listen));
        }

        if (are_free)
            return 0;
    }
    return err_set(err, ERR_CONFIG, "port %d is not free on any loopback address; does a node run on this machine?",
                   PORT);
}

static int create_in_current(struct err *err)
{
    static struct spec spec;
    const struct network_options options = {.module = HOST_CONFIG_SOFTHSM, .is_for_development = true};
    spec_default(&spec);
    TRY(choose_addresses(&spec, err));
    return network_init_create(".", &spec, &options, err);
}

static int create_network(struct err *err)
{
    if (access(HOST_CONFIG_SOFTHSM, R_OK) != 0)
        return err_set(err, ERR_CONFIG, "%s is missing; install the package softhsm2", HOST_CONFIG_SOFTHSM);
    (void)fprintf(stderr, "enfilade: creating a network of four HSM nodes with software tokens\n");

    file_remove_tree("new"); /* from an interrupted start */
    TRY(file_make_folder("new", 0700, err));
    if (chdir("new") != 0)
        return file_fault("new", errno, "opened", err);

    int rc = create_in_current(err);
    if (chdir("..") != 0)
        return file_fault("net", errno, "made", err);
    TRY(rc);

    if (rename("new", "net") != 0)
        return file_fault("net", errno, "made", err);
    return 0;
}

/* ---- the configurations */

static int write_client(const struct shelf *shelf, struct err *err)
{
    const struct root *root = &shelf_root(shelf)->root;
    if (root->owner_count == 0)
        return err_set(err, ERR_CONFIG, "the root names no owner, so " DEV_FILES_CLIENT " cannot be written");

    CLEANUP(buf_done) struct buf more = {.max = CONFIG_FILE_MAX};
    buf_str(&more, "state: state\nowners:\n  - owner: ");
    note_key_text(&root->owners[0].key, &more);
    buf_str(&more, "\ndevice:\n  certificate: " DEVICE ".pem\n  key: " DEVICE ".key\n");
    const struct remote_config c = {DEV_FILES_CLIENT, shelf, "net/keys/owner-owner.pem", .extra = buf_cstr(&more)};

    if (c.extra == NULL)
        return err_nomem(err);
    TRY(file_make_folder("state", 0700, err));
    return remote_config_write(&c, err);
}

static int write_configurations(struct err *err)
{
    CLEANUP(loader_close) struct loader l;
    TRY(loader_open(&(struct loader_source){.mode = LOADER_STRICT, .network = "net"}, &l, err));

    if (!path_exists(".", CEREMONY_DEV_SIGNER))
        TRY(remote_config_write(&(struct remote_config){CEREMONY_DEV_SIGNER, l.shelf, .key = "../net/keys/status.pem"},
                                err));
    if (!path_exists(".", DEV_FILES_CLIENT))
        TRY(write_client(l.shelf, err));
    return 0;
}

int dev_files_create(struct err *err)
{
    if (!path_exists(".", ".gitignore"))
        TRY(file_write(".gitignore", bytes_str("# This directory contains private keys.\n*\n"), 0644, err));
    TRY(file_make_folder("run", 0700, err));

    if (!path_exists(".", "net"))
        TRY(create_network(err));
    else /* the workload's certificate lasts one year */
        TRY(enroll_renew("net/ca/device-ca.pem", "net/ca/device-ca.key", DEVICE ".pem", NULL, DEVICE ".pem", err));

    if (path_exists(".", CEREMONY_DEV_SIGNER) && path_exists(".", DEV_FILES_CLIENT))
        return 0;
    return write_configurations(err);
}
