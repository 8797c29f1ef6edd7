/* poll: a program that opens its secret while it goes on with its own work, with nothing but poll(2).
 *
 *   cc poll.c $(pkg-config --cflags --libs enfilade) -o poll && ./poll client.yaml unlock-db
 *
 * Its own work is to echo what you type. "stop" cancels the request. */
#include <enfilade.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static void echo(struct pollfd *input, struct enf_request *r)
{
    char line[256];
    ssize_t len = read(input->fd, line, sizeof(line));
    if (len <= 0) {
        input->fd = -1;
        return;
    }
    printf("you said: %.*s", (int)len, line);
    (void)fflush(stdout);
    if (len >= 4 && memcmp(line, "stop", 4) == 0)
        enf_cancel(r);
}

static int serve(struct enf_request *r)
{
    struct pollfd fds[] = {{.fd = enf_fd(r), .events = POLLIN}, {.fd = STDIN_FILENO, .events = POLLIN}};
    int rc = enf_start(r);
    while (rc == ENF_PENDING) {
        if (poll(fds, 2, -1) < 0)
            continue; /* a signal */
        if (fds[1].revents != 0)
            echo(&fds[1], r);
        if (fds[0].revents != 0)
            rc = enf_step(r);
    }
    return rc;
}

int main(int argc, char **argv)
{
    struct enf *e;
    struct enf_request *r;
    if (argc != 3) {
        fprintf(stderr, "usage: %s CLIENT.YAML NAME\n", argv[0]);
        return 2;
    }
    int rc = enf_open(argv[1], &e);
    if (rc == 0 && (rc = enf_request_unseal(e, argv[2], &r)) != 0)
        enf_close(e);
    if (rc != 0) {
        fprintf(stderr, "%s\n", enf_error(NULL));
        return enf_exit_code(rc);
    }
    enf_set_wait(r, 60000); /* for nodes that are not up yet */
    rc = serve(r);
    struct enf_secret *secret = enf_take_secret(r);
    if (rc == 0)
        printf("opened %zu bytes\n", enf_secret_len(secret));
    else
        fprintf(stderr, "%s: %s\n", enf_error_name(rc), enf_result_of(r)->text);
    enf_secret_free(secret);
    enf_request_free(r);
    enf_close(e);
    return enf_exit_code(rc);
}
