/* shell_word: uses single quotes, inside which a POSIX shell gives no character a meaning except the closing quote. */
#include "orchestrator/cli/shell_word.h"
#include <string.h>

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789%+,-./:=@_"
#define INNER_QUOTE "'\\''"

struct shell_word shell_word(const char *text)
{
    struct shell_word word;
    const bool needs_quotes = text[0] == '\0' || text[strspn(text, PLAIN)] != '\0';
    const char *last = word.text + sizeof(word.text) - sizeof(INNER_QUOTE "'");

    char *end = stpcpy(word.text, needs_quotes ? "'" : "");
    for (; *text != '\0' && end <= last; text++)
        end = stpcpy(end, *text == '\'' ? INNER_QUOTE : (const char[]){*text, '\0'});
    (void)stpcpy(end, needs_quotes ? "'" : "");
    return word;
}
