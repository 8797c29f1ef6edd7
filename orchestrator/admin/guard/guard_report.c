/* guard_report: keeps the first findings of each kind as lines of text. */
#include "orchestrator/admin/guard/guard_report.h"
#include "common/base/macros.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define FINDING_MAX ((size_t)2 * ERR_TEXT_MAX)

void guard_report_init(struct guard_report *r)
{
    *r = (struct guard_report){.count = 0};
    for (size_t i = 0; i < GUARD_FINDINGS; i++)
        buf_init(&r->lines[i].text, GUARD_NAMED_MAX * (FINDING_MAX + 1));
}

void guard_report_done(struct guard_report *r)
{
    for (size_t i = 0; i < GUARD_FINDINGS; i++)
        buf_done(&r->lines[i].text);
}

void guard_report_add(struct guard_report *r, enum guard_finding kind, const char *format, ...)
{
    char line[FINDING_MAX];
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(line, sizeof(line), format, ap);
    va_end(ap);

    if (kind != GUARD_REMOVED && kind != GUARD_UNREAD) {
        if (r->count == 0)
            WORDS_COPY(r->first, line);
        r->count++;
    }

    if (r->lines[kind].count < GUARD_NAMED_MAX)
        buf_printf(&r->lines[kind].text, "%s\n", line);
    r->lines[kind].count++;
}

void guard_report_set_unknown(struct guard_report *r, const struct err *why)
{
    r->unknown = *why;
    memset(r->blames, true, sizeof(r->blames));
    guard_report_add(r, GUARD_NETWORK, "the secrets could not be checked: %s", why->text);
}

static void print_lines(const struct guard_lines *lines)
{
    struct bytes line;
    for (struct cursor c = {buf_view(&lines->text)}; cursor_line(&c, &line) == 0;)
        (void)fprintf(stderr, "enfilade:   %.*s\n", PRINTF_BYTES(line));
    if (lines->count > GUARD_NAMED_MAX)
        (void)fprintf(stderr, "enfilade:   and %zu more\n", lines->count - GUARD_NAMED_MAX);
}

void guard_report_print(const struct guard_report *r)
{
    print_lines(&r->lines[GUARD_VERSION]);
    print_lines(&r->lines[GUARD_NETWORK]);
}

void guard_report_warn(const struct guard_report *r)
{
    if (r->is_offline)
        (void)fputs("enfilade: warning: without a connection, only the secrets on this machine were checked, and every "
                    "HSM was assumed to work\n",
                    stderr);
    if (r->lines[GUARD_REMOVED].count > 0)
        (void)fputs("enfilade: warning: these removed versions could no longer be restored:\n", stderr);
    print_lines(&r->lines[GUARD_REMOVED]);

    if (r->lines[GUARD_UNREAD].count > 0)
        (void)fputs("enfilade: warning: these versions lose their last reader:\n", stderr);
    print_lines(&r->lines[GUARD_UNREAD]);
    if (r->unlisted.code != 0)
        (void)fprintf(stderr, "enfilade: warning: the secrets that lose their last reader could not be listed: %s\n",
                      r->unlisted.text);
}

static const char *remedy(const struct guard_report *r)
{
    if (r->unknown.code != 0)
        return "Correct that and try again";
    if (r->locked_count > 0)
        return "Sign a version that " GUARD_KEEP_READERS;
    if (r->closed_count > 0)
        return "First have the owners sign, or run `enfilade reseal` and withdraw the older versions";
    return "First start or remove (`enfilade remove`) the nodes that are down; only adding a third HSM node "
           "always causes a short outage";
}

int guard_report_refuse(const struct guard_report *r, bool is_allowed, bool is_quiet, struct err *err)
{
    if (!is_quiet)
        guard_report_warn(r);
    if (r->count == 0)
        return 0;

    if (!is_quiet && (is_allowed || r->count > 1)) {
        (void)fprintf(stderr, "enfilade: %s:\n", is_allowed ? "warning: this outage was allowed" : "with this change");
        guard_report_print(r);
    }
    if (is_allowed)
        return 0;
    return err_set(err, ERR_USAGE, "nothing was published, because %s. %s; --" GUARD_OPTION " publishes it anyway",
                   r->first, remedy(r));
}
