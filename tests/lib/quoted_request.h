/* quoted_request: makes a request to tokend with a quote of a made-up TPM, and the file of a list that admits it. */
#ifndef ENFILADE_TESTS_QUOTED_REQUEST_H
#define ENFILADE_TESTS_QUOTED_REQUEST_H

#include "common/walk/tpm_list.h"
#include "node/tokend/request.h"

enum quoted_form {
    QUOTED_ALONE,  /* The quote covers only this visit's binding. */
    QUOTED_SHARED, /* It covers a list with that binding. */
    QUOTED_WALK,   /* It covers a list with the binding for the whole walk. */
};

struct quoted_request {
    struct message message; /* a TokenRelease for the policy "checked", which points into the other members */
    struct buf evidence;
    uint8_t bindings[2 * BIND_LEN];
};

struct quoted_how {
    enum quoted_form form;
    uint8_t tpm;    /* The list admits the TPM 0 to the policy "checked", and has the TPM 1 for no policy. */
    bool is_forged; /* another key signs */
    bool is_time;   /* the TPM signs its time instead of a quote */
};

extern const struct request_self quoted_self;

void quoted_request_init(struct quoted_request *r, struct quoted_how how);
void quoted_request_done(struct quoted_request *r);

/* The list also has the policies "unchecked" and "missing", of those kinds. Its workloads are web-0 and web-1. */
void quoted_list_write(struct buf *out);
/* Appends a list's file with these two sections and their right hashes. */
void quoted_list_wrap(struct bytes list, struct bytes documents, struct buf *out);

#endif
