/* enfilade.h: the orchestrator as a library, for workloads that open sealed secrets.
 *
 *     struct enf *e;
 *     if (enf_open(NULL, &e) != 0) { fprintf(stderr, "%s\n", enf_error(NULL)); … }
 *     struct enf_secret *s;
 *     int rc = enf_unseal(e, "unlock-db", NULL, &s);
 *     if (rc == 0) { use(enf_secret_data(s), enf_secret_len(s)); enf_secret_free(s); }
 *     else fprintf(stderr, "%s\n", enf_error(e));
 *     enf_close(e);
 *
 * That is all that most programs need. A request (see below) adds requirements for the chain, its own deadline,
 * cancellation, structured errors, and a descriptor for your event loop. Functions return 0 or a negative ENF_ERR_*.
 *
 * To open a secret, the library visits HSM nodes stage by stage and attests to each of them. This is called a walk.
 *
 * Time. A call returns within half a second of its deadline, which is deadline_s in client.yaml unless the request
 * has its own. This holds even if a node, a configuration server, the TPM or a file system hangs, and the error says
 * which one did. enf_close also takes at most about half a second. enf_open reads files and uses no network.
 *
 * Your threads. Any number of threads may share a `struct enf`. It runs up to 8 walks at once, and up to half of them
 * for one secret. With an attester it starts with 2, and then runs as many as get their evidence within 5 s. Walks
 * that wait for approvers do not count. Further requests wait in their order, and that time counts towards their
 * deadlines. Requests with the same output descriptor run one after the other, and so do the observers of blocking
 * calls. Only one thread at a time may use a request, except for enf_cancel.
 *
 * The library's threads. A `struct enf` starts one thread for each walk that runs at the same time as others, up to
 * 64, and keeps them until enf_close. Each starts a second one when a policy requires evidence, and a short-lived
 * third one to resolve a host name. enf_open reads its files on a short-lived thread too. These threads block all
 * signals, so a closed connection raises no SIGPIPE, and they never call your code. A thread that hangs in a driver is
 * abandoned. Each walk's thread opens its own connections, and reads the documents and the device's key again. If your
 * program has lost access to those files, its requests wait for one another. An attester of kind `command` runs as a
 * child process. If your program reaps all children, the library cannot see its exit code, and sends whatever it wrote.
 *
 * The process. It should be allowed to lock 8 MiB (ulimit -l, LimitMEMLOCK=). 64 KiB is enough for short secrets. A
 * successful enf_open permanently disables core dumps and ptrace. enf_setup changes both of these. If descriptor 0, 1
 * or 2 is closed, it is opened on /dev/null so that no connection gets its number. Reading from 0 and writing to 1 and
 * 2 then still fail. If an attester is configured and TSS2_LOG is unset, it is set to "all+NONE", because tpm2-tss
 * would otherwise write to stderr. ENFILADE_ALLOW_SWAP=1 in the environment has the effect of ENF_ALLOW_SWAP.
 *
 * OpenSSL. The library puts no limit on your own use of it, and leaves your threads' error queues alone. It uses the
 * default library context, so configure that before enf_open. Values, shares and data keys are in the library's own
 * locked memory, or opening fails. What OpenSSL holds is wiped after use, but is neither locked nor omitted from core
 * dumps: the device's private key, the key pair of a walk, which decrypts its shares, TLS keys, random generators, and
 * the working copies of a hash, key derivation or decryption. See ENF_ALLOW_SECURE_HEAP.
 * An abandoned thread may use OpenSSL while your program exits, so enf_open asks OpenSSL not to free its state then. If
 * you use OpenSSL before enf_open, begin with OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL) for the same reason.
 *
 * fork. Handles and requests belong to the parent. In a child, calls on them return ENF_ERR_USAGE, and closing or
 * freeing them does nothing. The child must call enf_open itself, which fails only if a walk, or a check of a
 * watch, was running during the fork. */
#ifndef ENFILADE_H
#define ENFILADE_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define ENF_API __attribute__((visibility("default")))

