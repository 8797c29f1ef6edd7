/* expiry: computes how urgent an expiry is, and writes the warning for it. */
#include "common/documents/expiry.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/documents/policy_end.h"
#include "common/documents/shelf_records.h"
#include <stdio.h>
#include <string.h>

#define IMPORT "enfilade collateral import FILE"

enum expiry_step expiry_step(uint64_t issued_ms, uint64_t expires_ms, uint64_t now_ms)
{
    static const struct {
        uint64_t ahead_ms;
        enum expiry_step step;
    } steps[] = {{1ull * DAY_MS, EXPIRY_DAY_1}, {3ull * DAY_MS, EXPIRY_DAYS_3}, {14ull * DAY_MS, EXPIRY_DAYS_14}};
    if (now_ms >= expires_ms)
        return EXPIRY_OVER;

    uint64_t span_ms = expires_ms > issued_ms ? expires_ms - issued_ms : 0, left_ms = expires_ms - now_ms;

    /* A document that lives too briefly for any of the steps gets one warning, in its last quarter. */
    if (steps[0].ahead_ms > span_ms / 2)
        return left_ms <= span_ms / 4 ? EXPIRY_DAY_1 : EXPIRY_FAR;
    for (size_t i = 0; i < COUNT_OF(steps) && steps[i].ahead_ms <= span_ms / 2; i++)
        if (left_ms <= steps[i].ahead_ms)
            return steps[i].step;
    return EXPIRY_FAR;
}

struct search {
    const struct shelf *shelf;
    uint64_t now_ms;
    void (*expiring)(void *arg, const struct document *d, enum expiry_step step);
    void *arg;
};

static bool is_in_use(const struct shelf *s, const struct document *d)
{
    switch (d->type) {
    case DOCUMENT_ROOT:
    case DOCUMENT_ROSTER:
    case DOCUMENT_INVENTORY:
    case DOCUMENT_STATUS:
        return shelf_find(s, d->type, BYTES_NONE) == d;
    case DOCUMENT_POLICY: /* a removed policy stays in the status as a halted one */
        return shelf_policy_in_force(s, bytes_str(d->name)) == d &&
               !status_halts(shelf_last_status(s), BYTES_NONE, bytes_str(d->name));
    case DOCUMENT_ENVELOPE:
        return shelf_is_current(s, d);
    case DOCUMENT_CHAIN:
    case DOCUMENT_RECORD:
    case DOCUMENT_REMOVAL:
    case DOCUMENT_APPROVAL:
    case DOCUMENT_NONE:
    case DOCUMENT_TYPE_COUNT:
        break;
    }
    return false;
}

static void check_document(void *arg, struct document *d)
{
    const struct search *q = arg;
    enum expiry_step step = expiry_step(d->issued_ms, d->expires_ms, q->now_ms);
    if (step != EXPIRY_FAR && is_in_use(q->shelf, d))
        q->expiring(q->arg, d, step);
}

void expiry_each(const struct shelf *s, uint64_t now_ms,
                 void (*expiring)(void *arg, const struct document *d, enum expiry_step step), void *arg)
{
    struct search q = {.shelf = s, .now_ms = now_ms, .expiring = expiring, .arg = arg};
    shelf_each(s, check_document, &q);
}

/* ---- messages */

struct expiry_item expiry_item_of(const struct document *d)
{
    const char *type = policy_end_ms(d) != 0 ? EXPIRY_POLICY_END : document_type_name(d->type);
    return (struct expiry_item){type, d->name, d->version, d->expires_ms};
}

struct wording {
    const char *type, *what; /* "the WHAT[ NAME][, version N], expires" */
    const char *command;     /* NULL: document renew */
    const char *advice;      /* follows the command, or stands in its place */
    bool is_essential;       /* without it nothing is released */
};
static const struct wording wordings[] = {
    {"root", "root document", NULL, "", true},
    {"roster", "roster document", NULL, "", true},
    {"inventory", "inventory document", NULL, "", true},
    {"status", "status document", "enfilade document status", EXPIRY_STATUS_PLACE, true},
    {"policy", "policy document", NULL, "", false},
    {"envelope", "envelope document", NULL, "", false},
    {EXPIRY_ENVELOPE_MORE, "", "enfilade renew --keys DIR", "", false},
    {"device", "certificate of workload", "enfilade device renew", "", false},
    {"device-ca", "device CA", "", "list a new one in the next root document", false},
    {EXPIRY_COLLATERAL, "collateral", IMPORT, "", false},
    {EXPIRY_COLLATERAL_MORE, "", IMPORT, "", false},
    {EXPIRY_COLLATERAL_MISSING, "", IMPORT, "", false},
};

/* Returns NULL for an unknown type. */
static const struct wording *wording_of(const struct expiry_item *i)
{
    for (size_t k = 0; k < COUNT_OF(wordings); k++)
        if (str_equal(wordings[k].type, i->type))
            return &wordings[k];
    return NULL;
}

void expiry_remedy(const struct expiry_item *i, char ret[EXPIRY_REMEDY_MAX])
{
    const struct wording *m = wording_of(i);
    bool is_collateral = m != NULL && m->command != NULL && str_equal(m->command, IMPORT);
    if (is_collateral && strncmp(i->name, "jwt", 3) == 0) {
        (void)snprintf(ret, EXPIRY_REMEDY_MAX, "enfilade issuer publish");
        return;
    }
    if (m == NULL || m->command != NULL) {
        words_copy(ret, EXPIRY_REMEDY_MAX, m != NULL ? m->command : "");
        return;
    }

    char version[24] = "";
    if (str_equal(i->type, "root") && i->version > 1)
        (void)snprintf(version, sizeof(version), "-%llu", (unsigned long long)i->version);
    (void)snprintf(ret, EXPIRY_REMEDY_MAX, "enfilade document renew %s%s%.64s%s.note --key KEY", i->type,
                   i->name[0] != '\0' ? "-" : "", i->name, version);
}

