/* config: reads tokend's configuration file (enfilade: tokend/v1). deploy/manual/reference/configuration.md has its
 * schema and an example.
 *
 * Relative paths are relative to the file's directory. The file never contains the PIN, only the name of the PIN's
 * file. */
#ifndef ENFILADE_NODE_TOKEND_CONFIG_H
#define ENFILADE_NODE_TOKEND_CONFIG_H

#include "common/base/yaml.h"
#include <sys/types.h>

#define TOKEND_WORKERS_MAX 16
#define TOKEND_PARALLEL_WORKERS 4 /* the default if the self-test finds that they suit the token */
#define TOKEND_SPARE_WORKERS 2    /* one for a share, one for signatures (node/spare_workers.h) */
#define TOKEND_REQUESTS 4000      /* SoftHSM leaks about 2 KB of each release */
#define TOKEND_REQUESTS_MAX 1000000
#define TOKEND_PATH_MAX 512
#define TOKEND_TIMEOUT_S 30
#define TOKEND_SECONDS_MAX 86400

struct dialect { /* how a token derives keys, and which parameters it expects */
    uint64_t profile, tag_profile;
    bool is_point_der;                   /* the peer's point of an ECDH is passed as an OCTET STRING */
    unsigned long ecdh, key_wrap, eddsa; /* numbers of mechanisms */
    unsigned long kdf;                   /* the number of the X9.63 KDF with SHA-256 */
    bool has_unwrap_len;                 /* the template for unwrapping states CKA_VALUE_LEN */
};
struct dialect tokend_config_dialect(void); /* the standard's, with profile 1 */
/* Parses a number like 0x80000170, and does nothing if value is NULL. ERR_CONFIG. */
MUST_CHECK int tokend_config_number(const char *value, const char *field, unsigned long *ret, struct err *err);

struct tokend_config {
    char path[TOKEND_PATH_MAX]; /* of the file itself */
    char network[NAME_MAX_LEN + 1], node[NAME_MAX_LEN + 1];

    char module[TOKEND_PATH_MAX];
    char module_parameters[TOKEND_PATH_MAX];                         /* for C_Initialize; "": none */
    char log_module[TOKEND_PATH_MAX], log_pin_file[TOKEND_PATH_MAX]; /* "": as for `token` */
    char softhsm_conf[TOKEND_PATH_MAX];                              /* "" when not given */
    char pin_file[TOKEND_PATH_MAX];
    char consent_dir[TOKEND_PATH_MAX];
    char identity[TOKEND_PATH_MAX];  /* identity certificate, PEM */
    char token[TOKEND_PATH_MAX];     /* a label or a URI */
    char log_token[TOKEND_PATH_MAX]; /* "": all keys are in `token` */

    struct dialect dialect;
    unsigned accept, log_accept; /* sets of waiver.h */
    unsigned timeout_s;          /* a worker ends if a call into the token takes this long */
    unsigned wait_s;             /* how long to wait at startup for a missing token */

    /* At most 100 bytes. Its directory should be on a tmpfs (softhsm.h). Requests for a leaf certificate use this name
     * with the suffix ".leaf". */
    char socket[TOKEND_PATH_MAX];
    uid_t uid; /* the node's */
    unsigned workers, spare_workers;
    bool has_default_workers;
    unsigned requests; /* a worker is replaced after this many */
};

/* ERR_NOT_FOUND, ERR_IO, ERR_CONFIG; the text names file and field. */
MUST_CHECK int tokend_config_load(const char *path, struct tokend_config *ret, struct err *err);
/* Prefixes a startup error with the file's path, and with the line of the field that the message begins with. */
void tokend_config_place(const struct tokend_config *c, struct err *err);

#endif
