/* master: tokend's parent process.
 *
 * Workers are processes: SoftHSM does not scale over threads, and a crash in it must not take
 * the others along. A call that hangs ends its worker after timeout_s. */
#include "node/tokend/master.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/mutant.h"
#include "common/walk/derive.h"
#include "node/token/ask.h"
#include "node/tokend/counts.h"
#include "node/tokend/door.h"
#include "node/tokend/pkcs11.h"
#include "node/tokend/serve.h"
#include "node/tokend/softhsm.h"
#include "node/tokend/tpm_files.h"
#include "node/tokend/tpm_update.h"
#include "proto/frame.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define SIDE MASTER_CONNECTIONS_MAX /* the index of the side door's one connection */
#define CONNECTIONS (SIDE + 1)
#define CHILDREN_MAX (CONNECTIONS * TOKEND_WORKERS_MAX + MASTER_LEAVES_MAX + 1)
#define BACKOFF_MIN_MS 100
#define BACKOFF_MAX_MS 5000
#define STOP_MS 2000 /* plus the time of the self-test, which makes more calls than closing the sessions does */
#define PROBE_PAUSE_MS 1000
#define LEAF_CHILD (-1)
#define LIST_CHILD (-2) /* at most one */

struct child {
    pid_t pid;      /* 0: free */
    int connection; /* index, or LEAF_CHILD or LIST_CHILD */
    bool ready;
};

struct connection {
    int fd;                 /* -1: closed; the slot is free once it has no children */
    unsigned missing;       /* workers to be made at not_before_ms */
    unsigned workers, made; /* that it shall have; of the first so many */
    uint64_t not_before_ms;
    unsigned backoff_ms;
    bool owes_died; /* TOKEN_DIED could not be sent yet */
    int queue[2];   /* its workers' struct parts_queue */
};

struct master {
    const struct tokend_config *config;
    int signals, ready[2];                     /* signalfd; children write their pid when they serve */
    int door, leaf_door, list_door, side_door; /* the last -1: there are no spare workers */
    char leaf_path[TOKEND_PATH_MAX + 8], side_path[TOKEND_PATH_MAX + 8], list_path[TOKEND_PATH_MAX + 8];
    struct connection connection[CONNECTIONS];
    struct child child[CHILDREN_MAX];
    uint64_t self_test_ms;
    bool stop;
};

static unsigned count_children(const struct master *m, int connection)
{
    unsigned n = 0;
    for (size_t i = 0; i < CHILDREN_MAX; i++)
        n += m->child[i].pid != 0 && m->child[i].connection == connection;
    return n;
}

static struct child *find_child(struct master *m, pid_t pid)
{
    for (size_t i = 0; i < CHILDREN_MAX; i++)
        if (m->child[i].pid == pid)
            return &m->child[i];
    return NULL;
}

/* ---- children */

static _Noreturn void fail_child(const char *step)
{
    log_error("a child process cannot %s: %s", step, strerror(errno));
    _exit(EXIT_INTERNAL);
}

static void end_with(pid_t master)
{
    if (prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) != 0)
        fail_child("ask to end with its parent");
    if (getppid() != master) /* tokend has ended already */
        _exit(EXIT_INTERNAL);
}

/* The child's side: dies with the master, plain signals, and `fds` as its descriptors from 3 on. */
static void settle(pid_t master, int *fds, int count)
{
    end_with(master);

    sigset_t none;
    (void)sigemptyset(&none);
    if (sigprocmask(SIG_SETMASK, &none, NULL) != 0)
        fail_child("unblock its signals");

    for (int i = 0; i < count; i++)
        fds[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, 3 + count);
    for (int i = 0; i < count; i++)
        if (fds[i] < 0 || dup3(fds[i], 3 + i, O_CLOEXEC) < 0)
            fail_child("take over its connection");
    closefrom(3 + count);
}

/* Workers share the requests evenly. If all had as many to answer they would leave together, and nobody would serve
 * until the next have logged in. So the first ones leave early, one after the other. */
static int work(const struct master *m, pid_t master, const struct connection *c)
{
    settle(master, (int[]){c->fd, m->ready[1], c->queue[0], c->queue[1]}, 4);

    struct tokend_config own = *m->config;
    if (c->made < c->workers)
        own.requests -= own.requests * c->made / c->workers;
    return serve_requests(&own, 3, 4, (struct parts_queue){5, 6});
}

