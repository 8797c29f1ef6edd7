/* papers_case: the fixture of the unit tests of a node's documents: a node that knows its first root, and a folder.
 * After cmocka.h. */
#ifndef ENFILADE_TESTS_PAPERS_CASE_H
#define ENFILADE_TESTS_PAPERS_CASE_H

#include "node/documents/intake.h"
#include "tests/lib/visit_world.h"

#define STORY(f) cmocka_unit_test_setup_teardown(f, case_open, case_close)

struct told { /* of intakes: how many have ended, and how the last did */
    size_t count;
    unsigned accepted;
    int code;
    char text[ERR_TEXT_MAX];
};

extern struct visit_world world; /* each story starts it */
extern struct network *net;
extern struct told told;
extern char folder[64];

int case_open(void **state);
int case_close(void **state);

void case_write_file(const char *name, const char *text); /* into the folder */
void case_write_signed(const char *name, const char *text, unsigned keys);
void case_store_many(const char *type, const char *text); /* as many as a long life may leave behind */
int case_load(struct err *err);                           /* a new shelf, filled as at a start */
int case_load_mistake(struct err *err);                   /* the same; -> the folder's mistake, which stops no start */

void case_on_told(void *arg, unsigned accepted, const struct err *err); /* arg: a struct told */
void case_offer_note(const char *note, struct told *to, struct intake **ret);
void case_offer(const char *text, unsigned keys); /* signs it, and waits until `told` knows */
void case_flush(void);                            /* writes what was accepted */

size_t case_find(const char *type, const char *name,
                 struct msg_note ret[PAPERS_REPLY_MAX]); /* as another would get it */
void case_key_text(enum network_key key, char ret[256]);

#endif
