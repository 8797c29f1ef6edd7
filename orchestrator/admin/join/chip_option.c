/* chip_option: reads a chip's id from hex or from evidence. */
#include "orchestrator/admin/join/chip_option.h"
#include "common/base/cleanup.h"
#include "common/evidence/chip.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/evidence/evidence_file.h"
#include <string.h>

static int read_evidence(const char *path, struct evidence_file *x, struct device *to, struct err *err)
{
    struct err why = {.code = 0};
    TRY(evidence_file_open(x, path, NULL, err));
    if (x->folder != NULL)
        TRY(evidence_file_trust(x, err));

    struct verification q = evidence_file_inquiry(x, cli_now_s_ms(), &why);
    bool is_verified = evidence_verify(x->format, &q) == 0;
    bool is_named = chip_take(x->format, &q.claims, to);
    claims_done(&q.claims);

    if (is_named)
        return 0;
    return err_set(err, ERR_USAGE, "%s: this %s evidence names no chip%s%s", path, x->format->name,
                   is_verified ? "" : ": ", is_verified ? "" : why.text);
}

static int read_id(const char *hex, struct device *to, struct err *err)
{
    size_t len = strlen(hex) / 2;
    if (!chip_is_possible(len))
        return err_set(err, ERR_USAGE, "no evidence format has a chip id of %zu hex digits", strlen(hex));
    TRY(cli_value(text_hex(hex, "the id", to->chip_id, len, err), err));
    to->chip_id_len = len;
    if (bytes_is_zero(BYTES(to->chip_id, len)))
        return err_set(err, ERR_USAGE, "the id is zero");
    return 0;
}

int chip_option_read(const char *given, struct device *to, struct err *err)
{
    if (given == NULL)
        return 0;

    CLEANUP(evidence_file_close) struct evidence_file x = {.format = NULL};
    bool is_hex = given[strspn(given, "0123456789abcdefABCDEF")] == '\0';
    int rc;
    if (is_hex)
        rc = read_id(given, to, err);
    else
        rc = read_evidence(given, &x, to, err);
    if (rc != 0)
        return err_wrap(err, rc, "--chip");
    return 0;
}
