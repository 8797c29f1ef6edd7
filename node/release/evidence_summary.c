/* evidence_summary: selects the claims of each format that identify a caller. */
#include "node/release/evidence_summary.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/evidence/token_rules.h"
#include <jansson.h>
#include <string.h>

#define SUMMARY_LINE_MAX 416u
#define SUMMARY_LINE_MIN (EVIDENCE_SUMMARY_MIN / EVIDENCE_SUMMARY_LINES_MAX)
#define WHOLE 128u /* characters of a name or a measurement */
#define PREFIX 16u /* characters of a further hash: enough to tell apart the values that a policy admits */
#define CUT "..."
#define TOKEN(path) TOKEN_CLAIMS "/" path

/* A long line loses its end, so the most telling claims come first. */
static const struct shown_claim {
    const char *format, *key;
    const char *path; /* separated by slashes, because names in tokens contain dots */
    size_t max_len;
} shown_claims[] = {
    /* Kubernetes */
    {"jwt", "namespace", TOKEN("kubernetes.io/namespace"), WHOLE},
    {"jwt", "pod", TOKEN("kubernetes.io/pod/name"), WHOLE},
    {"jwt", "node", TOKEN("kubernetes.io/node/name"), WHOLE},
    /* GitHub Actions, and then GitLab CI */
    {"jwt", "repository", TOKEN("repository"), WHOLE},
    {"jwt", "run", TOKEN("run_id"), WHOLE},
    {"jwt", "attempt", TOKEN("run_attempt"), WHOLE},
    {"jwt", "actor", TOKEN("actor"), WHOLE},
    {"jwt", "repository", TOKEN("project_path"), WHOLE},
    {"jwt", "run", TOKEN("pipeline_id"), WHOLE},
    {"jwt", "job", TOKEN("job_id"), WHOLE},
    {"jwt", "actor", TOKEN("user_login"), WHOLE},
    {"jwt", "commit", TOKEN("sha"), PREFIX},
    {"jwt", "workflow", TOKEN("job_workflow_ref"), WHOLE}, /* GitHub: the file that has the job's steps */
    /* Google's Confidential Space, and then Azure's attestation service */
    {"jwt", "image", TOKEN("submods/container/image_digest"), WHOLE},
    {"jwt", "instance", TOKEN("submods/gce/instance_name"), WHOLE},
    {"jwt", "measurement", TOKEN("x-ms-sevsnpvm-launchmeasurement"), WHOLE},
    {"jwt", "host_data", TOKEN("x-ms-sevsnpvm-hostdata"), PREFIX},
    /* Many clusters have the same issuer. Only their keys differ. */
    {"jwt", "issuer_keys", "issuer_keys", WHOLE},
    {"jwt", "issuer", TOKEN("iss"), WHOLE},
    {"jwt", "pod_uid", TOKEN("kubernetes.io/pod/uid"), WHOLE},

    {"snp", "measurement", "measurement", WHOLE},
    {"snp", "host_data", "host_data", PREFIX},
    {"snp", "chip", "chip_id", PREFIX},
    {"tdx", "mrtd", "body/mrtd", WHOLE},
    {"tdx", "rtmr1", "body/rtmr1", PREFIX},
    {"tdx", "rtmr2", "body/rtmr2", PREFIX},
    {"tdx", "rtmr3", "body/rtmr3", PREFIX},
    {"tdx", "mrconfigid", "body/mrconfigid", PREFIX},
    {"tdx", "chip", "pck/ppid", PREFIX},
    {"sgx", "mrenclave", "body/mrenclave", WHOLE},
    {"sgx", "chip", "pck/ppid", PREFIX},
    {"azure", "vm", "vm_id", WHOLE},
    {"azure", "measurement", "measurement", WHOLE},
    {"azure", "pcr4", "pcrs/sha256/4", PREFIX},
    {"azure", "pcr11", "pcrs/sha256/11", PREFIX},
    {"azure", "chip", "snp/chip_id", PREFIX},
    {"azure", "chip", "tdx/pck/ppid", PREFIX},
    {"cca", "rim", "realm/44238", WHOLE},
    {"cca", "chip", "instance_id", PREFIX},
    {"psa", "software", "software", WHOLE},
    {"psa", "chip", "instance_id", PREFIX},
    {"nitro", "module", "module_id", WHOLE},
    {"nitro", "pcr0", "pcrs/0", WHOLE},
    {"nitrotpm", "module", "module_id", WHOLE},
    {"nitrotpm", "pcr4", "pcrs/sha384/4", WHOLE},
    {"nitrotpm", "pcr12", "pcrs/sha384/12", PREFIX},
    {"tpm2", "instance", "gce_instance", WHOLE},
    {"tpm2", "pcr_digest", "pcr_digest", PREFIX},
    {"tpm2", "pcr2", "pcrs/sha256/2", PREFIX},
    {"tpm2", "pcr4", "pcrs/sha256/4", PREFIX},
    {"tpm2", "pcr11", "pcrs/sha256/11", PREFIX},
    {"tpm2", "chip", "machine_id", PREFIX},
    {"tpm2", "root", "ak_root", PREFIX},
    {"nvidia", "chip", "device_id", PREFIX},
    {"nvidia", "model", "chip", PREFIX},
    {"nvidia", "driver", "driver", PREFIX},
    {"ear", "policy", "policy_ids", WHOLE},
    {"ear", "submods", "submods", WHOLE},
    {"ear", "verifier", "ear.verifier-id/developer", WHOLE},
};

