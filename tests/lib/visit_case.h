/* visit_case: the fixture of the unit tests of visits: a fresh node and two workloads for each test. Include cmocka.h
 * first. */
#ifndef ENFILADE_TESTS_VISIT_CASE_H
#define ENFILADE_TESTS_VISIT_CASE_H

#include "tests/lib/visit_world.h"

#define STORY(f) cmocka_unit_test_setup_teardown(f, case_open, case_close)

extern struct visit_world world;
extern struct guest w1, w2;

int case_open(void **state);
int case_close(void **state);
bool case_is_same(const struct buf *a, const struct buf *b);
bool case_last_entry(struct message **ret);
struct message *case_explanation(const struct guest *g); /* what the operator is told of its last denial */
void case_hold_at_token(void);                           /* w1 comes as far as the token, which holds its answer back */
void case_refused_at_hand_over(int code);                /* the token answers, and w1 must be denied so */

#endif
