/* tsm: the attester for SEV-SNP, TDX and Arm CCA, through the kernel's configfs-tsm.
 *
 * mkdir creates an entry. Each write to it increments `generation`, and reading `outblob` asks the firmware for a
 * report. We remove the entry after each report, so a workload that is killed later leaves none behind. Source:
 * Linux, drivers/virt/coco/tsm.c. Kernels before 6.7 have no configfs-tsm, and there SEV-SNP uses sev_guest.h. */
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/rng.h"
#include "common/base/value_text.h"
#include "orchestrator/attest/evidence_dir.h"
#include "orchestrator/attest/sev_guest.h"
#include "orchestrator/attest/temporary.h"
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FOLDER_DEFAULT "/sys/kernel/config/tsm/report"
#define TRIES 3
#define RETRY_US 100000
#define WORD_MAX 64
#define PRIVLEVEL_MAX 3
#define PRIVLEVEL_FLOOR UINT64_MAX

/* AMD's GHCB specification: auxblob begins with rows of GUID, u32le offset, u32le length. */
#define GUID_LEN 16
#define GUID_VCEK "63da758de6644564adc5f4b93be8accd"
#define GUID_VLEK "a8074bc2a25a483eaae639c045a0b8a1"
#define GUID_ASK "4ab7b379bbac4fe4a02f05aef327c782"
#define GUID_ARK "c0b406a4a803495297433fb6014cd0ae"
#define SNP_FLAGS_AT 0x48 /* of the report; bits 4:2 are 1 when a VLEK signed */

static const struct provider {
    const char *name, *format, *part;
    bool is_snp;
} providers[] = {
    {"sev_guest", "snp", "report.bin", true},
    {"tdx_guest", "tdx", "quote.bin", false},
    {"arm_cca_guest", "cca", "token.cbor", false},
};

struct tsm {
    const char *folder;
    const struct provider *provider;
    uint64_t privlevel;
    const char *sev_guest; /* NULL, or the device that is used in place of the folder */
    bool may_rise;         /* that device does not tell its lowest level, and the settings name none */
};

struct entry {
    char path[PATH_MAX];
    int fd;
    struct buf outblob, auxblob;
};

/* ---- an entry */

static int refuse_folder(const char *folder, int error, struct err *err)
{
    if (error == ENOENT || error == ENXIO)
        return err_set(err, ERR_UNAVAILABLE,
                       "%s provides no reports yet: is this a confidential VM, is configfs mounted, and is sev-guest, "
                       "tdx-guest or arm-cca-guest loaded? TDX needs Linux 6.7 or later",
                       folder);
    return err_set(err, ERR_CONFIG, "%s: %s: reports require root, and configfs must be mounted writable", folder,
                   strerror(error));
}

