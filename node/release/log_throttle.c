/* log_throttle: remembers the reasons that were logged in this minute. */
#include "node/release/log_throttle.h"
#include <string.h>

bool log_throttle_allows(struct log_throttle *s, const char *reason)
{
    char key[LOG_THROTTLE_REASON_LEN + 1] = "";
    for (size_t len = 0; *reason != '\0' && len < LOG_THROTTLE_REASON_LEN; reason++)
        if (*reason < '0' || *reason > '9')
            key[len++] = *reason;

    bool gets_line = s->reason_count < LOG_THROTTLE_REASONS_MAX;
    for (size_t i = 0; gets_line && i < s->reason_count; i++)
        gets_line = strcmp(s->reason[i], key) != 0;

    if (gets_line)
        memcpy(s->reason[s->reason_count++], key, sizeof(key));
    else
        s->suppressed++;
    return gets_line;
}
