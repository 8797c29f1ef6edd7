/* notify: sends each notification as one datagram. */
#include "common/base/notify.h"
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#define TEXT_MAX 1024u

static void send_text(const char *text)
{
    const char *path = getenv("NOTIFY_SOCKET");
    size_t len = path != NULL ? strlen(path) : 0;
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    struct timeval most = {.tv_sec = 1};
    if (len < 2 || len >= sizeof(to.sun_path) || (path[0] != '/' && path[0] != '@'))
        return;

    memcpy(to.sun_path, path, len);
    if (path[0] == '@')
        to.sun_path[0] = '\0'; /* unix(7): an abstract socket */

    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return;
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &most, sizeof(most));
    ssize_t sent = sendto(fd, text, strlen(text), MSG_NOSIGNAL, (struct sockaddr *)&to,
                          (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len));
    (void)sent;
    (void)close(fd);
}

static void send_status(const char *first, const char *status)
{
    char text[TEXT_MAX];
    (void)snprintf(text, sizeof(text), "%sSTATUS=%s", first, status);

    /* A line break in the status would begin another assignment, such as READY=1. */
    for (char *c = text + strlen(first); *c != '\0'; c++)
        if (*c < 0x20 || *c > 0x7e)
            *c = '?';
    send_text(text);
}

void notify_status(const char *status)
{
    send_status("", status);
}

void notify_ready(const char *status)
{
    send_status("READY=1\n", status);
}

void notify_reloading(void)
{
    char text[80];
    struct timespec now = {.tv_sec = 0};
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    (void)snprintf(text, sizeof(text), "RELOADING=1\nMONOTONIC_USEC=%" PRId64,
                   (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000);
    send_text(text);
}

void notify_stopping(void)
{
    send_text("STOPPING=1");
}

void notify_alive(void)
{
    if (getenv("WATCHDOG_USEC") != NULL)
        send_text("WATCHDOG=1");
}
