/* err: the one table of error codes, and the words that callers wrap around them.
 *
 * Functions return 0 or a negative ERR_*. Codes may leave the node (as wire codes), texts go to the operator only.
 * Library code never logs; whoever owns the loop logs a request once, with the whole text. */
#ifndef ENFILADE_BASE_ERR_H
#define ENFILADE_BASE_ERR_H

#include <errno.h>
#include <stddef.h>
#include <string.h>

#define MUST_CHECK __attribute__((warn_unused_result))

enum err_advice {
    ADVICE_NEVER,     /* the same request will be refused everywhere */
    ADVICE_HERE,      /* try the same node again after a while */
    ADVICE_ELSEWHERE, /* another member of the stage may do it */
};

/* Exit codes of every program: stable, part of the interface. */
enum exit_code {
    EXIT_DONE = 0,
    EXIT_INTERNAL = 1,
    EXIT_USAGE = 2,
    EXIT_DENIED = 3,
    EXIT_UNAVAILABLE = 4,
    EXIT_INTEGRITY = 5,
};

/* X(name, wire code, advice, exit code, what it means). Wire codes are never reused. */
#define ERR_TABLE(X)                                                                                                   \
    X(INTERNAL, 1, ELSEWHERE, INTERNAL, "internal error; the operator's log has the details")                          \
    X(NOMEM, 2, ELSEWHERE, INTERNAL, "out of memory")                                                                  \
    X(IO, 3, ELSEWHERE, INTERNAL, "a read or write failed on this host")                                               \
    X(USAGE, 4, NEVER, USAGE, "a command or function was used incorrectly")                                            \
    X(CONFIG, 5, NEVER, USAGE, "the configuration is invalid")                                                         \
    X(FORMAT, 6, NEVER, INTEGRITY, "malformed input")                                                                  \
    X(TOO_LONG, 7, NEVER, INTEGRITY, "the input exceeds its size limit")                                               \
    X(ORDER, 8, NEVER, INTEGRITY, "message out of order")                                                              \
    X(DEADLINE, 9, ELSEWHERE, UNAVAILABLE, "a deadline passed")                                                        \
    X(CLOSED, 10, ELSEWHERE, UNAVAILABLE, "the connection was closed")                                                 \
    X(UNAVAILABLE, 11, ELSEWHERE, UNAVAILABLE, "a node is unreachable, or too few members are reachable")              \
    X(BUSY, 12, HERE, UNAVAILABLE, "busy; retry after the given delay")                                                \
    X(FULL, 13, ELSEWHERE, UNAVAILABLE, "a table has reached its size limit")                                          \
    X(TLS, 14, NEVER, DENIED, "TLS handshake or certificate refused")                                                  \
    X(IDENTITY, 15, ELSEWHERE, INTEGRITY, "the peer's identity does not match the roster")                             \
    X(SIGNATURE, 16, NEVER, INTEGRITY, "a signature is missing or wrong")                                              \
    X(THRESHOLD, 17, NEVER, INTEGRITY, "too few distinct signers")                                                     \
    X(EXPIRED, 18, ELSEWHERE, DENIED, "expired or not yet valid")                                                      \
    X(STALE, 19, HERE, DENIED, "older than the current version")                                                       \
    X(EQUIVOCATION, 20, NEVER, INTEGRITY, "two different documents or logs have the same version")                     \
    X(DOCUMENTS, 21, HERE, DENIED, "a required document is missing")                                                   \
    X(STATUS, 22, HERE, DENIED, "the network's status document is missing or expired")                                 \
    X(HALTED, 23, NEVER, DENIED, "halted by the operators")                                                            \
    X(REVOKED, 24, NEVER, DENIED, "revoked")                                                                           \
    X(CLOCK, 25, ELSEWHERE, DENIED, "the clock of this host is wrong")                                                 \
    X(CHAIN, 26, NEVER, DENIED, "the chain is not admissible under the policy")                                        \
    X(STAGE, 27, NEVER, DENIED, "this stage and slot belong to another node")                                          \
    X(SESSION_KEY, 28, NEVER, DENIED, "the session key is not acceptable")                                             \
    X(LINK, 29, NEVER, DENIED, "the links from the earlier stages are invalid")                                        \
    X(PROOF, 30, NEVER, INTEGRITY, "an inclusion or consistency proof is invalid")                                     \
    X(QUORUM, 31, HERE, UNAVAILABLE, "too few cosignatures")                                                           \
    X(NONCE, 32, NEVER, DENIED, "the challenge has expired or belongs to another connection")                          \
    X(BIND, 33, NEVER, DENIED, "the evidence is not bound to this session and connection")                             \
    X(EVIDENCE, 34, NEVER, DENIED, "the evidence does not meet the policy")                                            \
    X(DEVICE, 35, NEVER, DENIED, "the workload is not enrolled, or its keys, chip or vouchers do not match")           \
    X(NETWORK, 36, NEVER, DENIED, "the network location is not allowed")                                               \
    X(TIME, 37, HERE, DENIED, "outside the time window")                                                               \
    X(APPROVALS, 38, NEVER, DENIED, "too few approvals")                                                               \
    X(QUOTA, 39, HERE, DENIED, "the quota is used up")                                                                 \
    X(RATE, 40, HERE, DENIED, "too many requests from this source")                                                    \
    X(REISSUE, 41, NEVER, DENIED, "this grant cannot be issued again")                                                 \
    X(TOKEN, 42, ELSEWHERE, UNAVAILABLE, "a token operation failed")                                                   \
    X(STORAGE, 43, ELSEWHERE, UNAVAILABLE, "a storage operation failed")                                               \
    X(COMMITMENT, 44, ELSEWHERE, INTEGRITY, "a share does not match its commitment")                                   \
    X(SHARES, 45, NEVER, INTEGRITY, "the shares cannot be combined")                                                   \
    X(PAYLOAD, 46, NEVER, INTEGRITY, "the payload cannot be decrypted with this key")                                  \
    X(INTEGRITY, 47, NEVER, INTEGRITY, "stored data was altered")                                                      \
    X(KEYS, 48, NEVER, USAGE, "the token's keys do not meet the requirements")                                         \
    X(NOT_FOUND, 49, NEVER, USAGE, "not found")                                                                        \
    X(POLICY, 50, NEVER, DENIED, "the policy does not open this envelope")                                             \
    X(VERSION, 51, NEVER, DENIED, "unknown protocol or profile version")                                               \
    X(REFUSED, 52, NEVER, DENIED, "an approver said no")                                                               \
    X(CANCELLED, 53, NEVER, UNAVAILABLE, "the caller cancelled the call")                                              \
    X(NEEDS, 54, NEVER, DENIED, "no chain that the policy admits meets the workload's needs")

