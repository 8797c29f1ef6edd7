/* expiry_monitor: collects expiry times, and logs each warning once. */
#include "node/documents/expiry_monitor.h"
#include "common/base/log.h"
#include "common/collateral/collateral_expiry.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/net/certificate.h"
#include "node/documents/envelope_summary.h"
#include <stdio.h>
#include <string.h>

#define CHECK_PERIOD_MS 60000u

struct expiry_check {
    uint64_t now_ms;
    void (*expiring)(void *arg, const struct expiry_item *i, enum expiry_step step);
    void *arg;
    bool uses_summary; /* envelopes are reported from the envelope summary instead */
};

/* ---- collecting */

static void on_document(void *arg, const struct document *d, enum expiry_step step)
{
    const struct expiry_check *l = arg;
    const struct expiry_item i = expiry_item_of(d);
    if (d->type != DOCUMENT_ENVELOPE || !l->uses_summary)
        l->expiring(l->arg, &i, step);
}

static void check_times(const struct expiry_check *l, const char *type, const char *name, uint64_t from_ms,
                        uint64_t to_ms)
{
    enum expiry_step step = expiry_step(from_ms, to_ms, l->now_ms);
    struct expiry_item i = {type, name, 0, to_ms};
    if (step != EXPIRY_FAR)
        l->expiring(l->arg, &i, step);
}

static void check_certificate(const struct expiry_check *l, const char *type, const char *name,
                              const struct certificate *c)
{
    uint64_t from_ms, to_ms;
    if (certificate_times(BYTES(c->der, c->len), &from_ms, &to_ms) == 0)
        check_times(l, type, name, from_ms, to_ms);
}

static void check_device(const struct expiry_check *l, const struct node *n, const struct expiry_monitor_device *d)
{
    /* After the expiry, the device cannot connect with this certificate, and this node cannot know whether it has a new
     * one. */
    if (l->now_ms >= d->expires_ms)
        return;

    const struct document *inventory = shelf_inventory(n->shelf);
    const struct document *status = shelf_status(n->shelf);
    struct device known;
    if (devices_by_key(inventory, d->key_hash, &known, NULL) == 0 &&
        revoked_check_device(status, bytes_str(known.id), NULL) == 0)
        check_times(l, "device", known.id, d->from_ms, d->expires_ms);
}

void expiry_monitor_each(const struct expiry_monitor *c, const struct node *n,
                         void (*expiring)(void *arg, const struct expiry_item *i, enum expiry_step step), void *arg)
{
    struct expiry_check l = {clock_now_ms(&n->clock), expiring, arg,
                             envelope_summary_covers_expiry(n->envelope_summary)};
    const struct document *root = shelf_root(n->shelf);

    expiry_each(n->shelf, l.now_ms, on_document, &l);
    if (l.uses_summary)
        envelope_summary_each_expiring(n->envelope_summary, expiring, arg);
    collateral_expiry_each(n->shelf, n->stock, l.now_ms, expiring, arg);
    collateral_recovery_each(&n->recovery, n->stock, l.now_ms, expiring, arg);

    for (size_t i = 0; root != NULL && i < root->root.device_ca_count; i++) {
        const struct certificate *ca = &root->root.device_cas[i];
        char name[CERTIFICATE_NAME_MAX + 1];
        if (certificate_name(BYTES(ca->der, ca->len), name) == 0)
            check_certificate(&l, "device-ca", name, ca);
    }

    for (size_t i = 0; i < EXPIRY_MONITOR_DEVICES_MAX; i++)
        if (c->devices[i].expires_ms != 0)
            check_device(&l, n, &c->devices[i]);
}

/* ---- logging */

struct logger {
    struct expiry_monitor *expiry_monitor;
    uint64_t now_ms;
};

static void log_warning(void *arg, const struct expiry_item *i, enum expiry_step step)
{
    const struct logger *s = arg;
    char key[256], message[EXPIRY_MESSAGE_MAX];
    (void)snprintf(key, sizeof(key), "%s %s %llu %llu %d", i->type, i->name, (unsigned long long)i->version,
                   (unsigned long long)i->expires_ms, (int)step);
    if (!log_once_is_new(&s->expiry_monitor->logged, key))
        return;

    expiry_message(i, s->now_ms, message);
    log_warn("%s", message);
}

/* Nothing is released without a valid status, so it is checked on every tick. Returns true if its version or its step
 * has changed. */
static bool note_status(struct expiry_monitor *c, const struct node *n, uint64_t now_ms)
{
    const struct document *d = shelf_status(n->shelf);
    uint64_t version = d != NULL ? d->version : 0;
    enum expiry_step step = d != NULL ? expiry_step(d->issued_ms, d->expires_ms, now_ms) : EXPIRY_FAR;
    bool changed = version != c->status_version || step != c->status_step;

    c->status_version = version;
    c->status_step = step;
    return changed;
}

void expiry_monitor_tick(struct expiry_monitor *c, const struct node *n)
{
    struct logger s = {c, clock_now_ms(&n->clock)};
    uint64_t at_ms = clock_monotonic_ms(&n->clock);
    const bool has_changed = note_status(c, n, s.now_ms);
    if (!has_changed && at_ms < c->next_ms)
        return;

    c->next_ms = at_ms + CHECK_PERIOD_MS;
    expiry_monitor_each(c, n, log_warning, &s);
}

void expiry_monitor_add_peer(struct expiry_monitor *c, const struct node *n, const struct tls_peer *peer)
{
    uint64_t now_ms = clock_now_ms(&n->clock);
    struct expiry_monitor_device *known = NULL;
    for (size_t i = 0; i < EXPIRY_MONITOR_DEVICES_MAX && known == NULL; i++)
        if (c->devices[i].expires_ms != 0 && hash_equal(c->devices[i].key_hash, peer->key_hash))
            known = &c->devices[i];

    bool expires_soon = expiry_step(peer->not_before_ms, peer->not_after_ms, now_ms) != EXPIRY_FAR;
    const struct document *inventory = shelf_inventory(n->shelf);
    struct device enrolled;
    if (known == NULL && (!expires_soon || devices_by_key(inventory, peer->key_hash, &enrolled, NULL) != 0))
        return;

    if (known == NULL) {
        known = &c->devices[c->next_device];
        c->next_device = (c->next_device + 1) % EXPIRY_MONITOR_DEVICES_MAX;
    }

    *known = (struct expiry_monitor_device){.expires_ms = 0}; /* renewed */
    if (!expires_soon)
        return;

    memcpy(known->key_hash, peer->key_hash, HASH_LEN);
    known->from_ms = peer->not_before_ms;
    known->expires_ms = peer->not_after_ms;

    struct logger s = {c, now_ms};
    struct expiry_check l = {now_ms, log_warning, &s, false};
    check_device(&l, n, known);
}
