/* expiry_advice: says what to do about an expired document, for the end of an error message. */
#ifndef ENFILADE_COMMON_DOCUMENTS_EXPIRY_ADVICE_H
#define ENFILADE_COMMON_DOCUMENTS_EXPIRY_ADVICE_H

#include "common/documents/policy_end.h"
#include <stdio.h>

#define EXPIRY_PLAN_RENEW "enfilade plan --renew"
#define EXPIRY_PLAN_OR EXPIRY_PLAN_RENEW "`, or at an air-gapped site with `"
#define EXPIRY_STATUS_PLACE " on a host with a status key"

#define EXPIRY_RENEW_ENVELOPE "enfilade document renew envelope-%.64s" /* with its id */

struct expiry_advice {
    char text[200];
};

static inline struct expiry_advice expiry_advice(const struct document *d)
{
    if (d->type == DOCUMENT_STATUS)
        return (struct expiry_advice){"issue a new one with `enfilade document status`" EXPIRY_STATUS_PLACE};
    if (d->type != DOCUMENT_ENVELOPE && policy_end_ms(d) != 0)
        return (struct expiry_advice){
            "issue a new one with `enfilade plan`, after you have changed `expires` in its file"};
    if (d->type != DOCUMENT_ENVELOPE)
        return (struct expiry_advice){"issue a new one with `" EXPIRY_PLAN_OR "enfilade document renew`"};

    struct expiry_advice advice;
    (void)snprintf(advice.text, sizeof(advice.text),
                   "its owner can put a new value, or extend the current version with `" EXPIRY_RENEW_ENVELOPE "`",
                   d->name);
    return advice;
}

#endif
