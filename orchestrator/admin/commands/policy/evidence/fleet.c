/* fleet: leaves out the values that vary between machines, and merges the others.
 *
 * A value that identifies software is never dropped because samples disagree on it. The factor lists each one instead.
 * Source for the PCRs: the Linux TPM PCR Registry, and Google's "Confidential VM measurement register contents". */
#include "orchestrator/admin/commands/policy/evidence/fleet.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/evidence/boot_pcrs.h"
#include "common/evidence/boot_phases.h"
#include "common/evidence/suggest.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PCR(index) (UINT32_C(1) << (index))
#define FIRMWARE_CODE_PCRS (PCR(0) | PCR(2) | PCR(3))

struct fleet {
    const struct sample *samples;
    size_t count, piece;
    unsigned needed_in;
    json_t *values[FLEET_MAX]; /* of each sample */
    struct buf *notes;
    struct err *err;
};

static bool is_zero(const char *hex)
{
    return hex == NULL || hex[strspn(hex, "0")] == '\0';
}

/* Returns why a policy should not have this PCR, or NULL. */
static const char *why_unsuitable(unsigned index, enum platform platform)
{
    static const char *const reasons[EVENT_LOG_REGISTERS] = {
        [1] = "it has the machine's own settings and boot entries",
        [5] = "it has the partition table, which differs between disks",
        [6] = "it is specific to the machine; on Azure it is a hash of the VM's id",
        [10] = "IMA extends it at run time",
        [15] = "systemd extends it with the machine's id and its volumes",
        [16] = "software can reset it",
        [23] = "software can reset it",
    };
    if (index == 0 && platform == PLATFORM_AZURE)
        return "it changes with Microsoft's firmware";
    return index < EVENT_LOG_REGISTERS ? reasons[index] : NULL;
}

/* PCRs 17 to 22 have all bits set unless there was a dynamic launch. */
static bool lacks_dynamic_launch(unsigned index, const char *value)
{
    return index >= 17 && index <= 22 && (value == NULL || value[strspn(value, "f")] == '\0');
}

/* Microsoft signs each version of the paravisor with its ID key, but only on SEV-SNP. */
static json_t *values_of(const struct sample_piece *p, enum platform platform)
{
    json_t *values = suggest_of_claims(p->file.format, &p->claims);
    if (json_object_get(values, "min_snp") != NULL) /* each product numbers its firmware by itself */
        (void)json_object_set(values, "product", claims_at(&p->claims, "product"));
    if (platform == PLATFORM_AZURE && !is_zero(claims_text(&p->claims, "snp.id_key_digest")) &&
        json_object_set(values, "id_key_digest", claims_at(&p->claims, "snp.id_key_digest")) == 0 &&
        json_object_set(values, "min_guest_svn", claims_at(&p->claims, "snp.guest_svn")) == 0)
        (void)json_object_del(values, "measurement");
    return values;
}

static json_t *value_at(const struct fleet *f, size_t sample, const char *key, const char *index)
{
    json_t *value = json_object_get(f->values[sample], key);
    return index != NULL ? json_object_get(value, index) : value;
}

static size_t count_having(const struct fleet *f, const char *key, const char *index)
{
    size_t count = 0;
    for (size_t i = 0; i < f->count; i++)
        count += value_at(f, i, key, index) != NULL;
    return count;
}

/* Returns the first sample whose value is not that of sample 0, or 0. */
static size_t first_different(const struct fleet *f, const char *key, const char *index)
{
    for (size_t i = 1; i < f->count; i++)
        if (!json_equal(value_at(f, 0, key, index), value_at(f, i, key, index)))
            return i;
    return 0;
}

static json_t *all_values(const struct fleet *f, const char *key, const char *index)
{
    json_t *all = json_array();
    for (size_t i = 0; i < f->count; i++) {
        json_t *value = value_at(f, i, key, index);
        for (size_t j = 0; j < (json_is_array(value) ? json_array_size(value) : 1); j++) {
            json_t *one = json_is_array(value) ? json_array_get(value, j) : value;
            policy_body_list_add_once(all, one);
        }
    }
    return all;
}

static json_t *least_value(const struct fleet *f, const char *key)
{
    json_t *least = value_at(f, 0, key, NULL);
    for (size_t i = 1; i < f->count; i++)
        if (json_integer_value(value_at(f, i, key, NULL)) < json_integer_value(least))
            least = value_at(f, i, key, NULL);
    return json_incref(least);
}

