/* machine_name: joins the first label of the common name and the start of the key's hash. */
#include "common/evidence/machine_name.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/base/word_list.h"
#include <stdio.h>
#include <string.h>

#define DIGIT_COUNT 12
#define LABEL_MAX (NAME_MAX_LEN - 1 - DIGIT_COUNT)

const char *const machine_name_cloud_roots[] = {
    "594759594b9b61524f6c8ef668f7177f7b9066bc0674f2f49fe9e052be78beb2", /* Google: EK/AK CA Root */
    "9bd5285f8fb18502a7947e621ffd470266f49fcd3b73e19a190f690ad32a7caf", /* and the one before it */
    NULL,
};

bool machine_name_is_cloud_root(struct bytes fingerprint)
{
    return word_list_includes(machine_name_cloud_roots, hex_text(BYTES(fingerprint.p, HASH_LEN)).text);
}

/* The issuer chooses only the label. With the digits, a host name can be used again, and is never a workload's name. */
void machine_name_make(struct bytes common_name, const uint8_t key_hash[HASH_LEN], name_text ret)
{
    char label[LABEL_MAX + 1] = "";
    for (size_t i = 0; i < common_name.len && i < LABEL_MAX && common_name.p[i] != '.'; i++) {
        const uint8_t c = common_name.p[i];
        label[i] = (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
    }

    char digits[1 + DIGIT_COUNT + 1] = ".";
    hex_encode(BYTES(key_hash, DIGIT_COUNT / 2), digits + 1);
    (void)snprintf(ret, sizeof(name_text), "%s%s", name_ok(bytes_str(label)) ? label : "machine",
                   mutant("MACHINE_DIGITS") ? "" : digits);
}

bool machine_name_is_valid(const char *name)
{
    const char *dot = strchr(name, '.');
    return name_ok(bytes_str(name)) && dot != NULL && strlen(dot + 1) == DIGIT_COUNT &&
           strspn(dot + 1, "0123456789abcdef") == DIGIT_COUNT;
}

bool machine_name_has_same_key(const char *a, const char *b)
{
    return machine_name_is_valid(a) && machine_name_is_valid(b) && str_equal(strchr(a, '.'), strchr(b, '.'));
}
