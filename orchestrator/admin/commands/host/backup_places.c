/* backup_places: gets the places from tokend, and falls back on the names of the modules. */
#include "orchestrator/admin/commands/host/backup_places.h"
#include "common/admission/key_ids.h"
#include "common/base/file.h"
#include "common/base/prefix.h"
#include "orchestrator/admin/commands/host/backup_names.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_tokens.h"
#include <string.h>

#define LABEL_ID_LEN 8 /* bytes of a token key's id that tokend repeats in its label */

bool backup_places_next(struct cursor *places, const char *place, struct bytes *ret_label)
{
    for (struct bytes line; cursor_line(places, &line) == 0;) {
        if (bytes_take_prefix(&line, place)) {
            *ret_label = line;
            return true;
        }
    }
    return false;
}

bool backup_places_has(struct bytes places, const char *place)
{
    return backup_places_next(&(struct cursor){places}, place, &(struct bytes){0});
}

static bool has_label(struct bytes places, const char *place, struct bytes wanted)
{
    struct bytes label;
    for (struct cursor rest = {places}; backup_places_next(&rest, place, &label);)
        if (bytes_equal(label, wanted))
            return true;
    return false;
}

bool backup_places_has_new(struct bytes places, const char *place, struct bytes earlier)
{
    struct bytes label;
    for (struct cursor rest = {places}; backup_places_next(&rest, place, &label);)
        if (!has_label(earlier, place, label))
            return true;
    return false;
}

/* A backup of release 0.9 or earlier has only the labels. */
bool backup_places_has_token_key(struct bytes places, const struct document *envelope)
{
    uint8_t hash[HASH_LEN];
    char hex[2 * HASH_LEN + 1];
    if (backup_places_has(places, KEY_PLACES_WITH_FINGERPRINTS)) {
        key_ids_fingerprint(envelope, hash);
        hex_encode(BYTES_OF(hash), hex);
    } else {
        key_ids_compute(envelope, hash);
        hex_encode(BYTES(hash, LABEL_ID_LEN), hex);
    }
    return places.len > 0 && memmem(places.p, places.len, hex, strlen(hex)) != NULL;
}

static const char *place_of(const struct host_token *t, const struct path *module)
{
    const char *name = strrchr(module->text, '/');
    if (name == NULL || strstr(name, "softhsm") == NULL)
        return KEY_PLACE_HSM;
    return t->softhsm.text[0] != '\0' ? KEY_PLACE_CONFIGURED : KEY_PLACE_SOFTHSM;
}

/* The configuration says nothing about the keys that only some nodes have. */
static void infer(const struct host_token *t, struct buf *ret)
{
    const char *first = place_of(t, &t->module);
    const char *log = t->log_module.text[0] != '\0' ? place_of(t, &t->log_module) : first;
    buf_init(ret, KEY_PLACES_MAX);
    buf_printf(ret, "%sidentity\n%skem\n%sseal\n%speer\n", first, first, first, first);
    buf_printf(ret, "%slog\n%smirror\n", log, log);
}

int backup_places_find(const struct host *h, struct buf *ret_places, bool *ret_is_loaded, struct err *err)
{
    struct host_token token;
    *ret_places = (struct buf){0};
    TRY(host_config_read_token(h, h->etc.text, &token, err));

    *ret_is_loaded = host_tokens_list(h, ret_places, NULL) == 0;
    if (!*ret_is_loaded) {
        buf_done(ret_places);
        infer(&token, ret_places);
    }
    if (!buf_ok(ret_places))
        return err_nomem(err);

    if (!backup_places_has(buf_view(ret_places), KEY_PLACE_SOFTHSM))
        return 0;
    return err_set(err, ERR_CONFIG,
                   "nothing was saved, because %s has keys in SoftHSM that no backup would hold. Stop the node, and "
                   "move that token's directory into a new directory %s/tokens. Write a softhsm2.conf beside it, with "
                   "its path as directories.tokendir, and give both to tokend's user. Name that file as softhsm_conf "
                   "in tokend.yaml, start the node, and run this command again",
                   h->name, h->vault.text);
}

int backup_places_read(const struct host *saved, const char *backup, struct buf *ret_places, struct err *err)
{
    if (path_exists(backup, BACKUP_PLACES))
        return file_read(path_in(backup, BACKUP_PLACES).text, KEY_PLACES_MAX, ret_places, err);

    struct host_token token;
    *ret_places = (struct buf){0};
    TRY(host_config_read_token(saved, backup, &token, err));
    infer(&token, ret_places);
    return buf_ok(ret_places) ? 0 : err_nomem(err);
}
