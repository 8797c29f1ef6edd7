/* expiry_advice: says what to do about an expired document, for the end of an error message. */
#ifndef ENFILADE_COMMON_DOCUMENTS_EXPIRY_ADVICE_H
#define ENFILADE_COMMON_DOCUMENTS_EXPIRY_ADVICE_H

#include "common/documents/policy_end.h"

#define EXPIRY_PLAN_RENEW "enfilade plan --renew"
#define EXPIRY_PLAN_OR EXPIRY_PLAN_RENEW "`, or at an air-gapped site with `"
#define EXPIRY_STATUS_PLACE " on a host with a status key"

static inline const char *expiry_advice(const struct document *d)
{
    if (d->type == DOCUMENT_STATUS)
        return "issue a new one with `enfilade document status`" EXPIRY_STATUS_PLACE;
    if (d->type == DOCUMENT_ENVELOPE)
        return "issue a new one with `enfilade renew` or `enfilade secret put`, as its owner";
    if (policy_end_ms(d) != 0)
        return "issue a new one with `enfilade plan`, after you have changed `expires` in its file";
    return "issue a new one with `" EXPIRY_PLAN_OR "enfilade document renew`";
}

#endif