#define ERR_ENUM(name, wire, advice, exit_, text) ERR_##name = -(wire),
enum err_code { ERR_TABLE(ERR_ENUM) };
#undef ERR_ENUM

#define ERR_TEXT_MAX 768

struct err {
    int code; /* 0 or ERR_* */
    char text[ERR_TEXT_MAX];
};

/* Set code and text; returns code, so that `return err_set(err, ERR_LINK, "…")` reads well. err may be NULL. */
int err_set(struct err *err, int code, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Sets the code, which may differ from the old one, and puts "context: " before the text that is there, unless that
 * begins with it. If err holds no error, the code's sentence from the table stands for the text. Returns code.
 * So wrap only the error of the call that has just failed, and give a call whose failure you ignore its own err. */
int err_wrap(struct err *err, int code, const char *format, ...) __attribute__((format(printf, 3, 4)));
#ifdef __clang_analyzer__ /* it sees one file at a time, and would try what happens when these return 0 */
void err_words(const char *format, ...);
#define err_set(err, code, ...) ((void)(err), err_words(__VA_ARGS__), (code))
#define err_wrap(err, code, ...) ((void)(err), err_words(__VA_ARGS__), (code))
#endif

const char *err_name(int code);        /* "link"; "unknown" for anything not in the table */
const char *err_advice_text(int code); /* the table's sentence */
enum err_advice err_advice(int code);
enum exit_code err_exit(int code);
unsigned err_wire(int code);      /* 0 for 0 */
int err_from_wire(unsigned wire); /* ERR_INTERNAL for codes that are not in the table */

/* The common texts. Each returns the code, as err_set does. */
static inline int err_nomem(struct err *err)
{
    return err_set(err, ERR_NOMEM, "out of memory");
}

/* Uses the code's sentence from the table. */
static inline int err_plain(struct err *err, int code)
{
    return err_set(err, code, "%s", err_advice_text(code));
}

/* Gives an error another code, and keeps its words. */
static inline int err_recode(struct err *err, int code)
{
    if (err != NULL)
        err->code = code;
    return code;
}

/* The same, unless the code is 0 or `err` already has an error. `err` is not NULL. */
static inline int err_complete(struct err *err, int code)
{
    return code != 0 && err->code == 0 ? err_plain(err, code) : code;
}

/* Uses "what: " and the text of errno. */
static inline int err_errno(struct err *err, int code, const char *what)
{
    return err_set(err, code, "%s: %s", what, strerror(errno));
}

#define TRY(expr)                                                                                                      \
    do {                                                                                                               \
        int try_rc_ = (expr);                                                                                          \
        if (try_rc_ != 0)                                                                                              \
            return try_rc_;                                                                                            \
    } while (0)

#endif
