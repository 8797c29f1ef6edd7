/* finding: appends words to a finding. */
#include "common/evidence/finding.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void finding_expected(struct finding *f, const char *s, ...)
{
    size_t used = strlen(f->expected);
    va_list ap;
    va_start(ap, s);
    (void)vsnprintf(f->expected + used, FINDING_MAX - used, s, ap);
    va_end(ap);
}

void finding_actual(struct finding *f, const char *s, ...)
{
    size_t used = strlen(f->actual);
    va_list ap;
    va_start(ap, s);
    (void)vsnprintf(f->actual + used, FINDING_MAX - used, s, ap);
    va_end(ap);
}