static void note_difference(const struct fleet *f, const char *name, size_t other, const char *outcome)
{
    buf_printf(f->notes, "  # %s differs between ", name);
    buf_printable(f->notes, bytes_str(f->samples[0].path));
    buf_str(f->notes, " and ");
    buf_printable(f->notes, bytes_str(f->samples[other].path));
    buf_printf(f->notes, ": %s\n", outcome);
}

/* Uses the event logs only if they lead to the values in the evidence. */
static void note_components(const struct fleet *f, size_t other, unsigned index)
{
    const struct sample_piece *a = &f->samples[0].pieces[f->piece], *b = &f->samples[other].pieces[f->piece];
    if (boot_log_yields(&a->log, index, boot_log_claim(&a->log, &a->claims, index)) &&
        boot_log_yields(&b->log, index, boot_log_claim(&b->log, &b->claims, index)))
        boot_log_compare(&a->log, &b->log, index, "  #   ", f->notes);
}

static int refuse_missing(const struct fleet *f, const char *name)
{
    return err_set(f->err, ERR_USAGE,
                   "only some of the samples have %s: collect them alike, or write a factor for each kind of machine "
                   "and combine those with `any`",
                   name);
}

static int refuse_too_many(const struct fleet *f)
{
    return err_set(f->err, ERR_USAGE,
                   "a register would have more than %d values: give fewer images, or admit them as signed builds",
                   FLEET_MAX);
}

/* Returns false unless the sample's event log shows what systemd-stub left in PCR 11. */
static bool add_phases(const struct fleet *f, size_t sample, const char *own, json_t *to)
{
    const struct boot_log *log = &f->samples[sample].pieces[f->piece].log;
    struct boot_values values = {.digest_len = log->log.digest_len};
    uint8_t start[HASH512_LEN], now[HASH512_LEN];
    if (!boot_log_yields(log, BOOT_PHASES_PCR, own) || event_log_replay(&log->log, BOOT_PHASES_PCR, start) != 0 ||
        bytes_is_zero(BYTES_OF(start)) || hex_decode(bytes_str(own), now, values.digest_len) != 0)
        return false;

    /* The sample's own value shows whether its initramfs measures phases. */
    const char *path = boot_phases_find(BYTES(start, values.digest_len), BYTES(now, values.digest_len));
    const bool has_phases = bytes_start_with(bytes_str(path), "enter-initrd");
    unsigned needed_in = f->needed_in != 0 ? f->needed_in : NEEDED_IN_INITRAMFS;
    if ((needed_in & NEEDED_IN_INITRAMFS) != 0 && has_phases)
        needed_in = (needed_in & NEEDED_IN_SYSTEM) | NEEDED_IN_ENTER_INITRD;
    if (f->needed_in != 0 && (needed_in & NEEDED_IN_SYSTEM) == 0 && !has_phases)
        buf_str(
            f->notes,
            "  # warning: a sample's initramfs measures no boot phases, so any root that it starts gets the secret\n");
    if (boot_phases_add(&values, start, needed_in, false) != 0)
        return false;

    for (size_t i = 0; i < values.count; i++) {
        json_auto_t *value = json_string(hex_text(BYTES(values.at[i].value, values.digest_len)).text);
        policy_body_list_add_once(to, value);
    }
    return true;
}

/* Without --needed-in, the samples' own values stay. Adding the initramfs admits nothing new, because whatever runs
 * there can extend PCR 11 to those values. */
static int merge_phases(const struct fleet *f, const char *key, json_t *to)
{
    json_auto_t *values = f->needed_in == 0 ? all_values(f, key, "11") : json_array();
    const char *unknown = NULL;
    for (size_t i = 0; i < f->count; i++)
        if (!add_phases(f, i, json_string_value(value_at(f, i, key, "11")), values))
            unknown = f->samples[i].path;

    bool fits = json_array_size(values) <= FLEET_MAX;
    if (f->needed_in == 0 && fits && unknown == NULL)
        buf_str(f->notes, "  # PCR 11 lists the sample's own phase and the initramfs: choose with --needed-in\n");
    if (fits)
        (void)json_object_set(to, "11", values);

    if (f->needed_in != 0 && unknown != NULL)
        return err_set(f->err, ERR_USAGE,
                       "--needed-in: %s has no event log that leads to its PCR 11. Boot a unified kernel image and run "
                       "`enfilade device evidence` as root, or give the image itself",
                       unknown);
    if ((f->needed_in & NEEDED_IN_SYSTEM) != 0)
        buf_str(f->notes,
                "  # unless the command line has roothash=, any disk that this image boots gets the secret\n");
    if (!fits && f->needed_in != 0)
        return refuse_too_many(f);
    return 0;
}

