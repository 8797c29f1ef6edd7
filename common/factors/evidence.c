/* evidence: one of the workload's pieces is of the format, and has the reference values. */
#include "common/factors/evidence.h"
#include <string.h>

static int read_evidence(struct reader *r, const void *raw, void *ret_terms)
{
    return reference_read(r, raw, ret_terms);
}

static int none_holds(const struct reference *want, int code, const char *why, struct finding *ret)
{
    finding_expected(ret, "evidence of format %s, bound to this session", want->format);
    finding_actual(ret, "%s", why);
    return code;
}

/* The first piece that meets it; else code and words are those of the last one of the format. */
static int judge_evidence(const void *terms, const struct appraise_facts *facts,
                          struct finding *ret)
{
    const struct reference *want = terms;
    int code = none_holds(want, ERR_EVIDENCE, "none", ret);
    for (size_t i = 0; i < facts->evidence_count && code != 0; i++) {
        const struct appraise_evidence *e = &facts->evidence[i];
        if (e->format == NULL || strcmp(e->format->name, want->format) != 0)
            continue;
        *ret = (struct finding){"", ""};
        if (e->code != 0)
            code = none_holds(want, e->code, e->why, ret);
        else
            code = e->format->match(want->values, &e->claims, facts->device, ret);
    }
    return code;
}

const struct factor_type evidence_factor = {
    .name = "evidence",
    .raw = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_reference, reference_fields)},
    .init = reference_fields_init,
    .read = read_evidence,
    .terms_len = sizeof(struct reference),
    .judge = judge_evidence,
};

const char *evidence_asked(const struct factor *f)
{
    const struct reference *want = f->terms;
    return f->type == &evidence_factor ? want->format : NULL;
}

struct registers evidence_registers(const struct factor *tree, const char *format)
{
    const struct evidence_format *f = evidence_find(bytes_str(format));
    const struct reference *want = tree->terms;
    struct registers all = {{0}};
    if (f != NULL && f->registers != NULL && tree->type == &evidence_factor &&
        strcmp(want->format, format) == 0)
        all.bank[BANK_SHA256] = f->registers(want->values);
    for (size_t i = 0; i < tree->child_count; i++) {
        struct registers some = evidence_registers(&tree->children[i], format);
        for (size_t bank = 0; bank < BANK_COUNT; bank++)
            all.bank[bank] |= some.bank[bank];
    }
    return all;
}
