/* attesters: passes each wanted format to the attesters that can produce it. */
#include "orchestrator/attest/attesters.h"
#include <stdlib.h>
#include <string.h>

#define LIST_MAX 512

struct member {
    const struct attester_kind *kind;
    const char **settings;
    void *attester; /* NULL: not open */
};

struct attesters {
    struct member at[ATTESTERS_MAX];
    size_t count;
    atomic_size_t latest;
    atomic_bool stop;
};

int attesters_new(struct attesters **ret, struct err *err)
{
    *ret = calloc(1, sizeof(**ret));
    return *ret != NULL ? 0 : err_set(err, ERR_NOMEM, "out of memory");
}

void attesters_free(struct attesters *all)
{
    for (size_t i = 0; all != NULL && i < all->count; i++) {
        if (all->at[i].attester != NULL)
            all->at[i].kind->close(all->at[i].attester);
        free(all->at[i].settings);
    }
    free(all);
}

/* ---- settings */

static bool is_listed(const char *list, const char *word)
{
    for (size_t len; (len = strcspn(list, ", ")) > 0; list += len + strspn(list + len, ", "))
        if (bytes_is(BYTES(list, len), word))
            return true;
    return false;
}

static bool is_auto(const char *const *settings)
{
    return strcmp(settings_text(settings, "kind", ""), "auto") == 0;
}

static bool is_meant(const struct attester_kind *kind, const char *const *settings)
{
    return is_auto(settings) ? kind->formats != NULL : kind == attester_find(settings_at(settings, "kind", 0));
}

static int check_kind(const char *const *settings, struct err *err)
{
    const char *name = settings_text(settings, "kind", "");
    struct buf known;
    if (is_auto(settings) || attester_find(name) != NULL)
        return 0;
    buf_init(&known, LIST_MAX);
    for (const struct attester_kind *const *k = attester_kinds; *k != NULL; k++)
        buf_printf(&known, ", %s", (*k)->name);
    int rc = err_set(err, ERR_CONFIG, "attester: kind: '%s' is not supported by this build, which has auto%.*s", name,
                     (int)known.len, (const char *)known.p);
    buf_done(&known);
    return rc;
}

static int check_setting(const char *const *settings, const char *key, const char *value, struct err *err)
{
    const char *name = settings_text(settings, "kind", "");
    bool is_format = strcmp(key, "formats") == 0;
    if (strcmp(key, "kind") == 0)
        return 0;
    if (is_format && evidence_find(bytes_str(value)) == NULL)
        return err_set(err, ERR_CONFIG, "attester: formats: there is no format '%s'", value);
    for (const struct attester_kind *const *k = attester_kinds; *k != NULL; k++) {
        const char *list = is_format ? (*k)->formats : (*k)->keys;
        if (is_meant(*k, settings) && (list == NULL || is_listed(list, is_format ? value : key)))
            return 0;
    }
    if (is_format)
        return err_set(err, ERR_CONFIG, "attester: formats: kind %s cannot produce %s", name, value);
    return err_set(err, ERR_CONFIG, "attester: %s: not a key of kind %s: remove it", key, name);
}

int attesters_add_kind(struct attesters *all, const struct attester_kind *kind, const char *const *settings,
                       struct err *err)
{
    if (all->count == ATTESTERS_MAX)
        return err_set(err, ERR_CONFIG, "attesters: too many: one of kind auto is enough");
    const char **copy = settings_copy(settings);
    if (copy == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    all->at[all->count++] = (struct member){kind, copy, NULL};
    return 0;
}

int attesters_add(struct attesters *all, const char *const *settings, struct err *err)
{
    TRY(check_kind(settings, err));
    for (const char *const *s = settings; s[0] != NULL; s += 2)
        TRY(check_setting(settings, s[0], s[1], err));
    for (const struct attester_kind *const *k = attester_kinds; *k != NULL; k++)
        if (is_meant(*k, settings))
            TRY(attesters_add_kind(all, *k, settings, err));
    return 0;
}

/* ---- evidence */

static bool may_make(const struct member *m, const char *format)
{
    size_t i = 0;
    if (m->kind->formats != NULL && !is_listed(m->kind->formats, format))
        return false;
    for (const char *only; (only = settings_at(m->settings, "formats", i)) != NULL; i++)
        if (strcmp(only, format) == 0)
            return true;
    return i == 0;
}

bool attesters_may_make(const struct attesters *all, const struct attest_order *order)
{
    for (size_t i = 0; i < all->count; i++)
        for (size_t w = 0; w < order->count; w++)
            if (may_make(&all->at[i], order->wants[w].format))
                return true;
    return false;
}

/* Takes over `data` on success. */
static int keep(const char *format, struct buf *data, struct attest_result *out, struct err *err)
{
    size_t len = data->len;
    for (size_t i = 0; i < out->count; i++)
        len += out->at[i].data.len;
    if (out->count == ATTEST_EVIDENCE_MAX || len > ATTEST_BYTES_MAX)
        return err_set(err, ERR_CONFIG, "more evidence than one visit allows: restrict attesters with `formats`");
    out->at[out->count++] = (struct attest_made){format, *data};
    buf_init(data, 0);
    return 0;
}

static int ask(struct member *m, const struct attest_job *job, struct attest_result *out, struct err *err)
{
    struct buf data;
    int rc = m->attester != NULL ? 0 : m->kind->open(m->settings, &m->attester, err);
    if (is_auto(m->settings) && (rc == ERR_UNAVAILABLE || rc == ERR_NOT_FOUND))
        return 0;
    if (rc != 0 || job->bind == NULL)
        return rc == ERR_NOT_FOUND ? ERR_CONFIG : rc;
    buf_init(&data, EVIDENCE_MAX);
    rc = m->kind->make(m->attester, job, &data, err);
    if (rc == 0 && data.len > 0)
        rc = keep(job->format, &data, out, err);
    buf_done(&data);
    return rc;
}

int attesters_make(struct attesters *all, const struct attest_order *order, struct attest_result *out, struct err *err)
{
    for (size_t w = 0; w < order->count; w++) {
        struct attest_job job = {order->wants[w].format, order->bound ? order->bind : NULL, order->wants[w].registers,
                                 order->as_pieces, &all->stop};
        for (size_t i = 0; i < all->count; i++) {
            struct err why = {0};
            if (!may_make(&all->at[i], job.format))
                continue;
            all->latest = i;
            int rc = ask(&all->at[i], &job, out, &why);
            if (rc != 0)
                return err_set(err, rc, "attester %s: %s", attesters_latest(all).label,
                               why.code != 0 ? why.text : err_advice_text(rc));
        }
    }
    return 0;
}

void attest_result_done(struct attest_result *r)
{
    for (; r->count > 0; r->count--)
        buf_done(&r->at[r->count - 1].data);
}

void attesters_stop(struct attesters *all)
{
    all->stop = true;
}

struct attester_name attesters_latest(const struct attesters *all)
{
    const struct member *m = &all->at[all->latest];
    const char *label = settings_text(m->settings, "command", m->kind->name);
    if (is_listed(m->kind->keys, "device"))
        label = settings_text(m->settings, "device", label);
    return (struct attester_name){label, m->kind->source};
}
