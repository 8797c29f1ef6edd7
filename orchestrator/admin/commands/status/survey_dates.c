/* survey_dates: makes one finding for each command that removes such dates. */
#include "orchestrator/admin/commands/status/survey_dates.h"
#include "common/base/clock.h"
#include "common/base/value_text.h"
#include "common/documents/lifetime.h"
#include "orchestrator/admin/commands/status/findings.h"
#include <stdio.h>
#include <string.h>

#define NAMED_MAX 8u
#define UNCHOSEN "an earlier release gave an expiry date to "

struct dated {
    char names[FINDING_MAX / 2];
    size_t count;
    uint64_t first_ms;
};

static void add(struct dated *list, const char *kind, const char *name, uint64_t expires_ms)
{
    const size_t len = strlen(list->names);
    if (list->count < NAMED_MAX)
        (void)snprintf(list->names + len, sizeof(list->names) - len, "%s%s%s", len > 0 ? ", " : "", kind, name);
    else if (list->count == NAMED_MAX)
        (void)snprintf(list->names + len, sizeof(list->names) - len, " and others");

    list->first_ms = list->count++ == 0 ? expires_ms : min_u64(list->first_ms, expires_ms);
}

static void report(struct survey *s, struct finding finding, const struct dated *list, const char *remedy)
{
    if (list->count > 0)
        findings_add_with(s, finding, UNCHOSEN "%s (the first is %.10s); %s", list->names,
                          time_text(list->first_ms).text, remedy);
}

static void find_documents(struct survey *s)
{
    struct dated list = {.count = 0};
    for (size_t i = 0; s->status != NULL && i < s->status->status.document_count; i++) {
        const struct status_entry *e = &s->status->status.documents[i];
        const struct document *d = shelf_find_hash(s->remote->shelf, e->type, e->hash);
        if (d == NULL || !lifetime_is_old_default(d))
            continue;

        if (d->type != DOCUMENT_POLICY)
            add(&list, "the ", document_type_name(d->type), d->expires_ms);
        else if (!status_halts(s->status, BYTES_NONE, bytes_str(d->name)))
            add(&list, "policy ", d->name, d->expires_ms);
    }
    report(s, (struct finding){.name = FINDING_DOCUMENT_DATE_UNCHOSEN}, &list,
           "to remove it, sign the signer's proposal, or run `enfilade plan --renew`");
}

static void find_secrets(struct survey *s)
{
    struct dated list = {.count = 0};
    for (size_t i = 0; i < s->secret_count; i++)
        if (lifetime_is_old_default(s->secrets[i].envelope))
            add(&list, "secret ", s->secrets[i].name, s->secrets[i].envelope->expires_ms);
    report(s, (struct finding){.name = FINDING_SECRET_DATE_UNCHOSEN, .state = SURVEY_WARNING}, &list,
           "to remove it, each owner runs `enfilade renew --keep-dates`");
}

/* An earlier release's reseal kept the date but not the time of issue. Such a date may also have been chosen. */
static void find_resealed(struct survey *s)
{
    struct dated list = {.count = 0};
    for (size_t i = 0; i < s->secret_count; i++) {
        const struct document *d = s->secrets[i].envelope;
        const bool is_resealed = d->envelope.origin != 0 && d->envelope.origin != d->envelope.generation;
        if (is_resealed && lifetime_of(d) > LIFETIME_OLD_SECRET_MS / 2 && lifetime_of(d) < LIFETIME_OLD_SECRET_MS)
            add(&list, "the resealed secret ", s->secrets[i].name, d->expires_ms);
    }
    report(s, (struct finding){.name = FINDING_SECRET_DATE_UNCHOSEN}, &list,
           "unless its owner chose that date, they put the secret again to remove it");
}

void survey_dates_find(struct survey *s)
{
    find_documents(s);
    find_secrets(s);
    find_resealed(s);
}
