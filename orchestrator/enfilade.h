/* enfilade.h: the orchestrator as a library, for workloads that open sealed secrets.
 *
 *     struct enf *e;
 *     if (enf_open("/etc/enfilade/client.yaml", &e) != 0) { fprintf(stderr, "%s\n", enf_error(NULL)); … }
 *     struct enf_secret *s;
 *     int rc = enf_unseal(e, "unlock-db", NULL, &s);
 *     if (rc == 0) { use(enf_secret_data(s), enf_secret_len(s)); enf_secret_free(s); }
 *     else fprintf(stderr, "%s\n", enf_error(e));
 *     enf_close(e);
 *
 * That is all that most programs need. A request (below) adds needs, a deadline of its own, cancelling, errors to
 * branch on, and a descriptor for your event loop. Functions return 0 or a negative ENF_ERR_*.
 *
 * Time. A call ends within half a second of its deadline (client.yaml's deadline_s, unless the request has its own),
 * whatever hangs: nodes, configuration servers, the TPM or a file; the error names it. enf_close takes about that at
 * most. enf_open reads files and asks nobody.
 *
 * Your threads. Any number may share a `struct enf`; it makes one walk at a time, in the order of asking, and time in
 * the queue counts. For walks side by side open several. A request belongs to one thread at a time, but for enf_cancel.
 *
 * The library's threads. From its first request until enf_close a `struct enf` has one thread that walks and, once
 * evidence is asked for, one that makes it; a host name is looked up on a short-lived third. They block all signals
 * (so a closed connection raises no SIGPIPE) and never call your code. One that hangs in a driver stays behind.
 *
 * The process. It must be allowed to lock 8 MiB (ulimit -l, LimitMEMLOCK=). An enf_open that succeeds forbids core
 * dumps and ptrace for good. enf_setup changes both. Descriptors 0, 1 and 2 that are closed are opened on /dev/null, so
 * that no connection gets their number; reading from 0 and writing to 1 and 2 fail as before. With an attester
 * TSS2_LOG is set to "all+NONE", unless it is set: tpm2-tss would write to stderr.
 *
 * fork. Handles and requests stay the parent's: in a child they return ENF_ERR_USAGE, and closing or freeing them does
 * nothing. The child calls enf_open itself, which is refused only if a walk was under way at the fork. */
#ifndef ENFILADE_H
#define ENFILADE_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define ENF_API __attribute__((visibility("default")))

/* ---- Versions */

/* The release that this header belongs to. Release 0.1 had none of these, so `#if ENF_VERSION >= 200`
 * is false there.
 *
 * A program runs with the library of its header's release and of every later one: functions are
 * only added, codes keep their numbers, and structs, which only the library makes, grow at their
 * ends. So the soname stays libenfilade.so.ENF_ABI whatever the release is called. It would change
 * only with a break of that rule, and then both libraries can be installed. */
#define ENF_VERSION_MAJOR 0
#define ENF_VERSION_MINOR 2
#define ENF_VERSION_PATCH 0
#define ENF_VERSION (ENF_VERSION_MAJOR * 10000 + ENF_VERSION_MINOR * 100 + ENF_VERSION_PATCH)
#define ENF_ABI 0

/* ENF_VERSION of the library that was loaded. Since 0.2. */
ENF_API int enf_version(void);

/* ---- The process. Since 0.2 */

#define ENF_ALLOW_DEBUGGERS 1u  /* ptrace and /proc/PID stay as they are; the size of core dumps becomes 0 */
#define ENF_ALLOW_CORE_DUMPS 2u /* nor is that size touched. Secrets are left out of dumps, your copies are not */
#define ENF_ALLOW_SWAP 4u       /* go on where memory cannot be locked */

/* Optional, before the first enf_open; later ENF_ERR_USAGE. enf_error(NULL) says why it failed.
 *
 *   allow         ENF_ALLOW_* or 0
 *   locked_bytes  locked once, for keys and short secrets: a power of two from 512 KiB to 1 GiB; 0: 4 MiB. A secret
 *                 over 4 KiB gets locked pages of its own, as long as the limit of locked memory allows */
ENF_API int enf_setup(unsigned allow, size_t locked_bytes);

/* ---- Handles */

struct enf;

/* When it fails there is no `struct enf`: enf_error(NULL) says why. client.yaml is read once; its documents folder and
 * the device's certificate and key are read again whenever they have changed. */
ENF_API int enf_open(const char *config_path, struct enf **ret);
/* Requests that are under way end with ENF_ERR_CANCELLED. They and secrets stay yours to free. NULL is fine. */
ENF_API void enf_close(struct enf *e);
/* The names of the secrets in client.yaml, from 0; NULL after the last. Since 0.2. */
ENF_API const char *enf_name(const struct enf *e, size_t index);

