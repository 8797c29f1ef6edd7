/* diff: prepares two versions of a policy for diff_rules and diff_envelopes. */
#include "orchestrator/admin/analysis/diff.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/analysis/diff_inside.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/base/time_zones.h"

/* Parses the old policy as if it had been renewed, with time zone tables for the new policy's lifetime. */
static int as_renewed(const struct document *was, const char *path, const struct document *now, struct document **ret,
                      struct err *err)
{
    struct span when = time_zones_span(now);
    CLEANUP(buf_done) struct buf text = {.max = DOCUMENT_MAX};
    buf_put(&text, was->text);
    if (!buf_ok(&text))
        return err_nomem(err);

    TRY(time_zones_write(&text, path, &when, err));
    return document_parse(buf_view(&text), path, ret, err);
}

int diff_each(const struct document *was, const struct document *now, bool is_brief, diff_visit visit, void *arg,
              bool *ret_is_weaker, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *renewed = NULL;
    CLEANUP(diagnostics_done) struct diagnostics r = {.first = NULL}, skipped = {.first = NULL};
    struct bytes line;
    TRY(as_renewed(was, was->name, now, &renewed, err));
    diff_rules(renewed, now, &r, is_brief ? &skipped : &r);
    *ret_is_weaker = r.warning_count + skipped.warning_count > 0;

    CLEANUP(buf_done) struct buf text = {.max = DIAGNOSTICS_OUTPUT_MAX};
    diagnostics_write(&r, &text);
    if (!buf_ok(&text))
        return err_nomem(err);

    /* Headings are not indented. diff_rules warns only of what is weaker or may be, and a warning starts with "  ! ".
     */
    for (struct cursor c = {buf_view(&text)}; cursor_line(&c, &line) == 0;)
        if (line.len > 4 && line.p[0] == ' ')
            visit(arg, line.p[2] == '!', BYTES(line.p + 4, line.len - 4));

    return 0;
}

static int compare(struct diff *d, struct policy_context *s, const char *old_path, const char *new_path,
                   struct bytes new_file, struct err *err)
{
    struct err why = {.code = 0};
    TRY(policy_context_load(s, d->now, err));
    TRY(as_renewed(d->was, old_path, d->now, &d->renewed, err));

    if (time_zones_check(d->was, old_path, &why) != 0)
        diagnostics_warn(&d->findings, TOPIC_UNKNOWN, "zones", "", "%s", why.text);
    if (precheck_document(d->now, new_path, &why) != 0)
        diagnostics_warn(&d->findings, TOPIC_SIGNING, "unsound", "", "%s", why.text);

    diff_rules(d->renewed, d->now, &d->findings, &d->findings);
    diff_envelopes(s, d->was, new_file, &d->findings);
    return 0;
}

int diff_files(struct diff *d, struct policy_context *s, const char *old_path, const char *new_path, struct err *err)
{
    TRY(policy_context_read_policy(s, old_path, NULL, &d->was, err));

    CLEANUP(buf_done) struct buf file = {0};
    TRY(policy_context_read_policy(s, new_path, &file, &d->now, err));
    return compare(d, s, old_path, new_path, buf_view(&file), err);
}

void diff_done(struct diff *d)
{
    diagnostics_done(&d->findings);
    document_unref(d->renewed);
    document_unref(d->now);
    document_unref(d->was);
}
