/* expiry_monitor: the log's warnings about what ends. */
#include "node/documents/expiry_monitor.h"
#include "common/base/log.h"
#include "common/collateral/collateral_expiry.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/net/certificate.h"
#include "node/documents/envelope_summary.h"
#include <stdio.h>
#include <string.h>

#define LOOK_MS 60000u

struct look {
    uint64_t now_ms;
    void (*ending)(void *arg, const struct expiry_item *i, enum expiry_step step);
    void *arg;
    bool is_counted; /* the census speaks for the envelopes */
};

/* ---- what there is */

static void on_document(void *arg, const struct document *d, enum expiry_step step)
{
    const struct look *l = arg;
    struct expiry_item i = {document_type_name(d->type), d->name, d->version, d->expires_ms};
    if (d->type != DOCUMENT_ENVELOPE || !l->is_counted)
        l->ending(l->arg, &i, step);
}

static void look_at_times(const struct look *l, const char *type, const char *name, uint64_t from_ms, uint64_t to_ms)
{
    enum expiry_step step = expiry_step(from_ms, to_ms, l->now_ms);
    struct expiry_item i = {type, name, 0, to_ms};
    if (step != EXPIRY_FAR)
        l->ending(l->arg, &i, step);
}

static void look_at_certificate(const struct look *l, const char *type, const char *name, const struct certificate *c)
{
    uint64_t from_ms, to_ms;
    if (certificate_times(BYTES(c->der, c->len), &from_ms, &to_ms) == 0)
        look_at_times(l, type, name, from_ms, to_ms);
}

static void look_at_device(const struct look *l, const struct node *n, const struct expiry_monitor_device *d)
{
    if (l->now_ms >=
        d->expires_ms) /* it cannot call with that one; whether it has another, or is retired, others know */
        return;
    const struct document *inventory = shelf_find(n->shelf, DOCUMENT_INVENTORY, BYTES_NONE);
    const struct document *status = shelf_find(n->shelf, DOCUMENT_STATUS, BYTES_NONE);
    struct device known;
    if (devices_by_key(inventory, d->key_hash, &known, NULL) == 0 &&
        revoked_check_device(status, bytes_str(known.id), NULL) == 0)
        look_at_times(l, "device", known.id, d->from_ms, d->expires_ms);
}

void expiry_monitor_each(const struct expiry_monitor *c, const struct node *n,
                         void (*ending)(void *arg, const struct expiry_item *i, enum expiry_step step), void *arg)
{
    struct look l = {n->clock.now_ms(n->clock.arg), ending, arg, envelope_summary_covers_expiry(n->envelope_summary)};
    const struct document *root = shelf_find(n->shelf, DOCUMENT_ROOT, BYTES_NONE);
    const struct document *roster = shelf_find(n->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    const struct roster_node *me = roster != NULL ? roster_find(roster, bytes_str(n->config->name)) : NULL;
    expiry_each(n->shelf, l.now_ms, on_document, &l);
    if (l.is_counted)
        envelope_summary_each_expiring(n->envelope_summary, ending, arg);
    collateral_expiry_each(n->shelf, n->stock, l.now_ms, ending, arg);
    if (me != NULL)
        look_at_certificate(&l, "identity", me->name, &me->identity);
    for (size_t i = 0; root != NULL && i < root->root.device_ca_count; i++) {
        const struct certificate *ca = &root->root.device_cas[i];
        char name[CERTIFICATE_NAME_MAX + 1];
        if (certificate_name(BYTES(ca->der, ca->len), name) == 0)
            look_at_certificate(&l, "device-ca", name, ca);
    }
    for (size_t i = 0; i < EXPIRY_MONITOR_DEVICES_MAX; i++)
        if (c->devices[i].expires_ms != 0)
            look_at_device(&l, n, &c->devices[i]);
}

/* ---- saying it */

struct speaker {
    struct expiry_monitor *expiry_monitor;
    uint64_t now_ms;
};

static void say(void *arg, const struct expiry_item *i, enum expiry_step step)
{
    const struct speaker *s = arg;
    char key[256], words[EXPIRY_MESSAGE_MAX];
    (void)snprintf(key, sizeof(key), "%s %s %llu %llu %d", i->type, i->name, (unsigned long long)i->version,
                   (unsigned long long)i->expires_ms, (int)step);
    if (!log_once_is_new(&s->expiry_monitor->logged, key))
        return;
    expiry_message(i, s->now_ms, words);
    log_warn("%s", words);
}

/* The status decides whether anything is released: each second counts. */
static bool has_status_moved(struct expiry_monitor *c, const struct node *n, uint64_t now_ms)
{
    const struct document *d = shelf_find(n->shelf, DOCUMENT_STATUS, BYTES_NONE);
    uint64_t version = d != NULL ? d->version : 0;
    enum expiry_step step = d != NULL ? expiry_step(d->issued_ms, d->expires_ms, now_ms) : EXPIRY_FAR;
    bool moved = version != c->status_version || step != c->status_step;
    c->status_version = version;
    c->status_step = step;
    return moved;
}

void expiry_monitor_tick(struct expiry_monitor *c, const struct node *n)
{
    struct speaker s = {c, n->clock.now_ms(n->clock.arg)};
    uint64_t at_ms = n->clock.monotonic_ms(n->clock.arg);
    if (!has_status_moved(c, n, s.now_ms) && at_ms < c->next_ms)
        return;
    c->next_ms = at_ms + LOOK_MS;
    expiry_monitor_each(c, n, say, &s);
}

void expiry_monitor_add_peer(struct expiry_monitor *c, const struct node *n, const struct tls_peer *peer)
{
    uint64_t now_ms = n->clock.now_ms(n->clock.arg);
    struct expiry_monitor_device *known = NULL;
    for (size_t i = 0; i < EXPIRY_MONITOR_DEVICES_MAX && known == NULL; i++)
        if (c->devices[i].expires_ms != 0 && memcmp(c->devices[i].key_hash, peer->key_hash, HASH_LEN) == 0)
            known = &c->devices[i];
    bool ends = expiry_step(peer->not_before_ms, peer->not_after_ms, now_ms) != EXPIRY_FAR;
    const struct document *inventory = shelf_find(n->shelf, DOCUMENT_INVENTORY, BYTES_NONE);
    struct device enrolled;
    if (known == NULL && (!ends || devices_by_key(inventory, peer->key_hash, &enrolled, NULL) != 0))
        return;
    if (known == NULL) {
        known = &c->devices[c->next_device];
        c->next_device = (c->next_device + 1) % EXPIRY_MONITOR_DEVICES_MAX;
    }
    *known = (struct expiry_monitor_device){.expires_ms = 0}; /* renewed */
    if (!ends)
        return;
    memcpy(known->key_hash, peer->key_hash, HASH_LEN);
    known->from_ms = peer->not_before_ms;
    known->expires_ms = peer->not_after_ms;
    struct speaker s = {c, now_ms};
    struct look l = {now_ms, say, &s, false};
    look_at_device(&l, n, known);
}