/* In a connected network, a change collects the signatures, and each owner has their own key. */
void expiry_connected_remedy(const struct expiry_item *i, char ret[EXPIRY_REMEDY_MAX])
{
    const struct wording *m = wording_of(i);
    if (str_equal(i->type, "envelope"))
        (void)snprintf(ret, EXPIRY_REMEDY_MAX, EXPIRY_RENEW_ENVELOPE, i->name);
    else if (str_equal(i->type, EXPIRY_ENVELOPE_MORE))
        (void)snprintf(ret, EXPIRY_REMEDY_MAX, "enfilade renew");
    else if (m != NULL && m->command == NULL)
        (void)snprintf(ret, EXPIRY_REMEDY_MAX, EXPIRY_PLAN_RENEW);
    else
        expiry_remedy(i, ret);
}

static void write_usual_message(const struct expiry_item *i, bool has_expired, const char *at, const char *command,
                                char ret[EXPIRY_MESSAGE_MAX])
{
    char version[32] = "";
    if (i->version > 0)
        (void)snprintf(version, sizeof(version), ", version %llu,", (unsigned long long)i->version);

    const struct wording *m = wording_of(i);
    char what_to_do[sizeof(EXPIRY_PLAN_OR) + EXPIRY_REMEDY_MAX + 20] = "";
    if (command[0] != '\0')
        (void)snprintf(what_to_do, sizeof(what_to_do), ": renew it with `%s`%s", command, m != NULL ? m->advice : "");
    else if (m != NULL)
        (void)snprintf(what_to_do, sizeof(what_to_do), ": %s", m->advice);

    const char *consequence = "";
    if (m != NULL && m->is_essential)
        consequence =
            has_expired ? "; nothing is released until it is renewed" : "; once it expires, nothing is released";

    (void)snprintf(ret, EXPIRY_MESSAGE_MAX, "the %.64s%s%.64s%s %s at %s%s%s", m != NULL ? m->what : i->type,
                   i->name[0] != '\0' ? " " : "", i->name, version, has_expired ? "has expired" : "expires", at,
                   what_to_do, consequence);
}

static void write_message(const struct expiry_item *i, uint64_t now_ms, const char *command,
                          char ret[EXPIRY_MESSAGE_MAX])
{
    bool has_expired = now_ms >= i->expires_ms;
    char at[CLOCK_TEXT_LEN + 1];
    clock_text(i->expires_ms, at);

    if (str_equal(i->type, EXPIRY_POLICY_END)) {
        (void)snprintf(
            ret, EXPIRY_MESSAGE_MAX,
            "policy %.64s %s its end date at %s, after which its secrets do not open: change `expires` in its "
            "file, or remove the policy, and run `enfilade plan`",
            i->name, has_expired ? "reached" : "reaches", at);
    } else if (str_equal(i->type, EXPIRY_COLLATERAL_MISSING)) {
        (void)snprintf(ret, EXPIRY_MESSAGE_MAX,
                       "a policy asks for %.64s evidence, but there is no valid collateral for it here: add it with "
                       "`%s`; until then such evidence is refused",
                       i->name, command);
    } else if (str_equal(i->type, EXPIRY_TCB_RECOVERY)) {
        (void)snprintf(ret, EXPIRY_MESSAGE_MAX,
                       "a TCB recovery is coming: Intel's evaluation %llu downgrades machines of the type %.64s that "
                       "have opened secrets. Update their hosts, or set `tcb_grace_days`",
                       (unsigned long long)i->version, i->name);
    } else if (str_equal(i->type, EXPIRY_COLLATERAL_MORE)) {
        (void)snprintf(ret, EXPIRY_MESSAGE_MAX,
                       "%llu more items of collateral %s, the first at %s: see `enfilade collateral list`",
                       (unsigned long long)i->version, has_expired ? "have expired" : "expire", at);
    } else if (str_equal(i->type, EXPIRY_ENVELOPE_MORE)) {
        (void)snprintf(ret, EXPIRY_MESSAGE_MAX,
                       "%llu more envelopes %s, the first at %s: their owners can renew them with `%s`",
                       (unsigned long long)i->version, has_expired ? "have expired" : "expire", at, command);
    } else {
        write_usual_message(i, has_expired, at, command, ret);
    }
}

void expiry_message(const struct expiry_item *i, uint64_t now_ms, char ret[EXPIRY_MESSAGE_MAX])
{
    char command[EXPIRY_REMEDY_MAX], commands[sizeof(EXPIRY_PLAN_OR) + EXPIRY_REMEDY_MAX];
    expiry_connected_remedy(i, command);
    const char *lead = str_equal(command, EXPIRY_PLAN_RENEW) ? EXPIRY_PLAN_OR : "";

    expiry_remedy(i, command);
    (void)snprintf(commands, sizeof(commands), "%s%s", lead, command);
    write_message(i, now_ms, commands, ret);
}

void expiry_connected_message(const struct expiry_item *i, uint64_t now_ms, char ret[EXPIRY_MESSAGE_MAX])
{
    char command[EXPIRY_REMEDY_MAX];
    expiry_connected_remedy(i, command);
    write_message(i, now_ms, command, ret);
}
