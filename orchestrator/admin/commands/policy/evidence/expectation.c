/* expectation: reads policies and single factors, and runs enfilade-manifest. */
#include "orchestrator/admin/commands/policy/evidence/expectation.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/normalize.h"
#include "common/base/subprocess.h"
#include "common/factors/tree.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/precheck.h"
#include <inttypes.h>
#include <string.h>
#include <sys/wait.h>

struct raw_one {
    struct raw_reference evidence;
};
static const cyaml_schema_field_t one_fields[] = {
    CYAML_FIELD_MAPPING("evidence", CYAML_FLAG_DEFAULT, struct raw_one, evidence, reference_fields),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t one_value = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_one, one_fields)};

struct raw_all {
    struct raw_one *all;
    unsigned all_count;
};
static const cyaml_schema_value_t item_value = {CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_one, one_fields)};
static const cyaml_schema_field_t all_fields[] = {
    CYAML_FIELD_SEQUENCE("all", CYAML_FLAG_POINTER, struct raw_all, all, &item_value, 1, EXPECTATION_FACTORS_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t all_value = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_all, all_fields)};

static bool has_all(struct bytes factor)
{
    return factor.len > 4 && (memcmp(factor.p, "all:", 4) == 0 || memmem(factor.p, factor.len, "\nall:", 5) != NULL);
}

int expectation_parse(struct expectation *w, struct bytes factor, const char *source, struct err *err)
{
    struct reader r = {.text = factor, .source = source, .err = err, .memory = &w->memory};
    const cyaml_schema_value_t *schema = has_all(factor) ? &all_value : &one_value;
    void *raw;
    int rc = 0;
    factors_fields_init();
    TRY(yaml_load(factor, source, schema, &raw, err));

    const struct raw_all list = schema == &all_value ? *(struct raw_all *)raw : (struct raw_all){raw, 1};
    for (size_t i = 0; rc == 0 && i < list.all_count; i++) {
        if (schema == &all_value)
            (void)snprintf(r.at, sizeof(r.at), "all[%zu]", i);
        rc = reference_read(&r, &list.all[i].evidence, &w->references[i]);
        w->children[i] = (struct factor){.kind = FACTOR_LEAF, .type = &evidence_factor, .terms = &w->references[i]};
    }
    yaml_free(schema, raw);

    w->all = (struct factor){.kind = FACTOR_ALL, .children = w->children, .child_count = list.all_count};
    TRY(rc);
    return evidence_check_usable(&w->all, err);
}

static int read_policy(struct expectation *w, const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf file;
    TRY(cli_read_typed(path, &file, &w->policy, err));
    if (w->policy->type != DOCUMENT_POLICY)
        return err_set(err, ERR_CONFIG, "%s is not a policy", path);

    const struct policy *p = &w->policy->policy;
    for (size_t i = 0; i < p->stage_count; i++)
        w->children[i] = p->stages[i].factors;
    w->all = (struct factor){.kind = FACTOR_ALL, .children = w->children, .child_count = p->stage_count};
    return precheck_evidence(w->policy, err);
}

int expectation_read(struct expectation *w, const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf file = {0}, text = {0};
    TRY(file_read(path, NOTE_MAX, &file, err));
    TRY(normalize_text(buf_view(&file), &text, NULL, err));

    if (text.len > 0 && memmem(text.p, text.len, "enfilade: ", 10) != NULL)
        return read_policy(w, path, err);
    return expectation_parse(w, buf_view(&text), path, err);
}

void expectation_done(struct expectation *w)
{
    document_unref(w->policy);
    arena_done(&w->memory);
}

int expectation_from_manifests(const char *const *paths, uint64_t now_ms, struct buf *out, struct err *err)
{
    char program[CLI_PROGRAM_MAX], seconds[24];
    const char *argv[CLI_LIST_MAX + 3] = {cli_program("enfilade-manifest", program), seconds};
    (void)snprintf(seconds, sizeof(seconds), "%" PRIu64, now_ms / 1000);
    for (size_t i = 0; i < CLI_LIST_MAX && paths[i] != NULL; i++)
        argv[2 + i] = paths[i];

    int status = 0;
    if (subprocess_capture((struct subprocess_options){.words = argv}, out, &status, NULL) != 0 || !WIFEXITED(status))
        return err_set(err, ERR_CONFIG, "%s cannot be run: is it installed?", argv[0]);
    if (WEXITSTATUS(status) == EXIT_DENIED)
        return err_set(err, ERR_EVIDENCE, "a manifest is refused");
    if (status != 0)
        return err_set(err, ERR_CONFIG, "%s could not read a manifest", argv[0]);
    return 0;
}

int expectation_format(const char *name, const struct evidence_format **ret, struct err *err)
{
    *ret = evidence_find(bytes_str(name));
    if (*ret != NULL || name == NULL)
        return 0;

    CLEANUP(buf_done) struct buf names = {.max = 1024};
    evidence_names(&names);
    (void)err_set(err, ERR_USAGE, "--format: '%s' is not one of %.*s", name, PRINTF_BYTES(names));
    return ERR_USAGE;
}

int expectation_time(const char *seconds, uint64_t *ret_ms, struct err *err)
{
    uint64_t s = cli_now_s_ms() / 1000;
    if (seconds != NULL)
        TRY(cli_value(text_u64(seconds, "--at", 0, UINT64_C(253402300799), &s, err), err));
    *ret_ms = s * 1000;
    return 0;
}
