/* explanation: what a policy expects and what was found, in words for the operator. */
#ifndef ENFILADE_COMMON_EVIDENCE_EXPLANATION_H
#define ENFILADE_COMMON_EVIDENCE_EXPLANATION_H

#define EXPLANATION_TEXT_MAX 256

struct explanation {
    char expected[EXPLANATION_TEXT_MAX], actual[EXPLANATION_TEXT_MAX];
};

/* Both append; what does not fit is cut. */
__attribute__((format(printf, 2, 3))) void explanation_expected(struct explanation *f, const char *s, ...);
__attribute__((format(printf, 2, 3))) void explanation_actual(struct explanation *f, const char *s, ...);

#endif
