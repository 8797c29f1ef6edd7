/* change_stamp: hashes the results of stat. */
#include "orchestrator/documents/change_stamp.h"
#include "common/base/descriptor_cleanup.h"
#include "common/crypto/hash.h"
#include "common/documents/folder.h"
#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

static uint64_t stamp_at(int directory, const char *name)
{
    struct stat st;
    uint8_t hash[HASH_LEN];
    uint64_t stamp;
    if (fstatat(directory, name, &st, 0) != 0)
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
    CLEANUP_POINTER(closedir) DIR *directory = opendir(path);
    uint64_t sum = 1; /* a sum, so that the order does not matter */
    if (directory == NULL)
        return 0;

    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        if (folder_is_document_name(entry->d_name))
            sum += stamp_at(dirfd(directory), entry->d_name);
    return sum;
}
