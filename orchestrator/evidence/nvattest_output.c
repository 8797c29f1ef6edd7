/* nvattest_output: decodes each device's report and certificates. */
#include "orchestrator/evidence/nvattest_output.h"
#include "common/evidence/kit/jose.h"

static int add_part(struct verification *q, const json_t *device, const char *key, const char *part, struct piece *to)
{
    struct bytes text = bytes_str(jose_text(device, key));
    uint8_t *data = verification_alloc(q, text.len);
    size_t len = 0;
    if (data == NULL || text.len == 0 || base64_decode(text, data, text.len, &len) != 0)
        return err_set(q->err, ERR_FORMAT, "a device's `%s` is missing or not base64", key);
    piece_add(to, part, BYTES(data, len));
    return 0;
}

int nvattest_output_read(struct verification *q, struct bytes text, struct nvattest_devices *to)
{
    const json_t *top = jose_parse(q, text);
    const json_t *devices = json_is_array(top) ? top : json_object_get(top, "evidences");
    if (json_integer_value(json_object_get(top, "result_code")) != 0)
        return err_set(q->err, ERR_UNAVAILABLE, "%.200s; is the driver loaded, and the GPU in confidential mode?",
                       jose_text(top, "result_message"));
    if (!json_is_array(devices))
        return err_set(q->err, ERR_FORMAT, "its output is not JSON with a list of `evidences`");
    if (json_array_size(devices) == 0)
        return err_set(q->err, ERR_UNAVAILABLE, "it found no device");
    if (json_array_size(devices) > NVATTEST_DEVICES_MAX - to->count)
        return err_set(q->err, ERR_TOO_LONG, "it found more than %d devices", NVATTEST_DEVICES_MAX);

    for (size_t i = 0; i < json_array_size(devices); i++) {
        struct piece piece = {.format = bytes_str("nvidia")};
        TRY(add_part(q, json_array_get(devices, i), "evidence", "report.bin", &piece));
        TRY(add_part(q, json_array_get(devices, i), "certificate", "chain.pem", &piece));
        to->at[to->count++] = piece;
    }
    return 0;
}
