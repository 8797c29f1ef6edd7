/* describe_leaver: lists what a leaver has done to each secret, with the command that undoes it.
 *
 * It reads only signed documents, which every key with a role may fetch, and has no time limit. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_leaver.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include "orchestrator/cli/description.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define NUMBERS_MAX ((size_t)REMOTE_ENVELOPES_PER_NODE_MAX * 24)
#define REMOVE_FORMAT "If no workload needs the secret, close it: `enfilade secret rm %s`"

struct work { /* on one secret */
    const char *who, *name;
    const struct remote_envelope *rows; /* the newest value first */
    const struct leaver_version *versions;
    size_t count;
    const struct document *record; /* NULL unless the leaver has signed the newest one */
    size_t latest;                 /* the row that is current, or would be if nothing were removed; or `count` */
    struct change_words *words;
};

static bool is_value_of_leaver(const struct work *k, size_t row)
{
    for (size_t i = 0; i < k->count; i++)
        if (k->rows[i].origin == k->rows[row].origin && k->versions[i].deed == LEAVER_PUT)
            return true;
    return false;
}

/* What another holder has closed should stay closed. */
static bool matters(const struct work *k, size_t row)
{
    return row < k->count && (k->rows[row].access == SECRET_READABLE || k->record != NULL);
}

/* Returns the row of the newest value that another member has put, or `count`. */
static size_t find_earlier_value(const struct work *k)
{
    size_t row = 0;
    while (row < k->count && (k->versions[row].deed == LEAVER_PUT || !matters(k, row) || is_value_of_leaver(k, row)))
        row++;
    return row;
}

static struct description rollback_to(const struct work *k, size_t row)
{
    return printed_text("enfilade secret rollback %s %" PRIu64 "%s", k->name, k->rows[row].generation,
                        k->rows[row].access != SECRET_READABLE ? " --restore" : "");
}

static void describe_record(const struct work *k)
{
    size_t closed_count = 0;
    for (size_t i = 0; i < k->count; i++)
        closed_count += k->rows[i].access == SECRET_REMOVED || k->rows[i].access == SECRET_WITHDRAWN;
    const bool is_rolled_back = k->latest < k->count && k->rows[k->latest].origin != k->rows->origin;
    const size_t earlier = find_earlier_value(k);

    if (k->record->record.destroys)
        change_words_add(k->words, WORDS_SECRETS, "%s has destroyed versions of %s. That cannot be undone.", k->who,
                         k->name);
    else if (closed_count > 0)
        change_words_add(k->words, WORDS_SECRETS, "%s has %s %s. Undo: `enfilade secret restore %s`", k->who,
                         closed_count == k->count ? "removed" : "removed or withdrawn versions of", k->name, k->name);
    else if (!is_rolled_back)
        change_words_add(k->words, WORDS_SECRETS, "%s has restored %s. " REMOVE_FORMAT, k->who, k->name, k->name);

    if (is_rolled_back)
        change_words_add(k->words, WORDS_SECRETS, "%s has rolled back %s. Undo: `%s`", k->who, k->name,
                         rollback_to(k, earlier < k->latest ? earlier : 0).text);
}

/* Returns the lifetime that another member had given to the latest version, in days. */
static uint64_t earlier_days(const struct work *k)
{
    uint64_t span_ms = 0;
    for (size_t i = 0; i < k->count; i++)
        if (k->rows[i].generation == k->rows[k->latest].generation && k->versions[i].deed == LEAVER_NOTHING)
            span_ms = max_u64(span_ms, k->versions[i].expires_ms - k->versions[i].issued_ms);
    return max_u64(span_ms / DAY_MS, 1);
}

/* Another member's put inherits the policy, so that choice outlasts the leaver's value. */
static bool has_chosen_policy(const struct work *k)
{
    if (!matters(k, k->latest))
        return false;

    size_t first = k->latest;
    while (first + 1 < k->count && str_equal(k->versions[first + 1].policy, k->versions[first].policy))
        first++;
    return is_value_of_leaver(k, first);
}

static struct description undo_of(const struct work *k, enum leaver_deed deed)
{
    struct description text = {""};
    const struct value_text id = hex_text(BYTES_OF(k->rows->id));

