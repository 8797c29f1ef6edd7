/* terminal: reads lines byte by byte, so that no answer or PIN remains in a buffer. */
#include "orchestrator/client/terminal.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/prefix.h"
#include <ctype.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <termios.h>
#include <unistd.h>

#define SECRET_LINE_MAX 1024u /* the longest passphrase that OpenSSL reads */
#define NEXT_LINE_MS 500      /* the wait for a second line, because a paste can arrive in pieces */
#define PASTE_END_MS 2000     /* a paste of several lines has ended after this much silence */

bool terminal_has_input(void)
{
    return isatty(STDIN_FILENO) == 1;
}

bool terminal_is_there(void)
{
    return isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1;
}

/* Returns the length, or -1 if no complete line was read. */
static ssize_t read_line(int fd, uint8_t *ret, size_t max)
{
    size_t len = 0;
    while (read(fd, ret + len, 1) == 1) {
        if (ret[len] == '\n')
            return (ssize_t)len;
        if (len + 1 < max)
            len++;
    }
    return -1;
}

static bool begins_pem(struct bytes line)
{
    return bytes_start_with(line, "-----BEGIN ") && memmem(line.p, line.len, "-----END ", 9) == NULL;
}

/* Returns whether more than white space follows the line. It reads all of that, so that the shell gets none of it. */
static bool discard_further_lines(int fd, struct bytes line)
{
    struct termios before;
    if (tcgetattr(fd, &before) != 0)
        return false;

    /* In canonical mode, a last line without a newline could not be read. A signal would leave echo off. */
    struct termios raw = before;
    raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO | ISIG);
    raw.c_cc[VMIN] = 1;
    (void)tcsetattr(fd, TCSANOW, &raw);

    struct pollfd input = {.fd = fd, .events = POLLIN};
    bool has_more = begins_pem(line);
    uint8_t c;
    while (poll(&input, 1, has_more ? PASTE_END_MS : NEXT_LINE_MS) == 1 && read(fd, &c, 1) == 1)
        has_more = has_more || !isspace(c);
    (void)tcsetattr(fd, TCSAFLUSH, &before);

    if (has_more)
        (void)fputs("enfilade: this prompt takes one line, but got several. All of them were discarded\n", stderr);
    return has_more;
}

enum terminal_answer terminal_read_answer(const char *line)
{
    char word[5], more = '\0';
    const int count = sscanf(line, "%4s %c", word, &more);
    if (count < 1)
        return TERMINAL_EMPTY;
    if (count == 1 && (strcasecmp(word, "y") == 0 || strcasecmp(word, "yes") == 0))
        return TERMINAL_YES;
    if (count == 1 && (strcasecmp(word, "n") == 0 || strcasecmp(word, "no") == 0))
        return TERMINAL_NO;
    return TERMINAL_OTHER;
}

bool terminal_ask(const char *question, char *ret, size_t ret_size)
{
    (void)fflush(stdout);
    (void)tcflush(STDIN_FILENO, TCIFLUSH);
    FILE *screen = isatty(STDOUT_FILENO) == 1 ? stdout : stderr;
    (void)fputs(question, screen);
    (void)fflush(screen);

    ssize_t len = read_line(STDIN_FILENO, (uint8_t *)ret, ret_size);
    ret[len > 0 ? len : 0] = '\0';
    if (len < 0)
        return false;
    if (terminal_read_answer(ret) == TERMINAL_YES) /* it is complete, so the command need not wait */
        return true;
    return !discard_further_lines(STDIN_FILENO, bytes_str(ret));
}

bool terminal_confirm(const char *question)
{
    char line[TERMINAL_ANSWER_MAX];
    return terminal_ask(question, line, sizeof(line)) && terminal_read_answer(line) == TERMINAL_YES;
}

/* A wait_ms of -1 waits without a limit. */
static bool gets_yes(int fd, const char *question, int wait_ms)
{
    char line[TERMINAL_ANSWER_MAX] = "";
    (void)tcflush(fd, TCIFLUSH);
    (void)fputs(question, stderr);
    if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, wait_ms) != 1)
        (void)fputs("\n", stderr);
    else if (read(fd, line, sizeof(line) - 1) > 0 && terminal_read_answer(line) == TERMINAL_YES)
        return true;

    (void)tcflush(fd, TCIFLUSH); /* a value that was pasted too early must not reach the shell */
    return false;
}

static bool declines(int fd, const char *question)
{
    return isatty(fd) == 1 && isatty(STDERR_FILENO) == 1 && !gets_yes(fd, question, -1);
}

bool terminal_confirm_within(const char *question, int wait_ms)
{
    const int fd = isatty(STDERR_FILENO) == 1 ? open("/dev/tty", O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return false;

    /* The terminal would stop a background job that reads from it. */
    const bool is_yes = tcgetpgrp(fd) == getpgrp() && gets_yes(fd, question, wait_ms);
    (void)close(fd);
    return is_yes;
}

bool terminal_declines(const char *question)
{
    return declines(STDIN_FILENO, question);
}

static void on_interrupt([[maybe_unused]] int number)
{
}

/* SIGINT is blocked until the wait has begun, because it would be lost between the prompt and the wait. */
static bool prompt_and_wait(int fd, struct bytes prompt)
{
    struct pollfd input = {.fd = fd, .events = POLLIN};
    sigset_t interrupt, was;
    (void)sigemptyset(&interrupt);
    (void)sigaddset(&interrupt, SIGINT);

    (void)pthread_sigmask(SIG_BLOCK, &interrupt, &was);
    bool has_input = write(fd, prompt.p, prompt.len) > 0 && ppoll(&input, 1, NULL, &was) == 1;
    (void)pthread_sigmask(SIG_SETMASK, &was, NULL);
    return has_input;
}

/* Ctrl-C interrupts the read and does not kill the process, so that echo is restored. */
static ssize_t read_unseen(int fd, const struct termios *before, struct bytes prompt, uint8_t *ret)
{
    struct termios unseen = *before;
    struct sigaction interrupt = {.sa_handler = on_interrupt}, was;
    ssize_t len = -1;
    unseen.c_lflag = (unseen.c_lflag & ~(tcflag_t)ECHO) | ECHONL;

    (void)sigaction(SIGINT, &interrupt, &was);
    if (tcsetattr(fd, TCSAFLUSH, &unseen) == 0 && prompt_and_wait(fd, prompt))
        len = read_line(fd, ret, SECRET_LINE_MAX);
    if (len >= 0 && discard_further_lines(fd, BYTES(ret, (size_t)len)))
        len = -1;

    (void)tcsetattr(fd, TCSAFLUSH, before);
    (void)sigaction(SIGINT, &was, NULL);
    return len;
}

int terminal_secret(const char *question, const char *subject, struct secret **ret)
{
    struct termios before;
    struct secret *line = NULL;
    ssize_t len = -1;
    if (secret_new(SECRET_LINE_MAX, &line) != 0)
        return ERR_NOMEM;

    CLEANUP(buf_done) struct buf prompt = {.max = 8 * PATH_MAX};
    buf_str(&prompt, question);
    buf_printable(&prompt, bytes_str(subject));
    buf_str(&prompt, ": ");

    CLEANUP(descriptor_close) int fd = open("/dev/tty", O_RDWR | O_CLOEXEC);
    if (fd >= 0 && tcgetattr(fd, &before) == 0)
        len = read_unseen(fd, &before, buf_view(&prompt), secret_write(line));

    int rc = len > 0 ? secret_copy(BYTES(secret_borrow(line).p, (size_t)len), ret) : ERR_USAGE;
    secret_free(line);
    return rc;
}