/* The quoted PCR 4 shows it also for a sample without a log. */
static bool may_boot_into_pcr2(const struct fleet *f, const struct claim_rule *rule)
{
    for (size_t i = 0; i < f->count; i++) {
        uint8_t value[HASH512_LEN];
        const char *hex = json_string_value(value_at(f, i, rule->key, "4"));
        if (event_log_boot_pcr(&f->samples[i].pieces[f->piece].log.log) == 2 ||
            (hex_decode(bytes_str(hex), value, rule->len) == 0 && boot_pcrs_is_constant(BYTES(value, rule->len))))
            return true;
    }
    return false;
}

static int merge_register(const struct fleet *f, const struct claim_rule *rule, unsigned number, json_t *to)
{
    const enum platform platform = f->samples[0].platform;
    char index[16], name[64];
    (void)snprintf(index, sizeof(index), "%u", number);
    (void)snprintf(name, sizeof(name), "%s %u", rule->text, number);

    size_t having = count_having(f, rule->key, index), other = first_different(f, rule->key, index);
    bool is_pcr = boot_pcrs_is_rule(rule);
    const char *value = json_string_value(value_at(f, 0, rule->key, index));
    const char *why = is_pcr ? why_unsuitable(number, platform) : NULL;

    /* Physical machines differ in firmware. A cloud's VMs do not, and Google's PCR 0 shows that a VM is confidential.
     */
    bool is_cloud = platform != PLATFORM_UNKNOWN && platform != PLATFORM_OWN;
    bool is_single_machine = f->count == 1 && !is_cloud;
    if (is_pcr && number == 0 && is_single_machine && !is_zero(json_string_value(value_at(f, 0, rule->key, "4"))))
        why = "it can change with the size of the memory. To keep it, give samples of two machines";

    if (is_pcr && number == BOOT_PHASES_PCR && having == 0 && f->needed_in != 0)
        return err_set(f->err, ERR_USAGE, "--needed-in: the samples have no PCR 11");

    const bool is_unused = is_pcr && other == 0 && lacks_dynamic_launch(number, value);
    if (having == 0 || is_unused)
        return 0;
    if (why != NULL) {
        buf_printf(f->notes, "  # %s is left out: %s\n", name, why);
        return 0;
    }
    if (having < f->count)
        return refuse_missing(f, name);

    bool drops = other != 0 && is_pcr && (FIRMWARE_CODE_PCRS & PCR(number)) != 0 && !is_cloud;
    if (drops && number == 2)
        drops = !may_boot_into_pcr2(f, rule);
    if (other != 0) {
        note_difference(f, name, other, drops ? "it measures firmware, and is left out" : "each value is listed");
        note_components(f, other, number);
    }
    if (!drops)
        (void)json_object_set_new(to, index, all_values(f, rule->key, index));
    if (is_pcr && number == BOOT_PHASES_PCR)
        return merge_phases(f, rule->key, to);
    return 0;
}

static int merge_registers(const struct fleet *f, const struct claim_rule *rule, json_t *to)
{
    json_auto_t *registers = json_object();
    int rc = 0;
    for (unsigned i = 0; rc == 0 && i <= rule->number; i++)
        rc = merge_register(f, rule, i, registers);
    if (json_object_size(registers) > 0)
        (void)json_object_set(to, rule->key, registers);
    return rc;
}

