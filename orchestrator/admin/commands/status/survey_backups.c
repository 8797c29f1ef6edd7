/* survey_backups: relies on what each node reports about the backups of its own host. */
#include "orchestrator/admin/commands/status/survey_backups.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/commands/status/health_report.h"
#include "orchestrator/admin/commands/status/survey_keys.h"

#define NAMES_SHOWN 12u
#define LINE_MAX_LEN 2048u
#define START_TIMER                                                                                                    \
    "mount other storage than the host's disk at /mnt/enfilade and run `systemctl enable --now enfilade-backup.timer`"
#define UNLESS_COPIED                                                                                                  \
    ". If another tool copies that directory off the host, list it in /etc/enfilade/copied-directories instead of "    \
    "mounting"
#define SAVE_KEYS                                                                                                      \
    " have no recorded backup off the host; run `enfilade node backup FILE --recipient RECIPIENT` there, with a new "  \
    "FILE on other storage than the host's disk and the operator's public key of age. Without such storage, carry "    \
    "the "                                                                                                             \
    "backup away with ssh, and check it there (manual: Back up)"

uint64_t survey_backups_newest(const struct survey *s, const char **ret_node)
{
    uint64_t newest_ms = 0;
    *ret_node = "";
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
        const uint64_t time_ms = n->status != NULL ? health_report_backup_ms(&n->status->status) : 0;
        if (time_ms > newest_ms && time_ms <= s->now_ms + CLOCK_SKEW_MS) {
            newest_ms = time_ms;
            *ret_node = n->entry->name;
        }
    }
    return newest_ms;
}

/* After a day without a run, the backup counts as old instead. */
static bool has_recent_fault(const struct survey *s, const struct survey_node *n)
{
    const uint64_t fault_ms = health_report_counter(&n->status->status, "backup_fault_ms");
    return fault_ms > 0 && fault_ms + DAY_MS > s->now_ms;
}

static bool has_unsaved_keys(const struct survey_node *n)
{
    return health_report_counter(&n->status->status, "keys_unsaved") != 0;
}

static bool needs_new_backup(const struct survey *s, const struct survey_node *n)
{
    return has_unsaved_keys(n) && !survey_keys_are_missing(s, n);
}

/* An earlier backup may have the only copy of the missing key. */
static bool needs_further_backup(const struct survey *s, const struct survey_node *n)
{
    return has_unsaved_keys(n) && survey_keys_are_missing(s, n);
}

static bool is_dated_ahead(const struct survey *s, const struct survey_node *n)
{
    return health_report_backup_ms(&n->status->status) > s->now_ms + CLOCK_SKEW_MS;
}

static bool lacks_token(const struct survey *, const struct survey_node *n)
{
    return health_report_counter(&n->status->status, "keys_left_to_vendor") != 0 && !has_unsaved_keys(n);
}

static const struct {
    enum finding_name name;
    bool (*applies)(const struct survey *s, const struct survey_node *n);
    const char *before, *after; /* the names of the nodes */
} node_warnings[] = {
    {FINDING_DATA_BACKUP_DAMAGED, has_recent_fault, "the data backup of ",
     " is damaged or incomplete, and the last run could not repair it; read `journalctl -u enfilade-backup` there"},
    {FINDING_DATA_BACKUP_DATED_AHEAD, is_dated_ahead, "the data backup of ",
     " does not count, because it is dated in the future; once the clocks are right, run `systemctl start "
     "enfilade-backup` there"},
    {FINDING_KEY_BACKUP_MISSING, needs_new_backup, "the present keys of ", SAVE_KEYS},
    {FINDING_KEY_BACKUP_MISSING, needs_further_backup, "the present keys of ",
     SAVE_KEYS ". Keep all earlier backups, because one may have the missing key"},
    {FINDING_KEY_BACKUP_WITHOUT_HSM, lacks_token, "the key backup of ",
     " holds none of the HSM's keys, which only the vendor's tool can save"},
};

static size_t write_names(const struct survey *s, size_t warning, struct buf *out)
{
    size_t count = 0;
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
        if (n->status == NULL || n->state == SURVEY_REVOKED || !node_warnings[warning].applies(s, n))
            continue;
        if (count < NAMES_SHOWN)
            buf_printf(out, "%s%s", count > 0 ? ", " : "", n->entry->name);
        count++;
    }

    if (count > NAMES_SHOWN)
        buf_printf(out, " and %zu more", count - NAMES_SHOWN);
    return count;
}

static bool has_any_report(const struct survey *s)
{
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        if (n->status != NULL)
            return true;
    return false;
}

/* The second timer is easily forgotten when its host is replaced. A node that does not answer may have one. */
static bool has_single_data_backup(const struct survey *s)
{
    size_t count = 0;
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        count += n->status == NULL || health_report_backup_ms(&n->status->status) + DAY_MS > s->now_ms;
    return count == 1;
}

static void find_data_backups(struct survey *s)
{
    const char *node = NULL;
    const uint64_t time_ms = survey_backups_newest(s, &node);
    if (time_ms == 0)
        findings_add(s, FINDING_DATA_BACKUP_MISSING, NULL,
                     "no node that answers has backed up the data; " START_TIMER " on two hosts" UNLESS_COPIED);
    else if (time_ms > 0 && time_ms + DAY_MS < s->now_ms)
        findings_add(s, FINDING_DATA_BACKUP_OLD, NULL,
                     "the newest data backup is older than a day; check enfilade-backup.timer and its journal");
    else if (has_single_data_backup(s))
        findings_add(s, FINDING_DATA_BACKUP_SINGLE_HOST, NULL,
                     "only one host saves the data; " START_TIMER " on a second host" UNLESS_COPIED);
}

void survey_backups_find(struct survey *s)
{
    if (s->is_development || !has_any_report(s))
        return;
    find_data_backups(s);

    for (size_t i = 0; i < COUNT_OF(node_warnings); i++) {
        CLEANUP(buf_done) struct buf line = {.max = LINE_MAX_LEN};
        buf_str(&line, node_warnings[i].before);
        const size_t count = write_names(s, i, &line);
        buf_str(&line, node_warnings[i].after);

        const char *text = buf_cstr(&line);
        if (count > 0 && text != NULL)
            findings_add(s, node_warnings[i].name, NULL, "%s", text);
    }
}
