/* survey_builds: reads the statements of each factor that leaves PCR 11 to its signers. */
#include "orchestrator/admin/commands/status/survey_builds.h"
#include "common/base/prefix.h"
#include "common/collateral/collateral_builds.h"
#include "common/evidence/boot_phases.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/remote/build_nodes.h"
#include <inttypes.h>
#include <string.h>

struct search {
    struct remote *remote;
    struct remote_node *node;
    const struct build_terms *terms; /* of the present factor */
    struct access_names found;
    struct err err;
};

static bool has_gap(const struct build_statement *b)
{
    uint8_t decoded[BOOT_VALUES_MAX][HASH512_LEN];
    struct bytes values[BOOT_VALUES_MAX], line;
    struct cursor c = {b->values};
    size_t count = 0;
    while (count < BOOT_VALUES_MAX && cursor_line(&c, &line) == 0) {
        const bool is_pcr11 = bytes_take_prefix(&line, "pcrs.11: ") && line.len / 2 <= HASH512_LEN;
        if (!is_pcr11 || hex_decode(line, decoded[count], line.len / 2) != 0)
            continue;
        values[count] = BYTES(decoded[count], line.len / 2);
        count++;
    }
    return boot_phases_outlast_initramfs(values, count);
}

static void check_statement(void *search, const struct build_statement *b, const struct note_key *)
{
    struct search *s = search;
    if (b->version < s->terms->least_version || !str_equal(build_nodes_state(s->remote, b), "valid") || !has_gap(b))
        return;

    name_text name;
    (void)snprintf(name, sizeof(name), "%.40s@%" PRIu64, b->name, b->version);
    for (size_t i = 0; i < s->found.count && i < ACCESS_NAMES_SHOWN; i++)
        if (str_equal(s->found.at[i], name))
            return;
    access_names_add(&s->found, name);
}

static void check_factor(void *search, const struct reference *want)
{
    struct search *s = search;
    s->terms = want->builds;
    bool reads_pcr11 = false;
    for (size_t i = 0; i < s->terms->measure_count; i++)
        reads_pcr11 |= str_equal(s->terms->measures[i].key, "pcrs.11");
    if (!reads_pcr11)
        return;

    for (size_t i = 0; i < s->terms->signer_count && s->err.code == 0; i++) {
        name_text series;
        build_statement_series(s->terms->name, want->format, s->terms->signers[i].public, series);
        const struct build_series where = {s->remote, s->node, series, &s->terms->signers[i]};
        s->err.code = build_nodes_each(&where, check_statement, s, &s->err);
    }
}

void survey_builds_find(struct survey *survey)
{
    struct search s = {.remote = survey->remote};
    for (const struct survey_node *n = survey->nodes; n < survey->nodes + survey->node_count; n++)
        if (s.node == NULL && n->state == SURVEY_SERVING)
            s.node = remote_find(s.remote, n->entry->name);
    if (s.node == NULL) /* other findings say why */
        return;

    collateral_builds_each(s.remote->shelf, check_factor, &s);
    if (s.err.code != 0)
        findings_add_with(survey, (struct finding){.name = FINDING_REPORT_INCOMPLETE, .state = SURVEY_WARNING},
                          "the signed builds could not be read: %s", s.err.text);
    if (s.found.count > 0)
        findings_add(survey, FINDING_BUILD_PHASES_UNMEASURED, NULL,
                     "with %s, the running system gets the initramfs's secrets if that measures no boot phases. Build "
                     "and sign a new image with the present enfilade-disks, and then revoke the old versions",
                     access_names_describe(&s.found).text);
}
