/* findings: sorts by insertion, so that findings of one state keep the order in which they were found. */
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include <ctype.h>
#include <stdarg.h>
#include <string.h>

static const struct {
    const char *identifier;
    enum survey_state mildest;
} rows[] = {
#define X(name, mildest, worst, meaning) {#name, SURVEY_##mildest},
    FINDING_TABLE(X)
#undef X
};

const char *findings_state_name(enum survey_state state)
{
    static const char *const names[] = {"ok", "warning", "degraded", "outage"};
    return names[state];
}

const char *findings_label(const struct survey_finding *f)
{
    return f->state == SURVEY_OK ? "note" : findings_state_name(f->state);
}

/* ---- adding */

static char *copy_printable(struct survey *s, const char *text)
{
    char *copy = alloc_in(&s->memory, strlen(text) + 1, 1);
    for (size_t i = 0; text[i] != '\0'; i++)
        copy[i] = (char)(text[i] >= ' ' && text[i] <= '~' ? text[i] : '?');
    return copy;
}

static const char *spell(struct survey *s, enum finding_name name)
{
    char *text = copy_printable(s, rows[name].identifier);
    for (char *c = text; *c != '\0'; c++)
        *c = (char)(*c == '_' ? '-' : tolower((unsigned char)*c));
    return text;
}

static const char *subject_of(struct survey *s, const struct finding *f)
{
    if (f->policy == NULL)
        return f->subject != NULL ? copy_printable(s, f->subject) : NULL;

    const struct description policy = printed_text("policy %s", f->policy);
    return copy_printable(s, policy.text);
}

__attribute__((format(printf, 3, 0))) static void add(struct survey *s, struct finding f, const char *format,
                                                      va_list arguments)
{
    const enum survey_state state = f.state > rows[f.name].mildest ? f.state : rows[f.name].mildest;
    if (state > s->state)
        s->state = state;
    if (s->finding_count >= SURVEY_FINDINGS_MAX)
        return;

    char line[FINDING_MAX];
    (void)vsnprintf(line, sizeof(line), format, arguments);
    const char *text = copy_printable(s, line);

    size_t place = s->finding_count++;
    for (; place > 0 && s->findings[place - 1].state < state; place--)
        s->findings[place] = s->findings[place - 1];
    s->findings[place] = (struct survey_finding){
        .name = spell(s, f.name),
        .state = state,
        .node = f.node != NULL ? f.node->entry->name : NULL,
        .text = text,
        .line = text,
        .subject = subject_of(s, &f),
        .cause = f.cause != NULL ? copy_printable(s, f.cause) : "",
    };
}

void findings_add(struct survey *s, enum finding_name name, const struct survey_node *n, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    add(s, (struct finding){.name = name, .node = n}, format, arguments);
    va_end(arguments);
}

void findings_add_with(struct survey *s, struct finding f, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    add(s, f, format, arguments);
    va_end(arguments);
}

/* ---- one line for several nodes */

/* Returns the text after the node's name, or NULL if it does not begin with that. */
static const char *predicate_of(const struct survey_finding *f)
{
    const size_t len = f->node != NULL ? strlen(f->node) : 0;
    return len > 0 && strncmp(f->text, f->node, len) == 0 && f->text[len] == ' ' ? f->text + len : NULL;
}

static void share_line(struct survey *s, struct survey_finding *first)
{
    const char *predicate = predicate_of(first);
    if (first->line == NULL || predicate == NULL)
        return;

    struct access_names names = {.count = 0};
    access_names_add(&names, first->node);
    for (struct survey_finding *f = first + 1; f < s->findings + s->finding_count; f++) {
        if (f->state != first->state || predicate_of(f) == NULL || !str_equal(predicate_of(f), predicate))
            continue;
        if (f->node != first->node)
            access_names_add(&names, f->node);
        f->line = NULL;
    }

    if (names.count <= 1)
        return;

    const size_t size = sizeof(struct description) + FINDING_MAX;
    char *line = alloc_in(&s->memory, size, 1);
    (void)snprintf(line, size, "each of %s%s", access_names_describe(&names).text, predicate);
    first->line = line;
}

void findings_share_lines(struct survey *s)
{
    for (size_t i = 0; i < s->finding_count; i++)
        share_line(s, &s->findings[i]);
}

/* ---- one line for several secrets or policies */

static bool have_one_cause(const struct survey_finding *a, const struct survey_finding *b)
{
    if (a->subject == NULL || b->subject == NULL || a->line == NULL || b->line == NULL)
        return false;
    return a->state == b->state && str_equal(a->name, b->name) && str_equal(a->cause, b->cause);
}

static bool is_first_of_cause(const struct survey *s, const struct survey_finding *f)
{
    for (const struct survey_finding *earlier = s->findings; earlier < f; earlier++)
        if (have_one_cause(earlier, f))
            return false;
    return true;
}

static void write_other_subjects(const struct survey *s, const struct survey_finding *first, struct buf *out)
{
    size_t count = 0;
    for (const struct survey_finding *f = first + 1; f < s->findings + s->finding_count; f++)
        if (have_one_cause(first, f) && count++ < ACCESS_NAMES_SHOWN)
            buf_printf(out, "%s%s", count == 1 ? ". --full shows the same kind of finding for " : ", ", f->subject);

    if (count > ACCESS_NAMES_SHOWN)
        buf_printf(out, " and %zu more", count - ACCESS_NAMES_SHOWN);
}

void findings_write(const struct survey *s, bool is_full, struct buf *out)
{
    buf_str(out, s->finding_count > 0 ? "\nFindings:\n" : "");
    for (const struct survey_finding *f = s->findings; f < s->findings + s->finding_count; f++) {
        if (f->line == NULL || (!is_full && !is_first_of_cause(s, f)))
            continue;

        buf_printf(out, "  %-8s  %s", findings_label(f), f->line);
        if (!is_full)
            write_other_subjects(s, f, out);
        buf_str(out, "\n");
    }
}
