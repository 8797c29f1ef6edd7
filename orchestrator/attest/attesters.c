/* attesters: passes each wanted format to the attesters that can produce it. */
#include "orchestrator/attest/attesters.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define LIST_MAX 512
#define QUOTE_ASSUMED_MS 2000u /* until the first quote: that of a throttled SEV-SNP host */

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
    atomic_uint references;
    _Atomic uint64_t quote_ms;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool is_in_use; /* under the lock */
};

int attesters_new(struct attesters **ret, struct err *err)
{
    *ret = calloc(1, sizeof(**ret));
    if (*ret == NULL)
        return err_nomem(err);

    **ret = (struct attesters){.references = 1,
                               .quote_ms = QUOTE_ASSUMED_MS,
                               .lock = PTHREAD_MUTEX_INITIALIZER,
                               .changed = PTHREAD_COND_INITIALIZER};
    return 0;
}

struct attesters *attesters_ref(struct attesters *all)
{
    if (all != NULL)
        all->references++;
    return all;
}

void attesters_free(struct attesters *all)
{
    if (all == NULL || --all->references > 0)
        return;

    for (size_t i = 0; i < all->count; i++) {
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
    return str_equal(settings_text(settings, "kind", ""), "auto");
}

static bool is_meant(const struct attester_kind *kind, const char *const *settings)
{
    if (is_auto(settings))
        return kind->formats != NULL && !kind->is_named_only;
    return kind == attester_find(settings_at(settings, "kind", 0));
}

static int check_kind(const char *const *settings, struct err *err)
{
    const char *name = settings_text(settings, "kind", "");
    if (is_auto(settings) || attester_find(name) != NULL)
        return 0;

    CLEANUP(buf_done) struct buf known = {.max = LIST_MAX};
    for (const struct attester_kind *const *k = attester_kinds; *k != NULL; k++)
        buf_printf(&known, ", %s", (*k)->name);
    return err_set(err, ERR_CONFIG, "attester: kind: '%s' is not supported by this build, which has auto%.*s", name,
                   PRINTF_BYTES(known));
}

static int check_setting(const char *const *settings, const char *key, const char *value, struct err *err)
{
    const char *name = settings_text(settings, "kind", "");
    bool is_format = str_equal(key, "formats");
    if (str_equal(key, "kind"))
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
        return err_nomem(err);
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

const char *const *attesters_settings(const struct attesters *all, const char *kind)
{
    for (size_t i = 0; i < all->count; i++)
        if (str_equal(all->at[i].kind->name, kind))
            return all->at[i].settings;
    return NULL;
}

/* ---- evidence */

static bool may_make(const struct member *m, const char *format)
{
    if (m->kind->formats != NULL && !is_listed(m->kind->formats, format))
        return false;

    size_t i = 0;
    for (const char *only; (only = settings_at(m->settings, "formats", i)) != NULL; i++)
        if (str_equal(only, format))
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

static int add_piece(const char *format, const struct msg_piece *m, struct buf *batch, struct attest_result *out,
                     struct err *err)
{
    struct piece piece;
    TRY(piece_view(m, &piece, err));

    CLEANUP(buf_done) struct buf one = {.max = EVIDENCE_MAX};
    TRY(piece_pack(&piece, &one, err));

    if (batch->len + one.len > EVIDENCE_MAX) {
        TRY(keep(format, batch, out, err));
        buf_done(batch);
        buf_init(batch, EVIDENCE_MAX);
    }

    buf_put(batch, buf_view(&one));
    return buf_ok(batch) ? 0 : ERR_NOMEM;
}

/* Eight GPUs do not fit into one Evidence, so their pieces are sent in several. */
static int keep_split(const char *format, struct bytes data, struct attest_result *out, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(message_unpack(MESSAGE_PIECES, data, &m, err));

    CLEANUP(buf_done) struct buf batch = {.max = EVIDENCE_MAX};
    for (size_t i = 0; i < m->pieces.pieces.count; i++)
        TRY(add_piece(format, &m->pieces.pieces.at[i], &batch, out, err));
    return keep(format, &batch, out, err);
}

static int ask(struct member *m, const struct attest_job *job, struct attest_result *out, struct err *err)
{
    if (m->attester == NULL) {
        int rc = m->kind->open(m->settings, &m->attester, err);
        if (is_auto(m->settings) && (rc == ERR_UNAVAILABLE || rc == ERR_NOT_FOUND))
            return 0; /* `auto` skips the kinds that this machine lacks */
        if (rc != 0)
            return rc == ERR_NOT_FOUND ? ERR_CONFIG : rc;
    }
    if (job->bind == NULL)
        return 0;

    CLEANUP(buf_done) struct buf data = {.max = ATTEST_BYTES_MAX};
    TRY(m->kind->make(m->attester, job, &data, err));

    if (data.len == 0)
        return 0;
    if (data.len > EVIDENCE_MAX)
        return keep_split(job->format, buf_view(&data), out, err);
    return keep(job->format, &data, out, err);
}

static int ask_all(struct attesters *all, const struct attest_order *order, struct attest_result *out, struct err *err)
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

/* attesters_stop ends the wait, so that one call that hangs does not make the other threads hang too. */
static bool await_turn(struct attesters *all)
{
    pthread_mutex_lock(&all->lock);
    while (all->is_in_use && !all->stop)
        pthread_cond_wait(&all->changed, &all->lock);
    bool has_turn = !all->stop;
    all->is_in_use |= has_turn;
    pthread_mutex_unlock(&all->lock);
    return has_turn;
}

int attesters_make(struct attesters *all, const struct attest_order *order, struct attest_result *out, struct err *err)
{
    if (!await_turn(all))
        return err_set(err, ERR_CANCELLED, "the attesters are being closed");

    uint64_t began_ms = clock_system_monotonic_ms();
    int rc = ask_all(all, order, out, err);
    uint64_t spent_ms = clock_system_monotonic_ms() - began_ms + 1;

    /* A throttled host answers the first request at once, so one fast quote only halves the estimate. */
    if (rc == 0 && order->bound)
        all->quote_ms = spent_ms > all->quote_ms ? spent_ms : (spent_ms + all->quote_ms) / 2;

    pthread_mutex_lock(&all->lock);
    all->is_in_use = false;
    pthread_cond_signal(&all->changed);
    pthread_mutex_unlock(&all->lock);
    return rc;
}

uint64_t attesters_quote_ms(const struct attesters *all)
{
    return all->quote_ms;
}

void attest_result_done(struct attest_result *r)
{
    for (; r->count > 0; r->count--)
        buf_done(&r->at[r->count - 1].data);
}

void attesters_stop(struct attesters *all)
{
    pthread_mutex_lock(&all->lock);
    all->stop = true;
    pthread_cond_broadcast(&all->changed);
    pthread_mutex_unlock(&all->lock);
}

struct attester_name attesters_latest(const struct attesters *all)
{
    const struct member *m = &all->at[all->latest];
    const char *label = settings_text(m->settings, "command", m->kind->name);
    if (is_listed(m->kind->keys, "device"))
        label = settings_text(m->settings, "device", label);
    return (struct attester_name){label, m->kind->source};
}
