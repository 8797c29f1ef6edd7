/* collateral_missing: holds the samples in a table of fixed size. */
#include "common/collateral/collateral_missing.h"
#include "common/base/prefix.h"
#include "common/evidence/evidence.h"
#include <string.h>

void collateral_missing_note(void *notes, const char *name, const struct piece *evidence)
{
    struct collateral_notes *n = notes;
    const struct evidence_format *f = evidence_find(evidence->format);
    if (f == NULL || evidence_verifier_of(f)->fetch == NULL || n->count == COLLATERAL_NOTES_MAX)
        return;

    struct collateral_label label = {.serial = 0};
    struct piece sample = {.format = evidence->format};
    WORDS_COPY(label.name, name);
    piece_add(&sample, COLLATERAL_MISSING_PART, bytes_str(label.name));
    for (size_t i = 0; f->parts[i] != NULL && sample.count < PIECE_PARTS_MAX; i++)
        piece_add(&sample, f->parts[i], piece_part(evidence, f->parts[i]));

    struct collateral_item *item;
    if (collateral_item_new(&label, &(struct msg_piece){sample.format, {sample.parts, sample.count}}, &item, NULL) != 0)
        return;
    if (item->size <= COLLATERAL_MISSING_BYTES_MAX)
        n->at[n->count++] = item;
    else
        collateral_item_unref(item);
}

static void clear(struct collateral_sample *s)
{
    collateral_item_unref(s->item);
    *s = (struct collateral_sample){.item = NULL};
}

/* Free places come first, then the samples of guests, then those of devices, each from the oldest. */
static bool goes_before(const struct collateral_sample *a, const struct collateral_sample *b)
{
    if (a->item == NULL || b->item == NULL)
        return b->item != NULL;
    return a->is_guest != b->is_guest ? a->is_guest : a->order < b->order;
}

static struct collateral_sample *place_for(struct collateral_missing *m, const struct collateral_sample *sample)
{
    struct collateral_sample *first = &m->at[0], *own_first = NULL;
    size_t own_count = 0;
    for (size_t i = 0; i < COLLATERAL_MISSING_MAX; i++) {
        struct collateral_sample *s = &m->at[i];
        if (s->item != NULL && str_equal(s->item->label.name, sample->item->label.name))
            return s;
        if (goes_before(s, first))
            first = s;

        if (!sample->is_guest || !s->is_guest || memcmp(s->source, sample->source, sizeof(s->source)) != 0)
            continue;
        own_count++;
        if (own_first == NULL || goes_before(s, own_first))
            own_first = s;
    }

    /* Guests at an address that has reached its limit replace their own samples, so that they cannot displace all
     * others. */
    return own_first != NULL && own_count >= COLLATERAL_MISSING_PER_SOURCE_MAX ? own_first : first;
}

void collateral_missing_add(struct collateral_missing *m, struct collateral_notes *notes, const uint8_t source[16],
                            bool is_guest)
{
    for (size_t i = 0; i < notes->count; i++) {
        struct collateral_sample sample = {.item = notes->at[i], .is_guest = is_guest, .order = m->added_count++};
        memcpy(sample.source, source, sizeof(sample.source));
        struct collateral_sample *place = place_for(m, &sample);

        /* Anybody can be a guest, so a guest's sample must not displace that of a device. */
        if (is_guest && place->item != NULL && !place->is_guest) {
            clear(&sample);
            continue;
        }

        clear(place);
        *place = sample;
    }
    notes->count = 0;
}

void collateral_missing_prune(struct collateral_missing *m, const struct collateral_set *s, uint64_t now_ms)
{
    for (size_t i = 0; i < COLLATERAL_MISSING_MAX; i++) {
        const struct collateral_item *sample = m->at[i].item;
        const struct collateral_item *held =
            sample != NULL ? collateral_set_find(s, bytes_str(sample->label.name)) : NULL;
        if (held != NULL && held->size > 0 && held->label.expires_ms > now_ms)
            clear(&m->at[i]);
    }
}

const struct collateral_item *collateral_missing_find(const struct collateral_missing *m, struct bytes name)
{
    if (!bytes_take_prefix(&name, COLLATERAL_MISSING_NAME))
        return NULL;

    char digits[8];
    uint64_t index;
    WORDS_COPY_BYTES(digits, name);
    if (text_u64(digits, "", 0, COLLATERAL_MISSING_MAX - 1, &index, NULL) != 0)
        return NULL;
    return m->at[index].item;
}

void collateral_missing_done(struct collateral_missing *m)
{
    for (size_t i = 0; i < COLLATERAL_MISSING_MAX; i++)
        clear(&m->at[i]);
}
