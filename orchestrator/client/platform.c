/* platform: writes and reads platform.txt. */
#include "orchestrator/client/platform.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "common/base/yaml.h"
#include "orchestrator/client/path.h"
#include <string.h>

#define FILE_NAME "platform.txt"

const char *const platform_names[PLATFORM_COUNT] = {"unknown", "aws", "azure", "google", "own"};

int platform_record(struct bytes vendor, const char *directory, struct err *err)
{
    bool is_google = bytes_is(vendor, "Google\n");
    if (!is_google && !bytes_is(vendor, "Amazon EC2\n"))
        return 0;

    const char *name = platform_names[is_google ? PLATFORM_GOOGLE : PLATFORM_AWS];
    return file_write(path_in(directory, FILE_NAME).text, bytes_str(name), 0644, err);
}

enum platform platform_recorded(const char *directory)
{
    enum platform platform = PLATFORM_UNKNOWN;
    CLEANUP(buf_done) struct buf text;
    if (file_read(path_in(directory, FILE_NAME).text, 64, &text, NULL) == 0)
        for (enum platform p = PLATFORM_AWS; p < PLATFORM_OWN; p++)
            if (bytes_contain(buf_view(&text), platform_names[p]))
                platform = p;
    return platform;
}