/* ---- Secrets: in locked memory that is not dumped. In a forked child they are readable, but not locked */

struct enf_secret;

/* Walks the chain of the secret that client.yaml calls `name` and opens its payload, at most 256 KiB. Blocks.
 * chain_path: a file with the chain; NULL: the configuration server's, else one that is generated, as the policy
 * admits it. */
ENF_API int enf_unseal(struct enf *e, const char *name, const char *chain_path, struct enf_secret **ret);
ENF_API const void *enf_secret_data(const struct enf_secret *s);
ENF_API size_t enf_secret_len(const struct enf_secret *s);
ENF_API uint64_t enf_secret_generation(const struct enf_secret *s); /* grows with every sealing. Since 0.2 */
ENF_API int64_t enf_secret_expires_s(const struct enf_secret *s);   /* its envelope's end, UTC. Since 0.2 */
ENF_API void enf_secret_free(struct enf_secret *s);                 /* wipes it; NULL is fine */

/* ---- Observers
 *
 * They are called in order, from enf_unseal, enf_perform or enf_step, on the thread that called these. No lock is held
 * and no walk is on that stack: a C++ exception or pthread_cancel through an observer cancels the request and leaves
 * the handle usable. After a longjmp, free the request (so do not jump out of enf_unseal). An observer may call
 * enf_cancel; on its own `struct enf`, enf_unseal and enf_perform fail there (ENF_ERR_USAGE) and enf_close does
 * nothing. */

/* What happened at one member of one stage. Strings live as long as the request; those of enf_unseal until the next
 * call on the same `struct enf`. */
struct enf_visit {
    const char *stage, *node;
    unsigned stage_number, slot; /* from 1 */
    int result;                  /* 0, or the code of the refusal or failure */
    const char *detail;          /* words for result != 0, else the factors met, comma separated */
    const char *denial_id;       /* hex, "" when there is none */
    double milliseconds;
    uint64_t entry_index; /* ledger index of the grant when result == 0 */
    const uint8_t *link_body;
    size_t link_body_len; /* the link, when result == 0 */
    const uint8_t *entry;
    size_t entry_len;
    const char *receipt;
    size_t receipt_len;
    uint64_t retry_after_ms; /* what a node that refused has named; 0: nothing. Since 0.2 */
};

/* What still works and will not for long, or not as it should. */
#define ENF_NOTE 1    /* goes on by itself, or has weeks of time */
#define ENF_WARNING 2 /* somebody should act within days */
#define ENF_URGENT 3  /* within a day, or it is too late already */
struct enf_notice {
    int severity;
    /* What ends: "root", "roster", "inventory", "status", "policy", "envelope", "device" (its certificate). Or "state":
     * its folder cannot be written; "files": changed ones cannot be used; "waiting": for what is not there yet;
     * "approvals": how far they have come. */
    const char *what;
    const char *name; /* of the document, device or file; "" when there is only one */
    int64_t when_s;   /* when it ends, in seconds since the epoch; 0: that is not the matter */
    const char *text; /* one line, with the remedy */
};

/* In a blocking call the walk stands still until the observer returns. */
typedef void (*enf_observer)(void *arg, const struct enf_visit *visit);
/* Strings are valid during the call. Each matter is told once, and again when it grows more urgent. */
typedef void (*enf_notice_observer)(void *arg, const struct enf_notice *notice);

/* For the requests that are made from now on. NULL is fine. */
ENF_API void enf_observe(struct enf *e, enf_observer observer, void *arg);
/* Tells at once what has been noticed so far. Since 0.2. */
ENF_API void enf_observe_notices(struct enf *e, enf_notice_observer observer, void *arg);

/* ---- Requests. Since 0.2
 *
 *     struct enf_request *r;
 *     if (enf_request_unseal(e, "unlock-db", &r) != 0) …
 *     enf_set_need(r, "avoid_regions", "eu-west");
 *     enf_set_deadline(r, 2000);
 *     if (enf_perform(r) == 0) s = enf_take_secret(r);
 *     else if (enf_result_of(r)->retry) again_in(enf_result_of(r)->retry_after_ms);
 *     enf_request_free(r);
 *
 * A request is made, set, performed or started once, and freed. */

struct enf_request;

/* These fail only for wrong arguments, a parent's handle, or lack of memory or descriptors: enf_error(NULL) says which.
 */
ENF_API int enf_request_unseal(struct enf *e, const char *name, struct enf_request **ret);
/* Ends with 0 when something that this secret rests on is no longer what the handle's last request for it found:
 * `changed` says what. It looks at the files every second, asks the configuration servers every minute, walks no chain
 * and keeps no other request waiting. It has no deadline unless you set one. */