/* ---- Versions */

/* The release that this header belongs to.
 *
 * A program runs with the library of its header's release and with every later one. Functions are only added, error
 * codes keep their numbers, and structs, which only the library allocates, grow at the end. The soname therefore
 * stays libenfilade.so.ENF_ABI in every release. It would change only if that rule were broken, and then both
 * libraries could be installed side by side. */
#define ENF_VERSION_MAJOR 0
#define ENF_VERSION_MINOR 11
#define ENF_VERSION_PATCH 0
#define ENF_VERSION (ENF_VERSION_MAJOR * 10000 + ENF_VERSION_MINOR * 100 + ENF_VERSION_PATCH)
#define ENF_ABI 0

/* ENF_VERSION of the library that was loaded. */
ENF_API int enf_version(void);

/* ---- The process */

#define ENF_ALLOW_DEBUGGERS 1u  /* keep ptrace and /proc/PID, but still disable core dumps */
#define ENF_ALLOW_CORE_DUMPS 2u /* keep core dumps too; they omit secrets, but not your copies or OpenSSL's keys */
#define ENF_ALLOW_SWAP 4u       /* continue if memory cannot be locked; secrets may then be written to swap */
/* Keep secrets in OpenSSL's secure heap, and start it unless you have. That also locks OpenSSL's private keys and
 * random generators. Your own use of OpenSSL then shares that heap, and fails when it is full. */
#define ENF_ALLOW_SECURE_HEAP 8u

/* Optional. Call it before the first enf_open, or it fails with ENF_ERR_USAGE. enf_error(NULL) says why it failed.
 *
 *   allow         ENF_ALLOW_* or 0. With ENF_ALLOW_DEBUGGERS, whoever may trace the process can read its secrets, and
 *                 a core_pattern that pipes to a program may still receive a dump
 *   locked_bytes  the size of the locked heap for keys and short secrets: a power of two from 512 KiB to 1 GiB, or 0
 *                 for 4 MiB, or half of a lower limit. A handle runs one walk at a time for each 512 KiB of
 *                 it. A secret over 4 KiB gets its own locked pages, as far as the process's limit allows */
ENF_API int enf_setup(unsigned allow, size_t locked_bytes);

/* ---- Handles */

struct enf;

/* With config_path NULL, it reads $ENFILADE_CONFIG, or else /etc/enfilade/client.yaml. A setuid program ignores that
 * variable. When it fails there is no `struct enf`: enf_error(NULL) says why. client.yaml is read once. The documents
 * directory and the device's certificate and key are read again whenever they change. */
ENF_API int enf_open(const char *config_path, struct enf **ret);
/* Running requests end with ENF_ERR_CANCELLED. You must still free requests and secrets. NULL is fine. */
ENF_API void enf_close(struct enf *e);
/* The name of the secret at this index of `operations` in client.yaml, from 0. NULL after the last one. Secrets that
 * are found through `owners` are not listed. */
ENF_API const char *enf_name(const struct enf *e, size_t index);
/* The path in that entry's `certificate`, or NULL if it has none. */
ENF_API const char *enf_certificate_path(const struct enf *e, size_t index);

/* ---- Secrets: in locked memory that is not dumped. In a forked child they are readable, but not locked */

struct enf_secret;

/* Opens the newest version of a secret, which may have up to 256 KiB. Blocks. `name` is an entry of `operations` in
 * client.yaml, or a name such as "shop/db" that begins with a prefix of its `owners`. chain_path names a file with the
 * chain to walk. With NULL, the library generates one from the policy and the needs. Only for an entry of `operations`,
 * it first tries a chain that the configuration server stores. ENF_ERR_NOT_FOUND: there is no such secret, or it was
 * removed. ENF_ERR_USAGE: the name is that of a key that stays in an HSM; see enf_request_sign and
 * enf_request_public_key. */