static int spawn(struct master *m, int connection, int fd)
{
    struct child *child = find_child(m, 0);
    pid_t self = getpid(), pid = child != NULL ? fork() : -1;
    if (pid == 0 && connection >= 0)
        _exit(work(m, self, &m->connection[connection]));
    if (pid == 0) {
        settle(self, &fd, 1);
        _exit(connection == LEAF_CHILD ? serve_leaf(m->config, 3) : tpm_update_serve(m->config, 3));
    }
    if (pid < 0) {
        log_error("cannot start a worker: %s", strerror(errno));
        return ERR_FULL;
    }
    *child = (struct child){pid, connection, false};
    return 0;
}

static void spawn_missing(struct master *m, int i)
{
    struct connection *c = &m->connection[i];
    while (c->fd >= 0 && c->missing > 0 && clock_system_monotonic_ms() >= c->not_before_ms) {
        if (spawn(m, i, c->fd) != 0) {
            c->not_before_ms = clock_system_monotonic_ms() + BACKOFF_MAX_MS;
            return;
        }
        c->missing--;
        c->made += c->made < c->workers;
    }
}

static void send_died(struct connection *c)
{
    struct message m = {.type = MESSAGE_TOKEN_DIED};
    struct buf out;
    buf_init(&out, 64);
    c->owes_died = record_pack(&m, &out, NULL) == 0 && send(c->fd, out.p, out.len, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 &&
                   errno == EAGAIN;
    buf_done(&out);
}

static void hang_up(struct master *m, int i)
{
    (void)close(m->connection[i].fd); /* the workers read the end of it by themselves */
    (void)close(m->connection[i].queue[0]);
    (void)close(m->connection[i].queue[1]);
    m->connection[i] = (struct connection){.fd = -1};
    log_info("%s", i == SIDE ? "stopping the spare workers" : "the node closed its connection");
}

static void on_worker_gone(struct master *m, const struct child *child, int status)
{
    struct connection *c = &m->connection[child->connection];
    bool exited = WIFEXITED(status);
    if (m->stop || c->fd < 0 || (exited && WEXITSTATUS(status) == SERVE_EXIT_CLOSED))
        return;
    c->missing++;
    if (exited && WEXITSTATUS(status) == SERVE_EXIT_RECYCLE)
        return;
    if (!child->ready) {
        c->backoff_ms = c->backoff_ms == 0 ? BACKOFF_MIN_MS : 2 * c->backoff_ms;
        if (c->backoff_ms > BACKOFF_MAX_MS)
            c->backoff_ms = BACKOFF_MAX_MS;
        c->not_before_ms = clock_system_monotonic_ms() + c->backoff_ms;
    }
    log_warn("worker %d died (%s %d)", (int)child->pid, exited ? "exit" : "signal",
             exited ? WEXITSTATUS(status) : WTERMSIG(status));
    send_died(c);
}

static void reap(struct master *m)
{
    int status;
    pid_t pid;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        struct child *child = find_child(m, pid);
        if (child == NULL)
            continue;
        struct child gone = *child;
        softhsm_drop(m->config, pid); /* one that was killed while it logged in */
        *child = (struct child){0};
        if (gone.connection >= 0)
            on_worker_gone(m, &gone, status);
        else if (WIFSIGNALED(status) && !m->stop)
            log_warn("the process for %s has ended with signal %d",
                     gone.connection == LIST_CHILD ? "the list" : "a certificate", WTERMSIG(status));
    }
}

/* ---- events */

static void on_ready(struct master *m)
{
    pid_t pid;
    while (read(m->ready[0], &pid, sizeof(pid)) == (ssize_t)sizeof(pid)) {
        struct child *child = pid > 0 ? find_child(m, pid) : NULL;
        if (child == NULL || child->connection < 0)
            continue;
        child->ready = true;
        m->connection[child->connection].backoff_ms = 0;
    }
}

/* Their successors log in again, and the node repeats its unanswered requests. */
static void replace_workers(const struct master *m)
{
    log_info("the keys have changed: replacing the workers");
    for (size_t i = 0; i < CHILDREN_MAX; i++)
        if (m->child[i].pid != 0 && m->child[i].connection >= 0)
            (void)kill(m->child[i].pid, SIGTERM);
}

