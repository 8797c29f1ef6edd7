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
 * Calls block; one `struct enf` belongs to one thread at a time. Secrets live in locked memory that is not dumped and
 * is wiped by enf_secret_free: the process must be allowed to lock 8 MiB (ulimit -l, LimitMEMLOCK=). enf_open forbids
 * core dumps and ptrace for the whole process, once and for all. Return values: 0, or a negative code whose name
 * enf_error_name gives; enf_exit_code maps it to the programs' exit codes: 1 internal, 2 usage or configuration, 3
 * denied, 4 unavailable, 5 integrity.
 *
 * enf_unseal and the enf_close after it take no longer than client.yaml's deadline_s and half a second together,
 * whatever hangs: nodes, configuration servers or the TPM; the error names it. enf_open reads files and asks nobody. A
 * call to a TPM that hangs stays behind on a thread of its own, four of them at most.
 *
 * SIGPIPE is blocked in the calling thread while enf_open, enf_unseal or enf_close last, so a connection that a node
 * has closed does not end the program, whatever it does with that signal. Descriptors 0, 1 and 2 that are closed are
 * opened on /dev/null, so that no connection gets their number; reading from 0 and writing to 1 and 2 fail as before.
 *
 * A `struct enf` belongs to the process that opened it: in a forked child enf_unseal returns the code of "usage" and
 * enf_close does nothing. Fork first, then call enf_open: locked memory is not locked in a child. */
#ifndef ENFILADE_H
#define ENFILADE_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define ENF_API __attribute__((visibility("default")))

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

struct enf;
struct enf_secret;

/* What happened at one member of one stage. Strings live until the next call on the same `struct enf`. */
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

/* Progress and report. Called on the caller's thread, in order. NULL is fine. It must not use the same `struct enf`:
 * enf_unseal fails there ("usage"), enf_close does nothing. */
typedef void (*enf_observer)(void *arg, const struct enf_visit *visit);

/* What still works and will not for long, or not as it should. */
#define ENF_NOTE 1    /* goes on by itself, or has weeks of time */
#define ENF_WARNING 2 /* somebody should act within days */
#define ENF_URGENT 3  /* within a day, or it is too late already */
struct enf_notice {
    int severity;
    /* What ends: "root", "roster", "inventory", "status", "policy", "envelope", "device" (its certificate); or "state":
     * its folder cannot be written; or "waiting": for a network or a TPM that is not there yet. */
    const char *what;
    const char *name; /* of the document, device or file; "" when there is only one */
    int64_t when_s;   /* when it ends, in seconds since the epoch; 0: that is not the matter */
    const char *text; /* one line, with the remedy */
};

/* Like enf_observer, on the caller's thread; strings are valid during the call. Each matter is told once, and again
 * when it grows more urgent. */
typedef void (*enf_notice_observer)(void *arg, const struct enf_notice *notice);

/* When it fails there is no `struct enf`: enf_error(NULL) says why. */
ENF_API int enf_open(const char *config_path, struct enf **ret);
ENF_API void enf_close(struct enf *e);
ENF_API void enf_observe(struct enf *e, enf_observer observer, void *arg);
/* Tells at once what enf_open has noticed. */
ENF_API void enf_observe_notices(struct enf *e, enf_notice_observer observer, void *arg);
/* Walk the chain of `operation` and open its payload, at most 256 KiB. chain_path: a file with the chain; NULL: the
 * configuration server's, else one that is generated, as the policy admits it. */
ENF_API int enf_unseal(struct enf *e, const char *operation, const char *chain_path, struct enf_secret **ret);
ENF_API const void *enf_secret_data(const struct enf_secret *s);
ENF_API size_t enf_secret_len(const struct enf_secret *s);
ENF_API void enf_secret_free(struct enf_secret *s);
/* Why the last call on e failed; NULL: this thread's last enf_open. */
ENF_API const char *enf_error(const struct enf *e);
ENF_API const char *enf_error_name(int code);
ENF_API int enf_exit_code(int code);

#ifdef __cplusplus
}
#endif
#endif