ENF_API int enf_unseal(struct enf *e, const char *name, const char *chain_path, struct enf_secret **ret);
/* Opens 1 to ENF_NAMES_MAX secrets in as few walks as possible, as enf_request_unseal_many does. Blocks. It stores
 * either all `count` secrets in ret_secrets, in the order of the names, or none. enf_error then names the secret that
 * could not be opened, or all that do not exist: it looks the names up first, as with enf_set_all_needed. */
#define ENF_NAMES_MAX 1024
ENF_API int enf_unseal_many(struct enf *e, const char *const *names, size_t count, struct enf_secret **ret_secrets);
ENF_API const void *enf_secret_data(const struct enf_secret *s);
ENF_API size_t enf_secret_len(const struct enf_secret *s);
ENF_API uint64_t enf_secret_generation(const struct enf_secret *s); /* increases with each sealing */
/* When its envelope expires, in Unix time. */
ENF_API int64_t enf_secret_expires_s(const struct enf_secret *s);
/* When its envelope was issued, in Unix time. */
ENF_API int64_t enf_secret_issued_s(const struct enf_secret *s);
/* The version in which its value was put. It is lower than enf_secret_generation after a reseal. */
ENF_API uint64_t enf_secret_origin(const struct enf_secret *s);
/* Copies one field of a secret that is JSON or a dotenv file into a new secret, as `enfilade secret get NAME#FIELD`
 * does. `field` is a key, or for JSON a pointer such as "/db/hosts/0". ENF_ERR_CONFIG: the secret has no such field.
 * enf_error(NULL) says why it failed. */
#define ENF_FIELD_MAX 255 /* the length of `field` */
ENF_API int enf_secret_field(const struct enf_secret *s, const char *field, struct enf_secret **ret);
ENF_API void enf_secret_free(struct enf_secret *s); /* wipes it; NULL is fine */

/* ---- Observers
 *
 * Observers are called in order, from enf_unseal, enf_perform or enf_step, on the thread that called that function.
 * No lock is held and the walk runs on another thread, so a C++ exception or pthread_cancel in an observer cancels
 * the request and leaves the handle usable. After a longjmp you must free the request, so do not jump out of
 * enf_unseal. An observer may call enf_cancel. On the observer's own handle, enf_unseal and enf_perform fail with
 * ENF_ERR_USAGE and enf_close does nothing. */

/* What happened at one member of one stage. Strings are valid as long as the request. With enf_unseal, they are
 * valid until the next call on the same `struct enf`. */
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
    uint64_t retry_after_ms; /* the delay that a refusing node asked for, or 0 */
};

/* A notice warns about something that expires soon or does not work as it should. */
#define ENF_NOTE 1    /* needs no action, or none for weeks */
#define ENF_WARNING 2 /* needs action within days */
#define ENF_URGENT 3  /* needs action within a day, or is already overdue */
struct enf_notice {
    int severity;
    /* What expires: "root", "roster", "inventory", "status", "policy", "envelope" or "device" (its certificate).
     * Other values are "state" (the state directory cannot be written), "files" (changed files cannot be used),
     * "waiting" (for something that is not available yet), "approvals" (the progress of a request for approval),
     * "repair" (a share that a repair has rebuilt is wrong) and "needs" (a need names a region that has no node). */
    const char *what;
    const char *name; /* of the document, device or file; "" when there is only one */
    int64_t when_s;   /* when it expires, in Unix time; 0 if the notice is not about expiry */
    const char *text; /* one line, with the remedy */
};

/* In a blocking call, the walk pauses until the observer returns. */
typedef void (*enf_observer)(void *arg, const struct enf_visit *visit);
/* Strings are valid only during the call. Each notice is delivered once, and again if its severity increases. */
typedef void (*enf_notice_observer)(void *arg, const struct enf_notice *notice);

/* Sets the observer for requests that are created afterwards. NULL is fine. */
ENF_API void enf_observe(struct enf *e, enf_observer observer, void *arg);
/* Sets the observer for notices, and immediately calls it with the notices so far. */
ENF_API void enf_observe_notices(struct enf *e, enf_notice_observer observer, void *arg);