static int merge_rule(const struct fleet *f, const struct claim_rule *rule, json_t *to)
{
    size_t having = count_having(f, rule->key, NULL), other = first_different(f, rule->key, NULL);
    if (having == 0)
        return 0;
    if (rule->kind == RULE_REGISTERS)
        return merge_registers(f, rule, to);
    if (having < f->count)
        return refuse_missing(f, rule->key);
    if (other == 0) {
        (void)json_object_set(to, rule->key, value_at(f, 0, rule->key, NULL));
        return 0;
    }

    bool is_list =
        rule->kind == RULE_HEX || rule->kind == RULE_TEXT || rule->kind == RULE_KEYS || rule->kind == RULE_ROOTS;
    if (!is_list && rule->kind != RULE_LEAST)
        return err_set(f->err, ERR_USAGE, "the samples differ in %s, for which one factor has no alternatives",
                       rule->key);

    note_difference(f, rule->key, other, is_list ? "each value is listed" : "the lowest value is used");
    if (strncmp(rule->key, "rtmr", 4) == 0)
        note_components(f, other, (unsigned)strtoul(rule->key + 4, NULL, 10));
    (void)json_object_set_new(to, rule->key, is_list ? all_values(f, rule->key, NULL) : least_value(f, rule->key));
    return 0;
}

/* Says which of the values can change although the image does not. */
static void note_platform(const struct fleet *f, const json_t *values)
{
    const struct sample *s = &f->samples[0];
    if (json_object_get(values, "measurement") != NULL && s->platform == PLATFORM_AZURE)
        buf_str(f->notes,
                "  # measurement is that of Microsoft's paravisor: add the new value when Azure updates it\n");
    if (json_object_get(values, "id_key_digest") != NULL && s->platform == PLATFORM_AZURE)
        buf_str(f->notes,
                "  # id_key_digest is that of Microsoft's signing key: add the new value when Azure replaces it\n");
    if (json_object_get(values, "measurement") != NULL && s->count > 1)
        buf_str(f->notes,
                "  # measurement covers the cloud's firmware and the number of CPUs, and changes with them\n");
    if (json_object_get(values, "mrtd") != NULL && s->platform == PLATFORM_GOOGLE)
        buf_str(f->notes, "  # mrtd changes with Google's firmware, and rtmr0 with the machine type\n");
    if (!is_zero(claims_text(&s->pieces[f->piece].claims, "body.rtmr3")))
        buf_str(f->notes, "  # software extends rtmr3 at run time: keep it only if it identifies your application\n");
}

int fleet_values(const struct sample *samples, size_t count, size_t piece, unsigned needed_in, struct buf *notes,
                 json_t **ret, struct err *err)
{
    struct fleet f = {
        .samples = samples, .count = count, .piece = piece, .needed_in = needed_in, .notes = notes, .err = err};
    json_auto_t *merged = json_object();
    int rc = 0;

    for (size_t i = 0; i < count; i++)
        f.values[i] = values_of(&samples[i].pieces[piece], samples[i].platform);
    for (const struct claim_rule *rule = samples->pieces[piece].file.format->rules; rc == 0 && rule->key != NULL;
         rule++)
        rc = merge_rule(&f, rule, merged);
    for (size_t i = 0; i < count; i++)
        json_decref(f.values[i]);

    TRY(rc);

    note_platform(&f, merged);
    *ret = json_incref(merged);
    return 0;
}

/* Objects are registers, which must have the same indexes. */
static bool has_keys_of(json_t *a, json_t *b)
{
    for (void *at = json_object_iter(b); at != NULL; at = json_object_iter_next(b, at)) {
        json_t *own = json_object_get(a, json_object_iter_key(at));
        if (own == NULL || !has_keys_of(own, json_object_iter_value(at)))
            return false;
    }
    return json_object_size(a) == json_object_size(b);
}

int fleet_of_images(json_t *const *images, size_t count, json_t **ret, struct err *err)
{
    struct fleet f = {.count = count, .err = err};
    for (size_t i = 0; i < count; i++) {
        f.values[i] = images[i];
        if (!has_keys_of(images[0], images[i]))
            return refuse_missing(&f, "each measurement");
    }

    json_auto_t *merged = json_object();
    bool fits = true;
    for (void *at = json_object_iter(images[0]); at != NULL; at = json_object_iter_next(images[0], at)) {
        const char *key = json_object_iter_key(at);
        json_t *first = json_object_iter_value(at);
        json_t *value = json_is_object(first) ? json_object() : all_values(&f, key, NULL);
        for (void *one = json_object_iter(first); one != NULL; one = json_object_iter_next(first, one)) {
            json_t *list = all_values(&f, key, json_object_iter_key(one));
            fits &= json_array_size(list) <= FLEET_MAX;
            (void)json_object_set_new(value, json_object_iter_key(one), list);
        }
        (void)json_object_set_new(merged, key, value);
    }

    if (!fits)
        return refuse_too_many(&f);
    *ret = json_incref(merged);
    return 0;
}
