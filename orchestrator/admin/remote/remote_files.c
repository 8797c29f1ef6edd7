/* remote_files: does not sync the files to disk, which would take minutes for many envelopes. */
#include "orchestrator/admin/remote/remote_files.h"
#include "common/base/yaml.h"
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

struct path remote_files_directory(const struct remote *r)
{
    return r->config != NULL ? path_in(r->config->documents, "listed") : (struct path){""};
}

struct bytes remote_files_read(const struct remote *r, const char *name, size_t max, struct buf *ret)
{
    const struct path directory = remote_files_directory(r);
    *ret = (struct buf){0};
    if (directory.text[0] == '\0' || file_read(path_in(directory.text, name).text, max, ret, NULL) != 0)
        return BYTES_NONE;
    return buf_view(ret);
}

void remote_files_write(const struct remote *r, const char *name, struct bytes content)
{
    const struct path directory = remote_files_directory(r), path = path_in(directory.text, name);
    if (directory.text[0] == '\0')
        return;

    (void)mkdir(directory.text, 0700);
    (void)unlink(path.text); /* another command may be reading or writing it */
    FILE *file = fopen(path.text, "wbxe");
    if (file == NULL)
        return;
    if (content.len > 0)
        (void)fwrite(content.p, 1, content.len, file);
    (void)fclose(file);
}
