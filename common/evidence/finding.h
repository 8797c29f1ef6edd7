/* finding: what a policy expects and what was found, in words for the operator. */
#ifndef ENFILADE_EVIDENCE_FINDING_H
#define ENFILADE_EVIDENCE_FINDING_H

#define FINDING_MAX 256

struct finding {
    char expected[FINDING_MAX], actual[FINDING_MAX];
};

/* Both append; what does not fit is cut. */
__attribute__((format(printf, 2, 3))) void finding_expected(struct finding *f, const char *s, ...);
__attribute__((format(printf, 2, 3))) void finding_actual(struct finding *f, const char *s, ...);

#endif