static void on_signal(struct master *m)
{
    struct signalfd_siginfo info;
    while (read(m->signals, &info, sizeof(info)) == (ssize_t)sizeof(info)) {
        m->stop |= info.ssi_signo == SIGTERM || info.ssi_signo == SIGINT;
        if (info.ssi_signo == MASTER_SIGNAL_KEYS)
            replace_workers(m);
    }
    reap(m); /* signals of one kind melt together: look at all children each time */
}

static bool is_free(const struct master *m, int i)
{
    return m->connection[i].fd < 0 && count_children(m, i) == 0;
}

static int free_connection(const struct master *m)
{
    for (int i = 0; i < MASTER_CONNECTIONS_MAX; i++)
        if (is_free(m, i))
            return i;
    return -1;
}

static void on_door(struct master *m, int door, int i, unsigned workers)
{
    struct err err = {0};
    int fd, rc = door_accept(door, m->config->uid, &fd, &err);
    if (rc != 0) {
        if (rc != ERR_BUSY)
            log_warn("%s", err.text);
        return;
    }

    struct connection c = {.fd = fd, .missing = workers, .workers = workers};
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, c.queue) != 0) {
        log_error("cannot start the workers: %s", strerror(errno));
        (void)close(fd);
        return;
    }
    m->connection[i] = c;
    log_info("%s", i == SIDE ? "the node requested the spare workers" : "the node connected");
}

/* `kind` is LEAF_CHILD or LIST_CHILD, which answer one request each. */
static void on_request_door(struct master *m, int door, int kind)
{
    struct err err = {0};
    int fd, rc = door_accept(door, m->config->uid, &fd, &err);
    if (rc == 0) {
        (void)spawn(m, kind, fd);
        (void)close(fd);
    } else if (rc != ERR_BUSY) {
        log_warn("%s", err.text);
    }
}

static int next_timeout(const struct master *m)
{
    uint64_t now = clock_system_monotonic_ms(), wait = UINT64_MAX;
    for (int i = 0; i < CONNECTIONS; i++) {
        const struct connection *c = &m->connection[i];
        if (c->fd >= 0 && c->missing > 0) {
            uint64_t left = c->not_before_ms > now ? c->not_before_ms - now : 0;
            wait = left < wait ? left : wait;
        }
    }
    return wait == UINT64_MAX ? -1 : (int)wait;
}

enum {
    AT_SIGNALS,
    AT_READY,
    AT_DOOR,
    AT_SIDE_DOOR,
    AT_LEAF_DOOR,
    AT_LIST_DOOR,
    AT_CONNECTION,
    AT_COUNT = AT_CONNECTION + CONNECTIONS
};

static void fill(const struct master *m, struct pollfd at[AT_COUNT])
{
    at[AT_SIGNALS] = (struct pollfd){m->signals, POLLIN, 0};
    at[AT_READY] = (struct pollfd){m->ready[0], POLLIN, 0};
    at[AT_DOOR] = (struct pollfd){free_connection(m) >= 0 ? m->door : -1, POLLIN, 0};
    at[AT_SIDE_DOOR] = (struct pollfd){is_free(m, SIDE) ? m->side_door : -1, POLLIN, 0};
    at[AT_LEAF_DOOR] =
        (struct pollfd){count_children(m, LEAF_CHILD) < MASTER_LEAVES_MAX ? m->leaf_door : -1, POLLIN, 0};
    at[AT_LIST_DOOR] = (struct pollfd){count_children(m, LIST_CHILD) == 0 ? m->list_door : -1, POLLIN, 0};
    for (int i = 0; i < CONNECTIONS; i++)
        at[AT_CONNECTION + i] =
            (struct pollfd){m->connection[i].fd, (short)(POLLRDHUP | (m->connection[i].owes_died ? POLLOUT : 0)), 0};
}

