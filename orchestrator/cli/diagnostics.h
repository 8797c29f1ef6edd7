/* diagnostics: collects the notes and warnings of a command, and prints them under headings or as JSON. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_DIAGNOSTICS_H
#define ENFILADE_ORCHESTRATOR_CLI_DIAGNOSTICS_H

#include "common/documents/document.h"
#include "orchestrator/cli/json.h"

#define DIAGNOSTICS_OUTPUT_MAX ((size_t)1 << 30)

/* X(NAME, its word in JSON, its heading or NULL), in the order of the output. */
#define TOPIC_TABLE(X)                                                                                                 \
    X(SIGNING, "signing", "Refused at signing")                                                                        \
    X(WEAKEST, "weakest", "The easiest way to pass")                                                                   \
    X(ALONE, "alone", "Who could open alone")                                                                          \
    X(FAILURE, "failure", "Single points of failure")                                                                  \
    X(LOST, "lost", "The effect of losing one node")                                                                   \
    X(FACTORS, "factors", "Factors")                                                                                   \
    X(PROMISES, "promises", "Limits of the promises")                                                                  \
    X(UNTESTED, "untested", "No case fails these factors")                                                             \
    X(DRY_RUN, "outlook", NULL)                                                                                        \
    X(WEAKER, "weaker", "Weaker")                                                                                      \
    X(UNKNOWN, "unknown", "Cannot tell")                                                                               \
    X(STRICTER, "stricter", "Stricter")                                                                                \
    X(CHANGED, "changed", "Also changed")                                                                              \
    X(ENVELOPES, "envelopes", "Envelopes")                                                                             \
    X(QUANTUM, "quantum", "Quantum computers")
#define TOPIC_ENUM(name, word, heading) TOPIC_##name,
enum topic { TOPIC_TABLE(TOPIC_ENUM) TOPIC_COUNT };
#undef TOPIC_ENUM

struct diagnostic {
    struct diagnostic *next;
    enum topic topic;
    bool is_warning;
    const char *code;
    unsigned cause;
    name_text template, stage;
    char subject[NOTE_NAME_MAX + 1], *text;
};

struct diagnostics { /* zeroed: none */
    /* The template and stage that the next diagnostics refer to, or NULL. */
    const struct policy_template *template;
    const struct policy_stage *stage;
    unsigned cause; /* of the next ones, for a caller that groups them. It is never printed */

    size_t count[TOPIC_COUNT], warning_count;
    struct diagnostic *first, *last;
    struct arena memory;
    bool is_out_of_memory;
};

/* `code` is an identifier for programs and never changes. `subject` is the node, operator or person concerned, or
 * "". */
void diagnostics_note(struct diagnostics *r, enum topic topic, const char *code, const char *subject,
                      const char *format, ...) __attribute__((format(printf, 5, 6)));
void diagnostics_warn(struct diagnostics *r, enum topic topic, const char *code, const char *subject,
                      const char *format, ...) __attribute__((format(printf, 5, 6)));
void diagnostics_write(const struct diagnostics *r, struct buf *out);
void diagnostics_write_json(const struct diagnostics *r, struct json *j); /* the key "remarks" */
const char *diagnostics_heading(enum topic topic);                        /* "" if it has none */
/* Writes the text after its template and after `stage`, which is usually its own. */
void diagnostics_write_one(const struct diagnostic *m, const char *stage, struct buf *out);
void diagnostics_done(struct diagnostics *r);

/* ---- a command's whole output: text in `out`, or one object through `json` */

struct diagnostics_output {
    struct buf out;
    struct json *json; /* NULL: text */
    struct json json_storage;
};
void diagnostics_output_begin(struct diagnostics_output *o, bool json);
int diagnostics_output_print(struct diagnostics_output *o); /* ends the object; returns the exit code */

#endif