/* ---- Requests
 *
 *     struct enf_request *r;
 *     if (enf_request_unseal(e, "unlock-db", &r) != 0) …
 *     enf_set_need(r, "avoid_regions", "eu-west");
 *     enf_set_deadline(r, 2000);
 *     if (enf_perform(r) == 0) s = enf_take_secret(r);
 *     else if (enf_result_of(r)->retry) again_in(enf_result_of(r)->retry_after_ms);
 *     enf_request_free(r);
 *
 * Create a request, set its options, perform or start it once, and free it. */

struct enf_request;

/* These functions fail only for invalid arguments, a handle from the parent process, or a lack of memory or
 * descriptors. enf_error(NULL) says which. */
ENF_API int enf_request_unseal(struct enf *e, const char *name, struct enf_request **ret);
/* Opens 1 to ENF_NAMES_MAX secrets. Up to 32 with the same owner, policy, operation, needs and members share one walk,
 * and so one quote for each stage and one request to approvers. Any other secret has a walk of its own, and the walks
 * run one after the other. Nodes log each secret and count it against quotas, as if it had been opened alone.
 *
 * The request stops at the first secret that fails, and its result names that secret. Those that it has opened by then
 * can still be taken, and those that it has not tried have ENF_ERR_CANCELLED. With enf_set_wait, it retries only the
 * missing ones. The deadline starts again whenever a secret has been opened, and a shared walk may take up to five
 * times as long, because the HSMs need time for each secret. enf_set_chain and enf_set_output do not apply. */
ENF_API int enf_request_unseal_many(struct enf *e, const char *const *names, size_t count, struct enf_request **ret);
/* Waits for a change. The request succeeds when the secret's envelope, its policy or the device's certificate
 * differs from what the handle's last request for this secret saw. `changed` in the result says which. A watch
 * checks the files every second and asks the configuration servers every minute. It walks no chain and does not
 * delay other requests. It has no deadline unless you set one. */
ENF_API int enf_request_watch(struct enf *e, const char *name, struct enf_request **ret);
/* Waits until one of 1 to ENF_NAMES_MAX secrets has another version than the caller holds. It does not depend on what
 * the handle's other requests have seen. versions[i] is from enf_secret_generation, or 0 if the caller has none.
 * enf_result_at has each secret's current `generation`, and `changed` is ENF_CHANGED_SECRET if that differs. A rollback
 * is a change, but any other lower version is taken for an outdated server's. A removal, a new policy and a new
 * certificate are no change. Otherwise it works as enf_request_watch does. */
ENF_API int enf_request_watch_many(struct enf *e, const char *const *names, const uint64_t *versions, size_t count,
                                   struct enf_request **ret);
/* Asks the configuration servers and some nodes which version of the secret is current. The result has `generation`
 * and `expires_s`. It walks no chain, so it needs no evidence, quota or approval. ENF_ERR_NOT_FOUND: there is no such
 * secret, or it was removed. */
ENF_API int enf_request_version(struct enf *e, const char *name, struct enf_request **ret);
/* The same for 1 to ENF_NAMES_MAX names, of which up to 32 share each message. The request succeeds once it has asked
 * about all of them, and enf_result_at has each one's result. The deadline starts again for each name that needs
 * messages of its own, and enf_set_wait has no effect. */
ENF_API int enf_request_version_many(struct enf *e, const char *const *names, size_t count, struct enf_request **ret);
/* These are for a name whose envelope refers to a key that stays in an HSM. For other names they end with
 * ENF_ERR_USAGE. Each use of the key is one walk. The input is copied and may have up to 512 KiB. Take the result
 * with enf_take_secret.
 *
 *   sign         gives a signature that is already verified. Its input and its form depend on the type of the key:
 *                  P-256     a digest of 32 bytes; r and s of ECDSA, 32 bytes each
 *                  P-384     a digest of SHA-256, SHA-384 or SHA-512; r and s of ECDSA, 48 bytes each
 *                  RSA       such a digest; RSASSA-PKCS1-v1_5
 *                  Ed25519   the message itself, 1 to 4096 bytes; 64 bytes
 *   sign_pss     for RSA: RSASSA-PSS, with the digest's hash in MGF1 and a salt as long as the digest
 *   decrypt      jwe: compact, with alg ECDH-ES or ECDH-ES+A256KW and enc A256GCM or A128GCM. Gives the plaintext
 *   public_key   gives the SubjectPublicKeyInfo (DER) of a key for that use, from the envelope, without a walk */
