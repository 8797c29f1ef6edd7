/* diagnostics: a list of messages that is grouped by topic when it is printed as text. */
#include "orchestrator/cli/diagnostics.h"
#include "orchestrator/cli/cli.h"
#include <stdarg.h>
#include <stdio.h>

#define TEXT_MAX 2048

#define TOPIC_ROW(name, word, heading) {word, heading},
static const struct {
    const char *word, *heading;
} topics[] = {TOPIC_TABLE(TOPIC_ROW)};

__attribute__((format(printf, 4, 0))) static void add(struct diagnostics *r, struct diagnostic head,
                                                      const char *subject, const char *format, va_list ap)
{
    char text[TEXT_MAX];
    int len = vsnprintf(text, sizeof(text), format, ap);
    size_t size = len >= 0 && len < TEXT_MAX ? (size_t)len + 1 : TEXT_MAX;
    struct diagnostic *m = arena_alloc(&r->memory, 1, sizeof(*m) + size);

    r->count[head.topic]++;
    r->warning_count += head.is_warning;
    r->is_out_of_memory |= m == NULL;
    if (m == NULL)
        return;

    *m = head;
    m->cause = r->cause;
    m->text = (char *)(m + 1);
    WORDS_COPY(m->template, r->template != NULL ? r->template->name : "");
    WORDS_COPY(m->stage, r->stage != NULL ? r->stage->name : "");
    WORDS_COPY(m->subject, subject);
    words_copy(m->text, size, text);

    *(r->last != NULL ? &r->last->next : &r->first) = m;
    r->last = m;
}

void diagnostics_note(struct diagnostics *r, enum topic topic, const char *code, const char *subject,
                      const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    add(r, (struct diagnostic){.topic = topic, .code = code}, subject, format, ap);
    va_end(ap);
}

void diagnostics_warn(struct diagnostics *r, enum topic topic, const char *code, const char *subject,
                      const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    add(r, (struct diagnostic){.topic = topic, .is_warning = true, .code = code}, subject, format, ap);
    va_end(ap);
}

const char *diagnostics_heading(enum topic topic)
{
    return topics[topic].heading != NULL ? topics[topic].heading : "";
}

void diagnostics_write_one(const struct diagnostic *m, const char *stage, struct buf *out)
{
    if (m->template[0] != '\0')
        buf_printf(out, "template %s%s", m->template, stage[0] != '\0' ? ", " : ": ");
    if (stage[0] != '\0')
        buf_printf(out, "stage %s: ", stage);
    buf_str(out, m->text);
}

void diagnostics_write(const struct diagnostics *r, struct buf *out)
{
    out->failed |= r->is_out_of_memory;
    for (enum topic t = 0; t < TOPIC_COUNT; t++) {
        if (r->count[t] > 0 && topics[t].heading != NULL)
            buf_printf(out, "\n%s\n", topics[t].heading);
        for (const struct diagnostic *m = r->first; m != NULL; m = m->next) {
            if (m->topic != t)
                continue;
            buf_str(out, m->is_warning ? "  ! " : "    ");
            diagnostics_write_one(m, m->stage, out);
            buf_str(out, "\n");
        }
    }
}

void diagnostics_write_json(const struct diagnostics *r, struct json *j)
{
    j->out->failed |= r->is_out_of_memory;
    json_open(j, "remarks", '[');
    for (const struct diagnostic *m = r->first; m != NULL; m = m->next) {
        json_open(j, NULL, '{');
        json_text(j, "topic", topics[m->topic].word);
        json_text(j, "code", m->code);
        json_flag(j, "warning", m->is_warning);
        json_text(j, "template", m->template);
        json_text(j, "stage", m->stage);
        json_text(j, "subject", m->subject);
        json_text(j, "text", m->text);
        json_close(j, '}');
    }
    json_close(j, ']');
}

void diagnostics_done(struct diagnostics *r)
{
    arena_done(&r->memory);
}

void diagnostics_output_begin(struct diagnostics_output *o, bool json)
{
    buf_init(&o->out, DIAGNOSTICS_OUTPUT_MAX);
    o->json = json ? &o->json_storage : NULL;
    if (json)
        o->json_storage = json_begin(&o->out);
}

int diagnostics_output_print(struct diagnostics_output *o)
{
    if (o->json != NULL)
        json_end(o->json);
    return cli_print(&o->out);
}