static void turn(struct master *m)
{
    struct pollfd at[AT_COUNT];
    fill(m, at);
    if (poll(at, AT_COUNT, next_timeout(m)) < 0)
        return; /* EINTR at most: all signals that matter come through the descriptor */
    if (at[AT_READY].revents != 0)
        on_ready(m);
    for (int i = 0; i < CONNECTIONS; i++) {
        if ((at[AT_CONNECTION + i].revents & (POLLHUP | POLLRDHUP | POLLERR)) != 0)
            hang_up(m, i);
        else if ((at[AT_CONNECTION + i].revents & POLLOUT) != 0)
            send_died(&m->connection[i]);
    }
    if (at[AT_SIGNALS].revents != 0)
        on_signal(m);
    if (at[AT_DOOR].revents != 0)
        on_door(m, m->door, free_connection(m), m->config->workers);
    if (at[AT_SIDE_DOOR].revents != 0)
        on_door(m, m->side_door, SIDE, m->config->spare_workers);
    if (at[AT_LEAF_DOOR].revents != 0)
        on_request_door(m, m->leaf_door, LEAF_CHILD);
    if (at[AT_LIST_DOOR].revents != 0)
        on_request_door(m, m->list_door, LIST_CHILD);
    for (int i = 0; i < CONNECTIONS; i++)
        spawn_missing(m, i);
}

/* ---- start and stop */

static int harden(struct err *err)
{
    struct rlimit none = {0, 0};
    (void)umask(077);
    if (setrlimit(RLIMIT_CORE, &none) != 0 || (!mutant("UNDUMPABLE") && prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) != 0))
        return err_set(err, ERR_INTERNAL, "cannot disable core dumps: %s", strerror(errno));
    return 0;
}

/* Passes SIGTERM or SIGINT on to the child, lets it close its sessions, and then dies of that signal. */
static bool await_child(pid_t pid, const sigset_t *signals, int *ret_status)
{
    static const struct timespec grace = {.tv_sec = STOP_MS / 1000};
    pid_t ended = 0;
    while ((ended = waitpid(pid, ret_status, WNOHANG)) == 0) {
        int number = sigwaitinfo(signals, NULL);
        if (number != SIGTERM && number != SIGINT)
            continue;
        (void)kill(pid, SIGTERM);
        if (waitpid(pid, ret_status, WNOHANG) == 0)
            (void)sigtimedwait(signals, NULL, &grace);
        (void)signal(number, SIG_DFL);
        (void)raise(number); /* takes effect when the caller unblocks it */
        return false;
    }
    return ended == pid;
}

/* Nobody can connect before a child has seen that all keys are as they must be. */
static int probe(struct master *m)
{
    sigset_t signals, before;
    int status = 0;
    uint64_t begin_ms = clock_system_monotonic_ms();
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGCHLD);
    (void)sigaddset(&signals, SIGTERM);
    (void)sigaddset(&signals, SIGINT);
    (void)signal(SIGCHLD, SIG_DFL); /* if it was inherited as ignored, it would never arrive */
    (void)sigprocmask(SIG_BLOCK, &signals, &before);
    pid_t self = getpid(), pid = fork();
    if (pid == 0) {
        (void)sigprocmask(SIG_SETMASK, &before, NULL);
        end_with(self);
        _exit(serve_probe(m->config));
    }
    bool has_ended = pid > 0 && await_child(pid, &signals, &status);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    m->self_test_ms = clock_system_monotonic_ms() - begin_ms;
    if (has_ended && WIFEXITED(status))
        return WEXITSTATUS(status);
    log_error("the token's self-test crashed, hung or could not start");
    return EXIT_UNAVAILABLE;
}

static int await_token(struct master *m)
{
    const struct tokend_config *c = m->config;
    uint64_t end_ms = clock_system_monotonic_ms() + 1000ull * c->wait_s;
    int code = probe(m);
    if (code == EXIT_UNAVAILABLE && c->wait_s > 0)
        log_warn("waiting for the token, at most %u s", c->wait_s);
    while (code == EXIT_UNAVAILABLE && clock_system_monotonic_ms() < end_ms) {
        softhsm_drop_all(c);
        (void)poll(NULL, 0, PROBE_PAUSE_MS);
        code = probe(m);
    }
    return code;
}

static void say_what_is_less(const struct tokend_config *c)
{
    if (c->dialect.profile == DERIVE_PROFILE_HOST)
        log_warn("profile 4: shares pass through this host's memory");
    for (unsigned i = 0; i < WAIVER_COUNT; i++)
        if (((c->accept | c->log_accept) & 1u << i) != 0)
            log_warn("accepted by the configuration: %s: %s", waivers_table[i].name, waivers_table[i].loss);
}