#define ENF_KEY_SIGN 1
#define ENF_KEY_DECRYPT 2
ENF_API int enf_request_sign(struct enf *e, const char *name, const void *digest, size_t len, struct enf_request **ret);
ENF_API int enf_request_sign_pss(struct enf *e, const char *name, const void *digest, size_t len,
                                 struct enf_request **ret);
ENF_API int enf_request_decrypt(struct enf *e, const char *name, const void *jwe, size_t len, struct enf_request **ret);
ENF_API int enf_request_public_key(struct enf *e, const char *name, int use, struct enf_request **ret);
/* Frees the request. If it is running, this cancels it without waiting. NULL is fine. */
ENF_API void enf_request_free(struct enf_request *r);

/* Call the setters before the request starts. Strings are copied. If a setter fails, the request fails with the same
 * error and message, so one check at the end is enough. */
#define ENF_FOREVER UINT64_MAX
/* Adds a requirement for the chain, in addition to the policy. It replaces the need with that key in client.yaml.
 * The keys "class" and "near" take a name. "regions" and "avoid_regions" take comma-separated names. "min_regions",
 * "min_operators", "min_vendors" and "latency_ms" take a number. */
ENF_API int enf_set_need(struct enf_request *r, const char *key, const char *value);
ENF_API int enf_set_chain(struct enf_request *r, const char *path); /* as in enf_unseal */
ENF_API int enf_set_deadline(struct enf_request *r, uint64_t ms);   /* for one attempt; replaces deadline_s */
/* Uses this version of the secret or key, from 1, in place of the current one. It must not be withdrawn or removed.
 * Only for a request that opens or uses one secret. Such a request has no effect on watches. */
ENF_API int enf_set_version(struct enf_request *r, uint64_t version);
/* Retries after temporary failures (see `retry`), for this long in total or for ENF_FOREVER. Other requests can run
 * between the attempts. */
ENF_API int enf_set_wait(struct enf_request *r, uint64_t ms);
/* Writes the secret, which may have any length, to this descriptor piece by piece, within the deadline. Every piece
 * is authenticated, but only the result 0 tells you that the secret is complete. The library keeps a duplicate of
 * the descriptor until the request ends. */
ENF_API int enf_set_output(struct enf_request *r, int fd);
/* For policies that require approvals. The reason is shown to the approvers. The wait is how long each stage waits
 * for them, and does not count towards the deadline. With 0 no approver is asked, and ENF_FOREVER waits as long as
 * the policy allows. The handle's other requests continue meanwhile. */
ENF_API int enf_set_reason(struct enf_request *r, const char *text);
ENF_API int enf_set_approval_wait(struct enf_request *r, uint64_t ms);
/* Makes a watch keep connections to the chain's members open, so that the next walk needs no TLS handshakes. */
ENF_API int enf_set_warm(struct enf_request *r);
/* For enf_request_unseal_many, if the caller has no use for only some of the secrets. The request then looks up all
 * names before its first visit. If any do not exist, it ends with ENF_ERR_NOT_FOUND and a text that names them all, and
 * has used no quota and asked no approver. */
ENF_API int enf_set_all_needed(struct enf_request *r);
ENF_API int enf_set_observer(struct enf_request *r, enf_observer observer, void *arg); /* replaces the handle's */

/* Starts the request and blocks until it ends. This is a pthread cancellation point. */
ENF_API int enf_perform(struct enf_request *r);

