/* callers: keeps only the token's hash, and compares hashes so that the time reveals nothing. */
#include "orchestrator/bridge/callers.h"
#include "common/base/clock.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/yaml.h"
#include "orchestrator/fields/scan.h"
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TOKEN_MIN 16u
#define TOKEN_MAX 512u
#define REFUSALS_LOGGED_MAX 10 /* per minute */

int callers_set_users(struct callers *c, const struct cli_list *users, struct err *err)
{
    c->uids[c->uid_count++] = geteuid();
    for (size_t i = 0; i < users->count; i++) {
        uint64_t uid = 0;
        if (text_u64(users->at[i], "--user", 0, UINT32_MAX - 1, &uid, NULL) != 0) {
            const struct passwd *user = getpwnam(users->at[i]);
            if (user == NULL)
                return err_set(err, ERR_CONFIG, "--user: this host has no user '%s'; create it or give its number",
                               users->at[i]);
            uid = user->pw_uid;
        }
        c->uids[c->uid_count++] = (uint32_t)uid;
    }
    return 0;
}

/* Removes what editors add: a byte order mark, blanks and line ends. */
static struct bytes trimmed(struct bytes text)
{
    scan_word(&text, SCAN_BYTE_ORDER_MARK);
    scan_while(&text, SCAN_SPACES);
    while (text.len > 0 && scan_is_one_of(text.p[text.len - 1], SCAN_SPACES))
        text.len--;
    return text;
}

static bool is_token(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.p[i] <= ' ' || text.p[i] > '~')
            return false;
    return text.len >= TOKEN_MIN && text.len <= TOKEN_MAX;
}

/* The group may read the file, because that is how the client often gets the token. */
static int read_token(struct callers *c, int fd, const char *path, struct err *err)
{
    uint8_t text[2 * TOKEN_MAX];
    struct stat st;
    size_t len = 0;
    if (fstat(fd, &st) != 0 || io_read_full(fd, text, sizeof(text), &len) != 0) {
        wipe(text, sizeof(text));
        return file_fault(path, errno, "read", err);
    }

    const struct bytes token = trimmed(BYTES(text, len));
    c->has_token = len < sizeof(text) && is_token(token);
    sha256(token, c->token_hash);
    wipe(text, sizeof(text));

    if ((st.st_mode & (S_IROTH | S_IWOTH)) != 0)
        return err_set(err, ERR_CONFIG, "%s is open to every user: run `chmod o-rw` on it", path);
    if (!c->has_token)
        return err_set(err, ERR_CONFIG,
                       "%s must contain only the token, which is one word of %u to %u ASCII characters; "
                       "`openssl rand -hex 32` makes one",
                       path, TOKEN_MIN, TOKEN_MAX);
    return 0;
}

int callers_set_token(struct callers *c, const char *path, struct err *err)
{
    CLEANUP(descriptor_close) int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) /* the user may have given the token itself */
        return file_fault("the file that --token-file names", errno, "read", err);

    return read_token(c, fd, path, err);
}

static int decide_user(const struct callers *c, uint32_t uid, struct err *err)
{
    bool is_named = c->uid_count == 0 && c->has_token;
    for (size_t i = 0; i < c->uid_count; i++)
        is_named = is_named || c->uids[i] == uid;

    if (!is_named)
        return err_set(err, ERR_POLICY, "permission denied: enfilade-bridge was not started with --user %u", uid);
    return 0;
}

static int decide(const struct callers *c, uint32_t uid, struct bytes token, struct err *err)
{
    uint8_t hash[HASH_LEN];
    TRY(decide_user(c, uid, err));
    if (!c->has_token)
        return 0;

    sha256(token, hash);
    if (!bytes_equal(BYTES_OF(hash), BYTES_OF(c->token_hash)))
        return err_set(err, ERR_POLICY, "permission denied: the token is %s", token.len > 0 ? "wrong" : "missing");
    return 0;
}

/* Returns rc. */
static int log_refusal(struct callers *c, int rc, const struct err *err)
{
    if (rc == 0)
        return 0;

    uint64_t minute = clock_system_monotonic_ms() / 60000;
    c->refusal_count = minute == c->minute ? c->refusal_count + 1 : 1;
    c->minute = minute;

    if (c->refusal_count <= REFUSALS_LOGGED_MAX)
        log_warn("%s%s", err->text,
                 c->refusal_count == REFUSALS_LOGGED_MAX ? "; further refusals in this minute are not logged" : "");
    return rc;
}

int callers_check(struct callers *c, uint32_t uid, struct bytes token, struct err *err)
{
    return log_refusal(c, decide(c, uid, token, err), err);
}

int callers_check_user(struct callers *c, uint32_t uid, struct err *err)
{
    return log_refusal(c, decide_user(c, uid, err), err);
}
