/* explanation: describes to the operator what a policy expected and what was found. */
#ifndef ENFILADE_COMMON_EVIDENCE_EXPLANATION_H
#define ENFILADE_COMMON_EVIDENCE_EXPLANATION_H

#define EXPLANATION_TEXT_MAX 256

struct explanation {
    char expected[EXPLANATION_TEXT_MAX], actual[EXPLANATION_TEXT_MAX];
};

/* Both functions append, and truncate text that does not fit. The actual value may be a workload's or an issuer's
 * text, so each of its bytes that is not printable ASCII becomes '?'. */
__attribute__((format(printf, 2, 3))) void explanation_expected(struct explanation *f, const char *s, ...);
__attribute__((format(printf, 2, 3))) void explanation_actual(struct explanation *f, const char *s, ...);

#endif