ENF_API int enf_request_watch(struct enf *e, const char *name, struct enf_request **ret);
/* For a name whose envelope holds no secret, but names a P-256 key that stays in an HSM; else they end with
 * ENF_ERR_USAGE. Each use is one walk. The input, 512 KiB at most, is copied; the result comes as a secret does.
 *
 *   sign         digest: 32 bytes. Gives r and s of ECDSA, 32 bytes each, already verified
 *   decrypt      jwe: compact, with alg ECDH-ES or ECDH-ES+A256KW and enc A256GCM or A128GCM. Gives the plaintext
 *   public_key   gives the SubjectPublicKeyInfo (DER) of a key for that use, from the envelope, without a walk */
#define ENF_KEY_SIGN 1
#define ENF_KEY_DECRYPT 2
ENF_API int enf_request_sign(struct enf *e, const char *name, const void *digest, size_t len, struct enf_request **ret);
ENF_API int enf_request_decrypt(struct enf *e, const char *name, const void *jwe, size_t len, struct enf_request **ret);
ENF_API int enf_request_public_key(struct enf *e, const char *name, int use, struct enf_request **ret);
/* Cancels it, if it is under way, and does not wait. NULL is fine. */
ENF_API void enf_request_free(struct enf_request *r);

/* Before it starts. Strings are copied. A setter that fails makes the request fail with the same error and its words,
 * so one check at the end is enough. */
#define ENF_FOREVER UINT64_MAX
/* What the chain must be like, beyond the policy; replaces client.yaml's need of that key. "class", "near": a name;
 * "regions", "avoid_regions": names with commas; "min_regions", "min_operators", "min_vendors", "latency_ms": a number.
 */
ENF_API int enf_set_need(struct enf_request *r, const char *key, const char *value);
ENF_API int enf_set_chain(struct enf_request *r, const char *path); /* as in enf_unseal */
ENF_API int enf_set_deadline(struct enf_request *r, uint64_t ms);   /* of one try, in place of deadline_s */
/* After a failure that may pass (`retry`), try again, for so long in all, or ENF_FOREVER. Other requests have their
 * turn between the tries. */
ENF_API int enf_set_wait(struct enf_request *r, uint64_t ms);
/* The secret, of any length, is written to this descriptor piece by piece, within the deadline. Every piece is
 * authentic; that all came is known only from the result 0. The descriptor is duplicated until the request ends. */
ENF_API int enf_set_output(struct enf_request *r, int fd);
/* Where the policy asks people to approve: what they read, and how long each stage waits for them, beyond the deadline
 * (0: nobody is asked; ENF_FOREVER: as long as the policy allows). The handle's other requests wait meanwhile. */
ENF_API int enf_set_reason(struct enf_request *r, const char *text);
ENF_API int enf_set_approval_wait(struct enf_request *r, uint64_t ms);
/* For a watch: it also keeps connections to the members of the chain open, so that the next walk shakes no hands. */
ENF_API int enf_set_warm(struct enf_request *r);
ENF_API int enf_set_observer(struct enf_request *r, enf_observer observer, void *arg); /* in place of the handle's */

/* Starts it and blocks until it ends. A cancellation point. */
ENF_API int enf_perform(struct enf_request *r);

/* Or from your event loop, where nothing blocks:
 *
 *     int rc = enf_start(r);
 *     while (rc == ENF_PENDING) { wait until enf_fd(r) is readable; rc = enf_step(r); }
 *
 * Both return ENF_PENDING or the request's result. enf_step calls the observers; calling it too often does no harm.
 * The descriptor is the request's: never read or close it, and take it out of your loop before enf_request_free. */
#define ENF_PENDING 1
ENF_API int enf_start(struct enf_request *r);
ENF_API int enf_fd(const struct enf_request *r);
ENF_API int enf_step(struct enf_request *r);

/* From any thread, an observer or a signal handler, until enf_request_free. Unless its result has been returned
 * already, the request ends at once with ENF_ERR_CANCELLED. Grants that nodes have made stay in their ledgers and
 * quotas. */
ENF_API void enf_cancel(struct enf_request *r);

#define ENF_CHANGED_SECRET 1u /* another envelope: sealed anew, or renewed */
#define ENF_CHANGED_POLICY 2u
#define ENF_CHANGED_DEVICE 4u /* its certificate */