static int open_signals(struct master *m)
{
    sigset_t set;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGCHLD);
    (void)sigaddset(&set, SIGTERM);
    (void)sigaddset(&set, SIGINT);
    (void)sigaddset(&set, SIGHUP);
    (void)sigaddset(&set, MASTER_SIGNAL_KEYS);
    if (sigprocmask(SIG_BLOCK, &set, NULL) != 0)
        return -1;
    m->signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    return m->signals < 0 || pipe2(m->ready, O_CLOEXEC | O_NONBLOCK) != 0 ? -1 : 0;
}

static int start(struct master *m, struct err *err)
{
    for (int i = 0; i < CONNECTIONS; i++)
        m->connection[i].fd = -1;
    m->side_door = -1;
    (void)snprintf(m->list_path, sizeof(m->list_path), "%s" TPM_CHECK_SOCKET_SUFFIX, m->config->socket);
    (void)snprintf(m->leaf_path, sizeof(m->leaf_path), "%s" ASK_LEAF_SUFFIX, m->config->socket);
    (void)snprintf(m->side_path, sizeof(m->side_path), "%s" ASK_SPARE_SUFFIX, m->config->socket);
    if (open_signals(m) != 0)
        return err_set(err, ERR_INTERNAL, "signals: %s", strerror(errno));
    TRY(door_open(m->leaf_path, m->config->uid, &m->leaf_door, err));
    if (m->config->spare_workers > 0)
        TRY(door_open(m->side_path, m->config->uid, &m->side_door, err));

    /* The main door comes last, because a node that connects there then looks for the others. */
    tpm_files_start(m->config);
    TRY(door_open_stream(m->list_path, m->config->uid, &m->list_door, err));
    return door_open(m->config->socket, m->config->uid, &m->door, err);
}

static void stop(struct master *m)
{
    (void)unlink(m->config->socket);
    (void)unlink(m->leaf_path);
    (void)unlink(m->side_path);
    (void)unlink(m->list_path);
    for (size_t i = 0; i < CHILDREN_MAX; i++)
        if (m->child[i].pid != 0)
            (void)kill(m->child[i].pid, SIGTERM);
    uint64_t end = clock_system_monotonic_ms() + STOP_MS + m->self_test_ms;
    struct pollfd at = {m->signals, POLLIN, 0};
    for (;;) {
        unsigned left = 0;
        for (size_t i = 0; i < CHILDREN_MAX; i++)
            left += m->child[i].pid != 0;
        uint64_t now = clock_system_monotonic_ms();
        if (left == 0 || now >= end)
            break;
        if (poll(&at, 1, (int)(end - now)) > 0)
            on_signal(m);
        m->connection[0].missing = m->connection[1].missing = 0;
    }
    for (size_t i = 0; i < CHILDREN_MAX; i++) {
        if (m->child[i].pid == 0)
            continue;
        (void)kill(m->child[i].pid, SIGKILL);
        (void)waitpid(m->child[i].pid, NULL, 0);
        softhsm_drop(m->config, m->child[i].pid);
    }
}

int master_run(struct tokend_config *c)
{
    static struct master m;
    struct err err = {0};
    int lock = -1, rc = harden(&err);
    m.config = c;
    if (rc == 0)
        rc = pkcs11_pin_share(&err);
    /* A PIN that is just being changed looks like a wrong one. What else keeps the lock away, the probe says better. */
    if (rc == 0 && softhsm_lock(c, false, &lock, &err) == ERR_BUSY)
        rc = ERR_BUSY;
    if (rc == 0) {
        int code = await_token(&m);
        if (code == SERVE_EXIT_PARALLEL)
            c->workers = TOKEND_PARALLEL_WORKERS;
        else if (code != 0)
            return code;
        rc = start(&m, &err);
    }
    if (lock >= 0) /* not before there are sockets: who changes the mirror key looks for them */
        (void)close(lock);
    if (rc == 0)
        softhsm_drop_all(c);
    if (rc != 0) {
        log_error("%s (%s)", err.text, err_name(rc));
        return (int)err_exit(rc);
    }
    counts_start(c);
    say_what_is_less(c);
    if (c->uid == geteuid())
        log_warn("the node runs under the same uid (%u), so an attacker who compromises it can read the PIN; run "
                 "tokend as a separate user",
                 (unsigned)c->uid);
    (void)printf("ready: node %s, socket %s, %u workers\n", c->node, c->socket, c->workers);
    (void)fflush(stdout);
    while (!m.stop)
        turn(&m);
    stop(&m);
    log_info("stopped");
    return EXIT_DONE;
}
