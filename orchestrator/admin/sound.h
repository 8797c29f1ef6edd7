/* sound: what is asked of a policy before it is signed, beyond its form.
 *
 * Nodes ask none of it: what was signed once stays readable. Errors name line and column. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_SOUND_H
#define ENFILADE_ORCHESTRATOR_ADMIN_SOUND_H

#include "common/documents/typed.h"

/* typed_document; a policy that nobody has signed yet also gets its `zones`. */
MUST_CHECK int sound_read(struct bytes file, const char *source, struct buf *ret_file, char ret_said[TYPED_SAID_MAX],
                          struct document **ret, struct err *err);
/* Nodes can verify its evidence, its zones are tzdata's, and somebody can meet each stage. Other documents get
 * fit_check. ERR_CONFIG. */
MUST_CHECK int sound_check(const struct document *d, const char *source, struct err *err);
/* The regions, operators, vendors and CAs that it names exist. Roster and root may be NULL. ERR_CONFIG. */
MUST_CHECK int sound_check_names(const struct document *policy, const char *source, const struct roster *roster,
                                 const struct root *root, struct err *err);

struct filter { /* what a stage allows of one trait; no names: anything */
    name_text *names;
    size_t count;
};
struct filter sound_filter(const struct policy_stage *s, enum trait trait);
bool sound_filter_allows(struct filter f, const char *name);
/* May the members of these two stages share no value of the trait? */
bool sound_keeps_apart(const struct policy_template *t, size_t a, size_t b, enum trait trait);

#endif
