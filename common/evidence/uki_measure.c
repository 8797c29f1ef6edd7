/* uki_measure: reads the output of `systemd-measure calculate`.
 *
 *   # PCR[11] Phase <enter-initrd>       only if its stderr was saved too
 *   11:sha256=HEX
 *
 *   {"sha256": [{"phase": "enter-initrd", "pcr": 11, "hash": "HEX"}]} */
#include "common/base/prefix.h"
#include "common/base/split.h"
#include "common/evidence/kit/jose.h"
#include "common/evidence/uki.h"
#include <jansson.h>
#include <string.h>

#define MEASURE_MAX 65536u /* bytes */
#define PHASES_MAX 16u

struct output {
    const char *bank; /* "sha256" */
    size_t digest_len, count;
    bool is_recognised;
    uint8_t values[PHASES_MAX][HASH512_LEN];
    bool is_named_later[PHASES_MAX];
};

static int add(struct output *o, struct bytes phase, struct bytes hex, struct err *err)
{
    if (o->count == PHASES_MAX)
        return err_set(err, ERR_FORMAT, "systemd-measure's output has more than %u phases", PHASES_MAX);
    if (hex_decode(hex, o->values[o->count], o->digest_len) != 0)
        return err_set(err, ERR_FORMAT,
                       "a value for %s is missing or truncated: give the whole output of `systemd-measure calculate`",
                       o->bank);

    o->is_named_later[o->count++] =
        bytes_contain(phase, "leave-initrd") || bytes_contain(phase, "sysinit") || bytes_contain(phase, "ready");
    return 0;
}

static int read_text(struct output *o, struct bytes text, struct err *err)
{
    struct bytes phase = BYTES_NONE;
    while (text.len > 0) {
        struct bytes line = bytes_take_until(&text, '\n');
        if (line.len > 0 && line.p[line.len - 1] == '\r')
            line.len--;

        if (bytes_take_prefix(&line, "# PCR[11] Phase")) {
            phase = line;
        } else if (bytes_take_prefix(&line, "11:")) {
            o->is_recognised = true;
            if (bytes_take_prefix(&line, o->bank) && bytes_take_prefix(&line, "="))
                TRY(add(o, phase, line, err));
        }
    }
    return 0;
}

static int read_json(struct output *o, json_t *json, struct err *err)
{
    const json_t *list = json_object_get(json, o->bank);
    for (void *at = json_object_iter(json); at != NULL; at = json_object_iter_next(json, at))
        o->is_recognised |=
            strncmp(json_object_iter_key(at), "sha", 3) == 0 && json_is_array(json_object_iter_value(at));

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *one = json_array_get(list, i);
        bool is_pcr11 = json_integer_value(json_object_get(one, "pcr")) == BOOT_PHASES_PCR;
        TRY(add(o, bytes_str(jose_text(one, "phase")), bytes_str(is_pcr11 ? jose_text(one, "hash") : ""), err));
    }
    return 0;
}

/* Text usually names no phases, but a later value can be computed from an earlier one. */
static bool is_later(const struct output *o, size_t index)
{
    for (size_t i = 0; i < o->count; i++)
        if (boot_phases_is_later(BYTES(o->values[i], o->digest_len), BYTES(o->values[index], o->digest_len)))
            return true;
    return o->is_named_later[index];
}

static int choose(const struct output *o, unsigned needed_in, struct boot_values *to, struct err *err)
{
    static const uint8_t zeros[HASH512_LEN];
    for (size_t i = 0; i < o->count; i++)
        if ((needed_in & (is_later(o, i) ? NEEDED_IN_SYSTEM : NEEDED_IN_INITRAMFS | NEEDED_IN_ENTER_INITRD)) != 0)
            TRY(boot_phases_add_value(to, BOOT_PHASES_PCR, o->values[i]));
    if (to->count == 0)
        return err_set(err, ERR_FORMAT,
                       "systemd-measure's output shows no %s value for the %s: run it with --bank %s and without "
                       "--phase, or choose another --needed-in",
                       o->bank, needed_in == NEEDED_IN_SYSTEM ? "running system" : "initramfs", o->bank);

    TRY(boot_phases_add_value(to, 12, zeros));
    return boot_phases_add_value(to, 13, zeros);
}

int uki_read_measure(struct bytes text, unsigned needed_in, struct boot_values *to, struct err *err)
{
    static const char *const banks[HASH512_LEN + 1] = {[32] = "sha256", [48] = "sha384", [64] = "sha512"};
    struct output o = {.bank = banks[to->digest_len], .digest_len = to->digest_len};
    if (text.len == 0 || text.len > MEASURE_MAX)
        return ERR_NOT_FOUND;

    json_auto_t *json = json_loadb((const char *)text.p, text.len, JSON_REJECT_DUPLICATES, NULL);
    if (json != NULL)
        TRY(read_json(&o, json, err));
    else
        TRY(read_text(&o, text, err));

    if (!o.is_recognised)
        return ERR_NOT_FOUND;
    return choose(&o, needed_in, to, err);
}