    const bool is_in_use = matters(k, k->latest) && (deed == LEAVER_PUT ? is_value_of_leaver(k, k->latest)
                                                                        : k->versions[k->latest].deed == deed);
    if (deed == LEAVER_SHORTENED)
        description_add(&text, "", "The removal undoes that.");
    else if (!is_in_use && deed == LEAVER_PUT && has_chosen_policy(k))
        description_add(
            &text, "",
            "Later versions have kept the policy %s. To choose another, run `enfilade secret put %s --policy POLICY`",
            k->versions[k->latest].policy, k->name);
    else if (!is_in_use)
        description_add(&text, "", "That is no longer current.");
    else if (deed == LEAVER_RENEWED)
        description_add(&text, "", "Undo: `enfilade document renew envelope-%s --expires %" PRIu64 "d`", id.text,
                        earlier_days(k));
    else if (str_equal(k->name, id.text))
        description_add(&text, "", "Undo, as the signer's operator: `enfilade document status --withdraw FILE`");
    else if (deed == LEAVER_RESEALED)
        description_add(&text, "", "Undo: `enfilade secret put %s`", k->name);
    else if (find_earlier_value(k) < k->count)
        description_add(&text, "", "Undo: `%s`", rollback_to(k, find_earlier_value(k)).text);
    else
        description_add(&text, "", "No other member's value is left, so put a new one%s. " REMOVE_FORMAT,
                        k->rows[k->count - 1].origin != k->rows->origin ? ", or use `secret rollback`" : "", k->name);
    return text;
}

static void describe_versions(const struct work *k, enum leaver_deed deed, const char *verb)
{
    CLEANUP(buf_done) struct buf numbers = {.max = NUMBERS_MAX};
    size_t count = 0;
    uint64_t last = 0;
    for (size_t i = k->count; i-- > 0;) {
        if (k->versions[i].deed != deed || k->rows[i].generation == last)
            continue;
        last = k->rows[i].generation;
        buf_printf(&numbers, "%s%" PRIu64, count++ > 0 ? ", " : "", last);
    }

    k->words->lines[WORDS_SECRETS].failed |= !buf_ok(&numbers);
    if (count > 0)
        change_words_add(k->words, WORDS_SECRETS, "%s has %s version%s %.*s of %s. %s", k->who, verb,
                         description_plural(count), PRINTF_BYTES(buf_view(&numbers)), k->name, undo_of(k, deed).text);
}

/* Of several copies of that version, the one with the latest date counts. */
static size_t find_latest(const struct work *k, const struct document *record)
{
    struct secret_state state = {.number = 0};
    if (record != NULL)
        state = (struct secret_state){.current = record->record.current, .as_of = record->record.as_of};

    size_t latest = k->count;
    for (size_t i = 0; i < k->count; i++) {
        const struct secret_version v = {k->rows[i].generation, k->rows[i].origin};
        if (latest == k->count && secret_state_prefers(&state, v, (struct secret_version){0}))
            latest = i;
        if (latest < i && v.generation == k->rows[latest].generation &&
            k->versions[i].issued_ms > k->versions[latest].issued_ms)
            latest = i;
    }
    return latest;
}

static void describe_secret(struct work *k, const struct leaver_documents *found)
{
    const struct document *record = remote_envelopes_record(&found->team->listed, k->rows->owner, k->rows->id);
    k->latest = find_latest(k, record);
    k->record = change_leaver_has_signed(found, record) ? record : NULL;
    if (k->record != NULL)
        describe_record(k);

    describe_versions(k, LEAVER_PUT, "put");
    describe_versions(k, LEAVER_RESEALED, "resealed");
    describe_versions(k, LEAVER_RENEWED, "renewed");
    describe_versions(k, LEAVER_SHORTENED, "shortened the lifetime of");
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct work *)a)->name, ((const struct work *)b)->name);
}

void describe_leaver(const struct leaver_documents *found, const char *who, struct change_words *w)
{
    const struct remote_envelopes *list = &found->team->listed;
    struct work *all = alloc_zeroed(list->count + 1, sizeof(*all));

    size_t count = 0;
    for (size_t i = 0; i < list->count; i++) {
        if (i == 0 || !remote_batches_is_same_secret(&list->at[i - 1], &list->at[i]))
            all[count++] = (struct work){
                .who = who, .name = "", .rows = &list->at[i], .versions = &found->team->versions[i], .words = w};
        all[count - 1].count++;
        if (found->team->versions[i].name[0] != '\0') /* It is empty if no node has sent that envelope. */
            all[count - 1].name = found->team->versions[i].name;
    }

    qsort(all, count, sizeof(*all), by_name);
    for (size_t i = 0; i < count; i++)
        describe_secret(&all[i], found);
    free(all);
}
