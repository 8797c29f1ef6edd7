/* disk_storage: makes the directories of backups.storage look like a disk, where the only second file system is in
 * memory. */
#include <linux/magic.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

int statfs(const char *path, struct statfs *ret)
{
    const int rc = (int)syscall(SYS_statfs, path, ret);
    if (rc == 0 && strstr(path, "/enf-storage-") != NULL)
        ret->f_type = EXT4_SUPER_MAGIC;
    return rc;
}
