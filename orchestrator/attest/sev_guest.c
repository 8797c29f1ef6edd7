/* sev_guest: sends the ioctl SNP_GET_EXT_REPORT.
 *
 * Sources: Linux, include/uapi/linux/sev-guest.h, which older distributions lack, and MSG_REPORT_RSP in AMD's SEV-SNP
 * firmware ABI. SEV-SNP exists only on x86-64, so the fields are little-endian like the machine. */
#include "orchestrator/attest/sev_guest.h"
#include "common/base/descriptor_cleanup.h"
#include "orchestrator/attest/temporary.h"
#include <fcntl.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

/* The driver's maximum. We always offer it, because early drivers mishandle a buffer that the host finds too small. */
#define CERTIFICATES_MAX 16384u
#define STATUS_INVALID_PARAMETER 0x16u
#define HOST_NEEDS_MORE_ROOM 1u
#define HOST_IS_BUSY 2u

struct request {
    uint8_t report_data[64];
    uint32_t vmpl;
    uint8_t reserved[28];
    uint64_t certificates;
    uint32_t certificates_len, padding;
};

struct response {
    uint32_t status, report_len;
    uint8_t reserved[24];
    uint8_t report[4000 - 32];
};

struct exchange {
    uint8_t version, padding[7];
    uint64_t request, response;
    uint32_t firmware_error, host_error;
};
#define IOCTL_EXT_REPORT _IOWR('S', 2, struct exchange)

static int explain(const char *path, int error, const struct exchange *x, struct err *err)
{
    if (error == ENOTTY)
        return err_set(err, ERR_CONFIG,
                       "%s is not the SEV-SNP guest device, or the kernel has disabled it after an error: see its log",
                       path);
    if (x->host_error == HOST_NEEDS_MORE_ROOM)
        return err_set(err, ERR_IO, "%s: the host's certificates are larger than %u bytes", path, CERTIFICATES_MAX);
    if (x->host_error == HOST_IS_BUSY || temporary_errno(error))
        return err_set(err, ERR_BUSY, "%s: the host limits the rate of reports", path);
    return err_set(err, ERR_IO, "%s: %s (firmware error 0x%x)", path, strerror(error), x->firmware_error);
}

static int exchange(const char *path, struct request *request, struct response *response, struct err *err)
{
    struct exchange x = {.version = 1, .request = (uintptr_t)request, .response = (uintptr_t)response};
    CLEANUP(descriptor_close) int fd = open(path, O_RDWR | O_CLOEXEC | O_NOCTTY);
    if (fd < 0)
        return err_set(err, ERR_CONFIG, "%s: %s: reports require root", path, strerror(errno));

    if (ioctl(fd, IOCTL_EXT_REPORT, &x) != 0)
        return explain(path, errno, &x, err);
    return 0;
}

int sev_guest_report(const char *path, const uint8_t bind[64], bool may_rise, uint64_t *vmpl, struct buf *report,
                     struct buf *certificates, struct err *err)
{
    uint8_t table[CERTIFICATES_MAX] = {0};
    struct request request = {.certificates = (uintptr_t)table, .certificates_len = sizeof(table)};
    struct response response = {.status = 0};
    memcpy(request.report_data, bind, sizeof(request.report_data));

    for (request.vmpl = (uint32_t)*vmpl;; request.vmpl++) {
        TRY(exchange(path, &request, &response, err));
        if (response.status != STATUS_INVALID_PARAMETER)
            break;
        if (!may_rise || request.vmpl >= SEV_GUEST_VMPL_LAST)
            return err_set(err, ERR_CONFIG, "privlevel: the firmware refuses level %u in this VM", request.vmpl);
    }

    if (response.status != 0 || response.report_len == 0 || response.report_len > sizeof(response.report))
        return err_set(err, ERR_IO, "%s: the firmware sent no report (status 0x%x)", path, response.status);

    *vmpl = request.vmpl;
    buf_put(report, BYTES(response.report, response.report_len));
    buf_put(certificates, BYTES_OF(table));
    if (!buf_ok(report) || !buf_ok(certificates))
        return err_nomem(err);
    return 0;
}
