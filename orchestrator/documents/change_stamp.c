/* change_stamp: a hash of what stat says. */
#include "orchestrator/documents/change_stamp.h"
#include "common/crypto/hash.h"
#include "common/documents/folder.h"
#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

static uint64_t stamp_at(int folder, const char *name)
{
    struct stat st;
    uint8_t hash[HASH_LEN];
    uint64_t stamp;
    if (fstatat(folder, name, &st, 0) != 0)
        return 0;
    const uint64_t facts[] = {st.st_dev, st.st_ino, (uint64_t)st.st_size, (uint64_t)st.st_ctim.tv_sec,
                              (uint64_t)st.st_ctim.tv_nsec};
    sha256(BYTES((const uint8_t *)facts, sizeof(facts)), hash);
    memcpy(&stamp, hash, sizeof(stamp));
    return stamp;
}

uint64_t change_stamp_file(const char *path)
{
    return stamp_at(AT_FDCWD, path);
}

uint64_t change_stamp_directory(const char *path)
{
    DIR *folder = opendir(path);
    uint64_t sum = 1; /* so that the order does not matter */
    if (folder == NULL)
        return 0;
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;)
        if (folder_takes(entry->d_name))
            sum += stamp_at(dirfd(folder), entry->d_name);
    (void)closedir(folder);
    return sum;
}
