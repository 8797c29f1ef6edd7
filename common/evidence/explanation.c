/* explanation: appends formatted text. */
#include "common/evidence/explanation.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void explanation_expected(struct explanation *f, const char *s, ...)
{
    size_t used = strlen(f->expected);
    va_list ap;
    va_start(ap, s);
    (void)vsnprintf(f->expected + used, EXPLANATION_TEXT_MAX - used, s, ap);
    va_end(ap);
}

void explanation_actual(struct explanation *f, const char *s, ...)
{
    size_t used = strlen(f->actual);
    va_list ap;
    va_start(ap, s);
    (void)vsnprintf(f->actual + used, EXPLANATION_TEXT_MAX - used, s, ap);
    va_end(ap);

    for (char *c = f->actual + used; *c != '\0'; c++)
        if (*c < ' ' || *c > '~')
            *c = '?';
}
