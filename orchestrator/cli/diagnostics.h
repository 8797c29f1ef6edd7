/* diagnostics: what a command has found, printed as sentences under headings or as JSON. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_DIAGNOSTICS_H
#define ENFILADE_ORCHESTRATOR_CLI_DIAGNOSTICS_H

#include "common/documents/document.h"
#include "orchestrator/cli/json.h"

#define DIAGNOSTICS_OUTPUT_MAX ((size_t)64 << 20)

/* X(NAME, its word in JSON, its heading or NULL), in the order of the output. */
#define TOPIC_TABLE(X)                                                                                                 \
    X(SIGNING, "signing", "Refused at signing")                                                                        \
    X(WEAKEST, "weakest", "The weakest way through")                                                                   \
    X(ALONE, "alone", "Who could open alone")                                                                          \
    X(FAILURE, "failure", "Single points of failure")                                                                  \
    X(LOST, "lost", "What one lost node does")                                                                         \
    X(FACTORS, "factors", "Factors")                                                                                   \
    X(UNTESTED, "untested", "No case fails these factors")                                                             \
    X(DRY_RUN, "outlook", NULL)                                                                                        \
    X(WEAKER, "weaker", "Weaker")                                                                                      \
    X(UNKNOWN, "unknown", "Cannot tell")                                                                               \
    X(STRICTER, "stricter", "Stricter")                                                                                \
    X(CHANGED, "changed", "Also changed")                                                                              \
    X(ENVELOPES, "envelopes", "Envelopes")
#define TOPIC_ENUM(name, word, heading) TOPIC_##name,
enum topic { TOPIC_TABLE(TOPIC_ENUM) TOPIC_COUNT };
#undef TOPIC_ENUM

struct diagnostics { /* zeroed: none */
    /* What the next remarks are about; NULL: not about one. */
    const struct policy_template *template;
    const struct policy_stage *stage;

    size_t count[TOPIC_COUNT], warning_count;
    struct diagnostic *first, *last;
    struct arena memory;
    bool is_out_of_memory;
};

/* code: a word for programs that never changes. subject: the node, operator, person and so on; or "". */
void diagnostics_note(struct diagnostics *r, enum topic topic, const char *code, const char *subject,
                      const char *format, ...) __attribute__((format(printf, 5, 6)));
void diagnostics_warn(struct diagnostics *r, enum topic topic, const char *code, const char *subject,
                      const char *format, ...) __attribute__((format(printf, 5, 6)));
void diagnostics_write(const struct diagnostics *r, struct buf *out);
void diagnostics_write_json(const struct diagnostics *r, struct json *j); /* the key "remarks" */
void diagnostics_done(struct diagnostics *r);

/* ---- a command's whole output: text in `out`, or one object through `json` */

struct diagnostics_output {
    struct buf out;
    struct json *json; /* NULL: text */
    struct json room;
};
void diagnostics_output_begin(struct diagnostics_output *o, bool json);
int diagnostics_output_print(struct diagnostics_output *o); /* ends the object; returns the exit code */

#endif
