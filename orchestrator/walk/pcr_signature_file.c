/* pcr_signature_file: finds the file, and leaves its meaning to the nodes. */
#include "orchestrator/walk/pcr_signature_file.h"
#include "common/base/cleanup.h"
#include "common/base/normalize.h"
#include "common/base/yaml.h"
#include "common/evidence/pcr_signature.h"

/* A section that was extracted from an image may be padded with zeros. */
static struct bytes without_padding(struct bytes file)
{
    while (file.len > 0 && file.p[0] == '{' && file.p[file.len - 1] == '\0')
        file.len--;
    return file;
}

int pcr_signature_file_read(const char *path, struct buf *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf file = {.p = NULL};
    struct err why = {.code = 0};
    *ret = (struct buf){.p = NULL};

    int rc = file_read(path, PCR_SIGNATURE_FILE_MAX, &file, &why);
    if (rc == 0 && normalize_text(without_padding(buf_view(&file)), ret, NULL, &why) != 0)
        rc = err_wrap(&why, why.code, "%s", path);

    if (rc == ERR_TOO_LONG || rc == ERR_FORMAT)
        rc = ERR_CONFIG;
    if (rc != 0)
        return err_set(err, rc, "%s", why.text);
    return 0;
}

/* systemd-stub passes the file to the initrd in /.extra, and systemd-tmpfiles copies it to /run. */
int pcr_signature_file_load(const char *path, struct buf *ret, struct err *err)
{
    struct err why = {.code = 0};
    int rc = pcr_signature_file_read(path != NULL ? path : "/run/systemd/tpm2-pcr-signature.json", ret, &why);
    if (rc == ERR_NOT_FOUND && path == NULL)
        rc = pcr_signature_file_read("/.extra/tpm2-pcr-signature.json", ret, &why);
    if (rc != 0 && rc != ERR_NOT_FOUND)
        return err_set(err, rc, "pcr_signature: %s", why.text);
    return 0;
}
