/* secret_template: parses references to secrets, and text that contains them.
 *
 *     reference   NAME [ "#" FIELD ] [ "|" ( "json" | "url" ) ]
 *     template    any text, with "{{ reference }}" in it; "{{{{" stands for "{{" */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_SECRET_TEMPLATE_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_SECRET_TEMPLATE_H

#include "common/documents/secret_name.h"
#include "orchestrator/fields/fields.h"

enum secret_template_filter { SECRET_TEMPLATE_PLAIN, SECRET_TEMPLATE_JSON, SECRET_TEMPLATE_URL };

struct secret_template_piece {
    struct bytes text;              /* borrowed; it is output as it is */
    char name[SECRET_NAME_MAX + 1]; /* of the secret that follows the text; "": none */
    char field[FIELD_KEY_MAX + 1];
    enum secret_template_filter filter;
    size_t line; /* of the file in which the reference begins, from 1; 0 on the command line */
};

/* Errors: ERR_USAGE. */
MUST_CHECK int secret_template_reference(struct bytes text, struct secret_template_piece *ret, struct err *err);
struct secret_template_position { /* zeroed, it is the start */
    size_t offset, line_ends;
};
/* Parses the piece at the position, whose offset is less than text.len, and advances the position. Errors: ERR_USAGE,
 * with the line's number. */
MUST_CHECK int secret_template_next(struct bytes text, struct secret_template_position *at,
                                    struct secret_template_piece *ret, struct err *err);
/* Passes a part of a value to the sink, escaped for the inside of a JSON string or for a component of a URL. */
void secret_template_escape(enum secret_template_filter filter, struct bytes value, field_sink sink, void *arg);

#endif
