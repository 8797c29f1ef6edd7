/* yaml: the pre-scan, then libcyaml. */
#include "common/base/yaml.h"
#include "common/base/normalize.h"
#include "common/base/yaml_trace.h"
#include "common/base/yaml_typed.h"
#include <stdio.h>
#include <string.h>

static int scan(struct bytes text, bool typed, const char *source, struct err *err)
{
    struct err inner = {0};
    int rc = yaml_scan(text, typed, &inner);
    return rc == 0 ? 0 : err_set(err, rc, "%s: %s", source, inner.text);
}

/* Perhaps it is another program's: adds what the file says of itself. */
static void say_kind(struct bytes plain, struct err *err)
{
    char kind[40] = "";
    const struct yaml_claim claim = {"enfilade", kind, sizeof(kind)};
    size_t n = err != NULL ? strlen(err->text) : 0;
    if (n == 0)
        return;
    if (yaml_scan_claims(plain, true, &claim, 1, NULL) == 0 && kind[0] != '\0')
        (void)snprintf(err->text + n, sizeof(err->text) - n, " (the file declares its type as %s)", kind);
}

static int load(struct bytes text, bool typed, const char *source, const cyaml_schema_value_t *schema, void **ret_data,
                struct err *err)
{
    struct trace t = {0};
    cyaml_config_t config = yaml_trace_config(&t);
    cyaml_data_t *data = NULL;
    cyaml_err_t code = cyaml_load_data(text.p, text.len, &config, schema, &data, NULL);
    if (code != CYAML_OK) {
        const int rc = yaml_trace_fail(&t, code, schema, text, source, err);
        if (typed && code == CYAML_ERR_INVALID_KEY)
            say_kind(text, err);
        return rc;
    }
    if (data == NULL)
        return err_set(err, ERR_FORMAT, "%s: line 1: the text is empty", source);
    *ret_data = data;
    return 0;
}

int yaml_load_signed(struct bytes text, const char *source, const cyaml_schema_value_t *schema, void **ret_data,
                     struct err *err)
{
    TRY(scan(text, false, source, err));
    return load(text, false, source, schema, ret_data, err);
}

static int load_typed(struct buf *plain, const char *source, const cyaml_schema_value_t *schema, void **ret_data,
                      struct err *err)
{
    TRY(scan(buf_view(plain), true, source, err));
    TRY(yaml_typed_drop_nulls(plain, schema, err));
    return load(buf_view(plain), true, source, schema, ret_data, err);
}

int yaml_load(struct bytes text, const char *source, const cyaml_schema_value_t *schema, void **ret_data,
              struct err *err)
{
    struct buf plain;
    struct err inner = {0};
    int rc = normalize_text(text, &plain, NULL, &inner);
    rc = rc == 0 ? load_typed(&plain, source, schema, ret_data, err) : err_set(err, rc, "%s: %s", source, inner.text);
    buf_done(&plain);
    if (rc != ERR_FORMAT && rc != ERR_TOO_LONG)
        return rc;
    return err_recode(err, ERR_CONFIG);
}

void yaml_release(const cyaml_schema_value_t *schema, void *data)
{
    cyaml_config_t config = yaml_trace_config(NULL);
    if (data != NULL)
        (void)cyaml_free(&config, schema, data, 0);
}
