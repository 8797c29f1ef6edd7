/* network_precheck: validates node addresses and device CAs. */
#include "orchestrator/admin/base/network_precheck.h"
#include "common/base/cleanup.h"
#include "common/documents/lifetime.h"
#include "common/net/address.h"
#include "common/net/certificate.h"

static int check_address(const char *address, const char *node, const char *field, struct err *err)
{
    struct address a;
    struct err why = {.code = 0};
    if (address_read(address, &a, &why) == 0)
        return 0;
    return err_set(err, ERR_CONFIG, "node %s: %s: %s", node, field, why.text);
}

static int check_node(const struct roster_node *n, struct err *err)
{
    for (size_t i = 0; i < n->address_count; i++)
        TRY(check_address(n->addresses[i], n->name, "addresses", err));
    if (n->gossip[0] != '\0')
        TRY(check_address(n->gossip, n->name, "gossip", err));
    return 0;
}

int network_precheck(const struct document *d, uint64_t now_ms, struct err *err)
{
    if (d->type == DOCUMENT_ROSTER)
        for (size_t i = 0; i < d->roster.count; i++)
            TRY(check_node(&d->roster.nodes[i], err));

    if (d->type != DOCUMENT_ROOT)
        return 0;

    /* No CA outlasts a root without an end. The nodes warn before it expires. */
    const uint64_t until_ms = lifetime_of(d) == LIFETIME_ENDLESS ? now_ms : d->expires_ms;
    for (size_t i = 0; i < d->root.device_ca_count; i++) {
        const struct certificate *ca = &d->root.device_cas[i];
        int rc = certificate_check_ca(BYTES(ca->der, ca->len), now_ms, until_ms, err);
        if (rc != 0)
            return err_wrap(err, rc, "device_cas[%zu]", i);
    }
    return 0;
}

int network_precheck_text(struct bytes text, uint64_t now_ms, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(document_parse(text, "the next version", &d, err));

    int rc = network_precheck(d, now_ms, err);
    if (rc != 0)
        (void)err_wrap(err, rc, "the next %s", document_type_name(d->type));
    return rc;
}