/* Strings are never NULL, and live as long as the request. */
struct enf_result {
    int code;                 /* 0, ENF_ERR_*, or ENF_PENDING */
    const char *text;         /* why it failed */
    int retry;                /* not 0: the same request may succeed later */
    uint64_t retry_after_ms;  /* then: no sooner than this; a node's word, if one has given it */
    const char *stage, *node; /* who refused or failed; "" when it was no node */
    const char *denial_id;    /* for `enfilade audit explain` at that node; "" when there is none */
    const char *explanation;  /* lines that say why this chain was chosen */
    uint64_t generation;      /* of the secret; 0: its envelope was not found */
    int64_t expires_s;        /* its envelope's end, UTC */
    uint64_t len;             /* of the secret, when code is 0 */
    unsigned changed;         /* ENF_CHANGED_*: since the handle's last request for this secret that succeeded */
};
ENF_API const struct enf_result *enf_result_of(const struct enf_request *r);
/* Yours to free. NULL: the request has not succeeded, had an output, or it was taken before. */
ENF_API struct enf_secret *enf_take_secret(struct enf_request *r);
/* What observers have been told of this request, or would have been, from 0; NULL after the last. They live as long as
 * the request, which tells of 1024 of each at most. */
ENF_API const struct enf_visit *enf_visit_at(const struct enf_request *r, size_t index);
ENF_API const struct enf_notice *enf_notice_at(const struct enf_request *r, size_t index);

/* ---- Errors */

/* Why the last enf_unseal on e failed; where threads share e, this thread's. NULL: why this thread's last enf_open,
 * enf_setup or enf_request_* did. */
ENF_API const char *enf_error(const struct enf *e);
ENF_API const char *enf_error_name(int code); /* "quota" for ENF_ERR_QUOTA */
ENF_API int enf_exit_code(int code);          /* what the programs would exit with: its group below */

/* The manual's page "Errors" says what each means and what to do. Later releases may add more. Since 0.2. */
enum enf_code {
    /* exit code 1: this host */
    ENF_ERR_INTERNAL = -1,
    ENF_ERR_NOMEM = -2,
    ENF_ERR_IO = -3,
    /* exit code 2: usage or configuration */
    ENF_ERR_USAGE = -4,
    ENF_ERR_CONFIG = -5,
    ENF_ERR_KEYS = -48,
    ENF_ERR_NOT_FOUND = -49,
    /* exit code 3: denied */
    ENF_ERR_TLS = -14,
    ENF_ERR_EXPIRED = -18,
    ENF_ERR_STALE = -19,
    ENF_ERR_DOCUMENTS = -21,
    ENF_ERR_STATUS = -22,
    ENF_ERR_HALTED = -23,
    ENF_ERR_REVOKED = -24,
    ENF_ERR_CLOCK = -25,
    ENF_ERR_CHAIN = -26,
    ENF_ERR_STAGE = -27,
    ENF_ERR_SESSION_KEY = -28,
    ENF_ERR_LINK = -29,
    ENF_ERR_QUORUM = -31,
    ENF_ERR_NONCE = -32,
    ENF_ERR_BIND = -33,
    ENF_ERR_EVIDENCE = -34,
    ENF_ERR_DEVICE = -35,
    ENF_ERR_NETWORK = -36,
    ENF_ERR_TIME = -37,
    ENF_ERR_APPROVALS = -38,
    ENF_ERR_QUOTA = -39,
    ENF_ERR_RATE = -40,
    ENF_ERR_REISSUE = -41,
    ENF_ERR_POLICY = -50,
    ENF_ERR_VERSION = -51,
    ENF_ERR_REFUSED = -52,
    ENF_ERR_NEEDS = -54,
    /* exit code 4: unavailable */
    ENF_ERR_DEADLINE = -9,
    ENF_ERR_CLOSED = -10,
    ENF_ERR_UNAVAILABLE = -11,
    ENF_ERR_BUSY = -12,
    ENF_ERR_FULL = -13,
    ENF_ERR_TOKEN = -42,
    ENF_ERR_STORAGE = -43,
    ENF_ERR_CANCELLED = -53,
    /* exit code 5: integrity */
    ENF_ERR_FORMAT = -6,
    ENF_ERR_TOO_LONG = -7,
    ENF_ERR_ORDER = -8,
    ENF_ERR_IDENTITY = -15,
    ENF_ERR_SIGNATURE = -16,
    ENF_ERR_THRESHOLD = -17,
    ENF_ERR_EQUIVOCATION = -20,
    ENF_ERR_PROOF = -30,
    ENF_ERR_COMMITMENT = -44,
    ENF_ERR_SHARES = -45,
    ENF_ERR_PAYLOAD = -46,
    ENF_ERR_INTEGRITY = -47
};

#ifdef __cplusplus
}
#endif
#endif
