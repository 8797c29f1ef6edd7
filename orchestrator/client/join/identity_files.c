/* identity_files: writes the key and the certificate of a workload or a device CA. */
#include "orchestrator/client/join/identity_files.h"
#include "common/base/cleanup.h"
#include "common/base/yaml.h"
#include "common/net/identity.h"
#include <unistd.h>

int identity_files_save_certificate(struct bytes der, const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf pem;
    int rc = identity_cert_to_pem(der, &pem);
    if (rc != 0)
        return err_set(err, rc, "the certificate cannot be written as PEM");
    return file_write(path, buf_view(&pem), 0644, err);
}

int identity_files_load_or_make_key(const char *path, void **ret_key, struct err *err)
{
    void *key = NULL;
    if (access(path, F_OK) == 0)
        return identity_key_load(path, ret_key, err);

    if (identity_key_new(&key) != 0)
        return err_set(err, ERR_INTERNAL, "cannot generate a key");
    int rc = identity_key_save(key, path, err);
    if (rc == 0)
        *ret_key = key;
    else
        identity_key_free(key);
    return rc;
}