static int entry_open(const char *folder, struct entry *e, struct err *err)
{
    struct rng rng = rng_system();
    uint8_t id[8];
    TRY(rng.fill(rng.arg, id, sizeof(id)));
    if (snprintf(e->path, sizeof(e->path), "%s/enfilade-%s", folder, hex_text(BYTES_OF(id)).text) >= PATH_MAX)
        return err_set(err, ERR_CONFIG, "tsm: the path is too long");

    if (mkdir(e->path, 0700) != 0)
        return refuse_folder(folder, errno, err);
    e->fd = open(e->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (e->fd < 0) {
        int rc = err_errno(err, ERR_IO, e->path);
        (void)rmdir(e->path);
        return rc;
    }

    buf_init(&e->outblob, EVIDENCE_MAX);
    buf_init(&e->auxblob, EVIDENCE_MAX);
    return 0;
}

static void entry_close(struct entry *e)
{
    (void)close(e->fd);
    (void)rmdir(e->path);
    buf_done(&e->outblob);
    buf_done(&e->auxblob);
}

/* Returns ERR_BUSY if a retry may help, because hosts rate-limit reports. */
static int check(int error, const char *name, struct err *err)
{
    if (error == 0)
        return 0;

    if (error == ENOENT)
        return err_set(err, ERR_CONFIG, "an entry has no %s: `tsm` must name configfs-tsm", name);

    return err_set(err, temporary_errno(error) ? ERR_BUSY : ERR_IO, "%s: %s; the kernel's log may say more", name,
                   strerror(error));
}

/* The kernel processes a binary attribute on close and reports no error there. A failure shows in `generation`. */
static int put(const struct entry *e, const char *name, struct bytes data, struct err *err)
{
    int fd = openat(e->fd, name, O_WRONLY | O_CLOEXEC);
    int error = fd < 0 || write(fd, data.p, data.len) < 0 ? errno : 0;
    if (fd >= 0)
        (void)close(fd);
    return check(error, name, err);
}

static int get_word(const struct entry *e, const char *name, char ret[WORD_MAX], struct err *err)
{
    CLEANUP(buf_done) struct buf text = {.max = WORD_MAX - 1};
    int error = evidence_dir_read_file(e->fd, name, &text);

    memset(ret, 0, WORD_MAX);
    for (size_t i = 0; i < text.len && text.p[i] > ' '; i++)
        ret[i] = (char)text.p[i];
    return check(error, name, err);
}

/* ---- open */

/* An entry starts at privilege level 0, which the firmware refuses if the VM runs at a higher level. */
static int choose_privlevel(const struct entry *e, struct tsm *t, struct err *err)
{
    char word[WORD_MAX];
    TRY(get_word(e, "privlevel_floor", word, err));
    uint64_t floor = strtoul(word, NULL, 10);

    if (t->privlevel == PRIVLEVEL_FLOOR)
        t->privlevel = floor;
    if (t->privlevel < floor)
        return err_set(err, ERR_CONFIG, "privlevel: must be at least %s in this VM", word);
    return 0;
}

static int identify(const struct entry *e, struct tsm *t, struct err *err)
{
    char word[WORD_MAX];
    TRY(get_word(e, "provider", word, err));

    for (size_t i = 0; i < COUNT_OF(providers); i++)
        if (str_equal(providers[i].name, word))
            t->provider = &providers[i];
    if (t->provider == NULL)
        return err_set(err, ERR_NOT_FOUND, "the provider '%s' is unknown: use kind command", word);

    return t->provider->is_snp ? choose_privlevel(e, t, err) : 0;
}

static int open_folder(struct tsm *t, struct err *err)
{
    struct entry e;
    TRY(entry_open(t->folder, &e, err));
    int rc = identify(&e, t, err);
    entry_close(&e);
    return rc;
}

/* Returns NULL if there is none. Settings that name only a folder have chosen configfs-tsm. `auto` skips a device that
 * this user may not open, so that its other attesters go on working. */
static const char *find_sev_guest(const char *const *settings)
{
    const char *path = settings_text(settings, "sev_guest", settings_at(settings, "tsm", 0) ? NULL : SEV_GUEST_DEFAULT);
    bool is_auto = str_equal(settings_text(settings, "kind", ""), "auto");
    return path != NULL && access(path, is_auto ? R_OK | W_OK : F_OK) == 0 ? path : NULL;
}

static int tsm_open(const char *const *settings, void **ret, struct err *err)
{
    struct tsm t = {.folder = settings_text(settings, "tsm", FOLDER_DEFAULT), .privlevel = PRIVLEVEL_FLOOR};
    struct err why = {0};
    TRY(settings_number(settings, "privlevel", 0, PRIVLEVEL_MAX, &t.privlevel, err));

    int rc = open_folder(&t, &why);
    if (rc == ERR_UNAVAILABLE)
        t.sev_guest = find_sev_guest(settings);
    if (t.sev_guest != NULL) {
        t.provider = &providers[0];
        t.may_rise = t.privlevel == PRIVLEVEL_FLOOR;
        if (t.may_rise)
            t.privlevel = 0;
    } else if (rc != 0) {
        return err_set(err, rc, "%s", why.text);
    }

    struct tsm *copy = malloc(sizeof(*copy));
    if (copy == NULL)
        return err_nomem(err);
    *copy = t;
    *ret = copy;
    return 0;
}

/* ---- a report */

static size_t u32le(const uint8_t *p)
{
    return p[0] | (size_t)p[1] << 8 | (size_t)p[2] << 16 | (size_t)p[3] << 24;
}

/* The host wrote the table. If a certificate is missing or damaged, the node takes it from its collateral. */
static struct bytes find_certificate(struct bytes table, const char *guid)
{
    struct cursor c = {table};
    struct bytes row;
    while (cursor_take(&c, GUID_LEN + 8, &row) == 0 && !bytes_is_zero(row)) {
        size_t at = u32le(row.p + GUID_LEN), len = u32le(row.p + GUID_LEN + 4);
        if (str_equal(hex_text(BYTES(row.p, GUID_LEN)).text, guid) && at <= table.len && len <= table.len - at)
            return BYTES(table.p + at, len);
    }
    return BYTES_NONE;
}

static int pack(const struct provider *provider, struct bytes report, struct bytes table, struct buf *out,
                struct err *err)
{
    struct piece p = {.format = bytes_str(provider->format)};
    piece_add(&p, provider->part, report);
    if (provider->is_snp && report.len > SNP_FLAGS_AT) {
        bool by_vlek = (report.p[SNP_FLAGS_AT] >> 2 & 7) == 1;
        piece_add(&p, "leaf.der", find_certificate(table, by_vlek ? GUID_VLEK : GUID_VCEK));
        piece_add(&p, "intermediate.pem", find_certificate(table, GUID_ASK));
        piece_add(&p, "root_ark.pem", find_certificate(table, GUID_ARK));
    }
    return piece_pack(&p, out, err);
}

static int ask(const struct tsm *t, struct entry *e, const uint8_t *bind, struct err *err)
{
    char level = (char)('0' + t->privlevel % 10), generation[WORD_MAX];
    if (t->provider->is_snp)
        TRY(put(e, "privlevel", BYTES(&level, 1), err));
    TRY(put(e, "inblob", BYTES(bind, ATTEST_BIND_LEN), err));

    /* TDX's driver reports every failure of the host's service as EIO. With SEV-SNP, EIO comes from the firmware. */
    int error = evidence_dir_read_file(e->fd, "outblob", &e->outblob);
    if (error == EIO && str_equal(t->provider->format, "tdx"))
        return err_set(err, ERR_BUSY, "the host made no quote: is its quoting service running?");
    TRY(check(error, "outblob", err));
    if (t->provider->is_snp)
        TRY(check(evidence_dir_read_file(e->fd, "auxblob", &e->auxblob), "auxblob", err));

    /* The generation counts the writes. Any but ours could have changed the value that the report binds. */
    TRY(get_word(e, "generation", generation, err));
    if (!str_equal(generation, t->provider->is_snp ? "2" : "1"))
        return err_set(err, ERR_BUSY, "generation %s: another process writes to our entries in %s", generation,
                       t->folder);
    if (e->outblob.len == 0)
        return err_set(err, ERR_BUSY, "the report is empty: is the host's quoting service running?");
    return 0;
}

static int make_by_folder(const struct tsm *t, const uint8_t *bind, struct buf *out, struct err *err)
{
    struct entry e;
    TRY(entry_open(t->folder, &e, err));

    int rc = ask(t, &e, bind, err);
    if (rc == 0)
        rc = pack(t->provider, buf_view(&e.outblob), buf_view(&e.auxblob), out, err);
    entry_close(&e);
    return rc;
}

static int make_by_device(struct tsm *t, const uint8_t *bind, struct buf *out, struct err *err)
{
    CLEANUP(buf_done) struct buf report = {.max = EVIDENCE_MAX};
    CLEANUP(buf_done) struct buf table = {.max = EVIDENCE_MAX};

    TRY(sev_guest_report(t->sev_guest, bind, t->may_rise, &t->privlevel, &report, &table, err));
    return pack(t->provider, buf_view(&report), buf_view(&table), out, err);
}

static int tsm_make(void *attester, const struct attest_job *job, struct buf *out, struct err *err)
{
    struct tsm *t = attester;
    if (!str_equal(job->format, t->provider->format))
        return 0;

    for (unsigned tries = 1;; tries++) {
        struct err why = {0};
        int rc;
        if (t->sev_guest != NULL)
            rc = make_by_device(t, job->bind, out, &why);
        else
            rc = make_by_folder(t, job->bind, out, &why);

        if (rc == 0)
            return 0;

        const bool is_abandoned = job->stop != NULL && *job->stop;
        if (rc != ERR_BUSY || tries == TRIES || is_abandoned)
            return err_set(err, rc == ERR_BUSY ? ERR_UNAVAILABLE : rc, "%s", why.text);
        (void)usleep(RETRY_US);
    }
}

const struct attester_kind tsm_attester = {
    .name = "tsm",
    .source = "configfs-tsm",
    .keys = "tsm, sev_guest, privlevel",
    .formats = "snp, tdx, cca",
    .open = tsm_open,
    .make = tsm_make,
    .close = free,
};