/* Or drive the request from your event loop, without blocking:
 *
 *     int rc = enf_start(r);
 *     while (rc == ENF_PENDING) { wait until enf_fd(r) is readable; rc = enf_step(r); }
 *
 * Both return ENF_PENDING or the request's result. enf_step calls the observers, and extra calls do no harm. The
 * descriptor belongs to the request. Never read or close it, and remove it from your loop before enf_request_free. It
 * works with level-triggered and edge-triggered loops. */
#define ENF_PENDING 1
ENF_API int enf_start(struct enf_request *r);
ENF_API int enf_fd(const struct enf_request *r);
ENF_API int enf_step(struct enf_request *r);

/* May be called from any thread, an observer or a signal handler, until enf_request_free. The request ends at once
 * with ENF_ERR_CANCELLED, unless its result has already been returned. Grants that nodes have already made stay in
 * their logs and count against quotas. */
ENF_API void enf_cancel(struct enf_request *r);

#define ENF_CHANGED_SECRET 1u /* the envelope was resealed or renewed */
#define ENF_CHANGED_POLICY 2u
#define ENF_CHANGED_DEVICE 4u /* the device's certificate */

/* Strings are never NULL, and live as long as the request.
 *
 * `retry` is set for the errors with exit code 4 except CANCELLED, and for CLOCK, EXPIRED, STALE, DOCUMENTS, STATUS,
 * TIME, QUOTA and RATE. The delay is a tenth of the time spent so far, between 0.5 and 30 s, plus up to a quarter of
 * that. An attempt that fails at a later stage has already used quota at the earlier ones. */
struct enf_result {
    int code;                 /* 0, ENF_ERR_*, or ENF_PENDING */
    const char *text;         /* why it failed */
    int retry;                /* not 0: the same request may succeed later */
    uint64_t retry_after_ms;  /* if so, wait this long first; includes a delay that a node asked for */
    const char *stage, *node; /* the member that refused or failed; "" if no node did */
    const char *denial_id;    /* for `enfilade audit explain` at that node; "" when there is none */
    const char *explanation;  /* lines that say why this chain was chosen */
    uint64_t generation;      /* of the secret; 0 if its envelope was not found */
    int64_t expires_s;        /* when its envelope expires, in Unix time */
    uint64_t len;             /* of the secret, when code is 0 */
    unsigned changed;         /* ENF_CHANGED_* bits, relative to the handle's last success for this secret */
    const char *name;         /* of the secret; "" if the result is about several */
    int is_missing;           /* not 0: ENF_ERR_NOT_FOUND is about the secret, and not about a file */
};
ENF_API const struct enf_result *enf_result_of(const struct enf_request *r);
/* The caller frees the secret. Returns NULL if the request has not succeeded, if it wrote to a descriptor, or if the
 * secret was already taken. */
ENF_API struct enf_secret *enf_take_secret(struct enf_request *r);
/* For a request with several names: the same for the secret at this index of the names. They return NULL while the
 * request is pending, after the last name, and for other requests. */
ENF_API const struct enf_result *enf_result_at(const struct enf_request *r, size_t index);
ENF_API struct enf_secret *enf_take_secret_at(struct enf_request *r, size_t index);
/* The visits and notices of this request so far, whether or not an observer is set. The index counts from 0, and the
 * result is NULL after the last one. They are valid as long as the request, which keeps up to 1024 of each. */
ENF_API const struct enf_visit *enf_visit_at(const struct enf_request *r, size_t index);
ENF_API const struct enf_notice *enf_notice_at(const struct enf_request *r, size_t index);

/* ---- Errors */

/* Why the last enf_unseal or enf_unseal_many on e failed. If threads share e, this is the calling thread's last
 * call. With NULL, why this thread's last enf_open, enf_setup, enf_secret_field or enf_request_* failed. */
ENF_API const char *enf_error(const struct enf *e);
ENF_API const char *enf_error_name(int code); /* "quota" for ENF_ERR_QUOTA */
ENF_API int enf_exit_code(int code);          /* the programs' exit code, as grouped below */

/* The manual's page "Errors" says what each means and what to do. Later releases may add more. */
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
    ENF_ERR_QUORUM = -31,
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