static json_t *find_claim(json_t *at, const char *path)
{
    while (*path != '\0') {
        const size_t len = strcspn(path, "/");
        at = json_object_getn(at, path, len);
        path += len + (path[len] == '/');
    }
    return at;
}

/* Stops one byte after max_len, so that the caller can tell that the text was too long. */
static void put_escaped(struct buf *value, struct bytes text, size_t max_len)
{
    for (size_t i = 0; i < text.len && value->len <= max_len; i++) {
        const uint8_t c = text.p[i];
        if (c > ' ' && c <= '~' && c != '\\')
            buf_u8(value, c);
        else
            buf_printf(value, "\\x%02x", c);
    }
}

static void put_item(struct buf *value, const char *text, size_t max_len)
{
    if (value->len > 0 && value->len <= max_len)
        buf_u8(value, ',');
    put_escaped(value, bytes_str(text), max_len);
}

/* An array is shown by its strings, and an object by its keys. */
static void put_value(struct buf *value, json_t *claim, size_t max_len)
{
    if (json_is_integer(claim))
        buf_printf(value, "%" JSON_INTEGER_FORMAT, json_integer_value(claim));
    if (json_is_string(claim))
        put_escaped(value, BYTES(json_string_value(claim), json_string_length(claim)), max_len);

    for (size_t i = 0; i < json_array_size(claim); i++)
        put_item(value, json_string_value(json_array_get(claim, i)), max_len);
    for (void *at = json_object_iter(claim); at != NULL; at = json_object_iter_next(claim, at))
        put_item(value, json_object_iter_key(at), max_len);
}

static int put_claim(struct buf *line, const struct shown_claim *shown, const struct claims *claims)
{
    json_t *claim = find_claim(claims->fields, shown->path);
    const char *text = json_string_value(claim);
    if (text != NULL && strlen(text) > PREFIX && text[strspn(text, "0")] == '\0')
        return 0; /* an unused register, or a chip's id that the host has masked */

    CLEANUP(buf_done) struct buf value = {.max = 2 * (size_t)WHOLE};
    put_value(&value, claim, shown->max_len);
    if (value.len > 0)
        buf_printf(line, " %s=%.*s%s", shown->key, (int)min_size(value.len, shown->max_len), (const char *)value.p,
                   value.len > shown->max_len ? CUT : "");
    return buf_ok(&value) ? 0 : ERR_NOMEM;
}

static int describe(const struct appraise_evidence *e, struct buf *line)
{
    buf_str(line, e->format->name);
    for (size_t i = 0; i < COUNT_OF(shown_claims); i++)
        if (str_equal(shown_claims[i].format, e->format->name))
            TRY(put_claim(line, &shown_claims[i], &e->claims));
    return 0;
}

int evidence_summary_write(const struct appraise_evidence *all, size_t count, size_t max_len,
                           struct evidence_summary *ret)
{
    size_t left = 0, used = 0;
    for (size_t i = 0; i < count; i++)
        left += all[i].code == 0;

    ret->count = 0;
    for (size_t i = 0; i < count && ret->count < EVIDENCE_SUMMARY_LINES_MAX; i++) {
        if (all[i].code != 0)
            continue;

        CLEANUP(buf_done) struct buf line = {.max = COUNT_OF(shown_claims) * 2 * WHOLE};
        const size_t later_lines = min_size(--left, EVIDENCE_SUMMARY_LINES_MAX - 1 - ret->count);
        if (later_lines == 0 && left > 0)
            buf_printf(&line, "%zu more pieces", left + 1);
        else
            TRY(describe(&all[i], &line));
        if (!buf_ok(&line))
            return ERR_NOMEM;

        /* Each later line keeps some room, so that a workload cannot hide one piece behind long others. */
        const size_t len =
            min_size(line.len, min_size(SUMMARY_LINE_MAX, max_len - used - later_lines * SUMMARY_LINE_MIN));
        if (len < line.len)
            memcpy(line.p + len - strlen(CUT), CUT, sizeof(CUT) - 1);
        memcpy(ret->text + used, line.p, len);
        ret->lines[ret->count++].text = BYTES(ret->text + used, len);
        used += len;
    }
    return 0;
}
