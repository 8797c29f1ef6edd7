/* join_ca: writes the key before the certificate, so that an interrupted run can be repeated. */
#include "orchestrator/admin/join/join_ca.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/file.h"
#include "common/net/certificate.h"
#include "common/net/identity.h"
#include "orchestrator/admin/join/enroll.h"
#include "orchestrator/client/join/identity_files.h"
#include "orchestrator/client/join/join_items.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote.h"
#include <stdio.h>

#define LIFETIME_MS (DAY_MS * 365 * 20) /* twice that of the certificates that it issues */
#define BACK_MS 600000u                 /* clocks differ */

static int make_certificate(void *key, const char *network, const char *path, struct buf *ret_der, struct err *err)
{
    char name[CERTIFICATE_NAME_MAX + 1];
    uint64_t now_ms = clock_system_now_ms();
    (void)snprintf(name, sizeof(name), "%.40s-device-ca", network);
    TRY(identity_self_signed(key, name, now_ms - BACK_MS, now_ms + LIFETIME_MS, ret_der, err));
    return identity_files_save_certificate(buf_view(ret_der), path, err);
}

static int load_or_make(const char *network, const char *directory, struct buf *ret_der, struct err *err)
{
    const struct path path = path_in(directory, JOIN_CA_CERTIFICATE);
    void *key = NULL;
    if (path_exists(directory, JOIN_CA_CERTIFICATE))
        return identity_cert_load(path.text, ret_der, err);

    TRY(file_make_folder(directory, 0700, err));
    TRY(identity_files_load_or_make_key(path_in(directory, JOIN_CA_KEY).text, &key, err));
    int rc = make_certificate(key, network, path.text, ret_der, err);
    identity_key_free(key);
    return rc;
}

bool join_ca_is_listed(const struct document *root, struct bytes der)
{
    for (size_t i = 0; i < root->root.device_ca_count; i++)
        if (bytes_equal(der, BYTES(root->root.device_cas[i].der, root->root.device_cas[i].len)))
            return true;
    return false;
}

int join_ca_post(struct remote *r, const char *network, const char *directory,
                 char ret_fingerprint[JOIN_FINGERPRINT_LEN + 1], struct err *err)
{
    CLEANUP(buf_done) struct buf der = {0};
    TRY(load_or_make(network, directory, &der, err));
    if (!join_ca_is_listed(shelf_root(r->shelf), buf_view(&der)))
        TRY(join_items_put_request(r, buf_view(&der), err));

    join_request_fingerprint(buf_view(&der), ret_fingerprint);
    return 0;
}
