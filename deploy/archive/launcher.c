/* launcher: runs DIR/libexec/NAME with the loader and the libraries of DIR/lib, when it is executed as DIR/bin/NAME.
 *
 * It maps the loader into its own process as the kernel would, and does not execute it. /proc/self/exe, the name of the
 * process and its command line therefore stay those of DIR/bin/NAME. The program gets the same environment.
 * Source: the System V ABI, "Program Loading" and "Process Initialization". */
#include "loader_variables.h"
#include <elf.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#ifdef __x86_64__
#define JUMP "mov %0, %%rsp; jmp *%1"
#else
#define JUMP "mov sp, %0; br %1"
#endif

#define SELF "/proc/self/exe"
#define PRELOADED "no-openssl-config.so restore-environment.so"
#define EXIT_CONFIG 2
#define LOADER_MAX 0x100000 /* in memory; Debian's needs a quarter of it */

static void require(int has_worked, const char *what)
{
    if (!has_worked)
        err(EXIT_CONFIG, "the archive must be unpacked completely, and needs /proc: %s", what);
}

/* Under qemu-user, stat gives the wrong file for SELF. */
static uid_t owner_of(const char *path)
{
    struct stat file;
    int fd = open(path, O_RDONLY);
    require(fd >= 0 && fstat(fd, &file) == 0, path);
    close(fd);
    return file.st_uid;
}

static void map_segment(char *base, const Elf64_Phdr *s, int fd)
{
    size_t page = getauxval(AT_PAGESZ), before = s->p_vaddr % page, len = before + s->p_filesz;
    int access = PROT_READ | (s->p_flags & PF_W ? PROT_WRITE : 0) | (s->p_flags & PF_X ? PROT_EXEC : 0);
    char *start = base + s->p_vaddr - before;
    require(s->p_vaddr + s->p_memsz <= LOADER_MAX &&
                mmap(start, len, access, MAP_PRIVATE | MAP_FIXED, fd, (off_t)(s->p_offset - before)) == start,
            "lib/ld.so");

    if (s->p_memsz > s->p_filesz) /* the rest of the file's last page must be zero */
        memset(start + len, 0, -len % page);
}

/* The anonymous mapping stays where a segment is longer in memory than in the file. */
static void *map_loader(const char *path)
{
    int fd = open(path, O_RDONLY);
    Elf64_Ehdr *file = mmap(NULL, LOADER_MAX, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    errno = ENOEXEC;
    require(read(fd, file, BUFSIZ) == BUFSIZ && memcmp(file, ELFMAG, SELFMAG) == 0, path);

    const Elf64_Phdr *segments = (void *)(file + 1);
    for (int i = 0; i < file->e_phnum; i++)
        if (segments[i].p_type == PT_LOAD)
            map_segment((char *)file, segments + i, fd);
    close(fd);
    return file;
}

/* Its own entry point tells the loader that it is the program. Returns the end of the auxiliary vector. */
static char **describe_loader(char **environment, uintptr_t base, uintptr_t start)
{
    while (*environment != NULL)
        environment++;

    Elf64_auxv_t *entry = (void *)(environment + 1);
    for (; entry->a_type != AT_NULL; entry++) {
        if (entry->a_type == AT_BASE)
            entry->a_un.a_val = base;
        if (entry->a_type == AT_ENTRY)
            entry->a_un.a_val = start;
    }
    return (void *)(entry + 1);
}

int main(int argc, char **argv, char **environment)
{
    char self[PATH_MAX] = "", path[2 * PATH_MAX], program[3 * PATH_MAX];
    require(readlink(SELF, self, PATH_MAX - 1) > 0, SELF);
    char *name = strrchr(self, '/');
    *name++ = '\0';
    name[strcspn(name, " ")] = '\0'; /* " (deleted)": `run` starts a keeper after the archive was unpacked again */
    (void)snprintf(path, sizeof(path), "%s/../lib/ld.so", self);
    (void)snprintf(program, sizeof(program), "%s/../libexec/%s", self, name);

    /* Anybody could have created the loader if the launcher was copied alone, for example into /tmp/bin. */
    if (owner_of(path) != owner_of(SELF))
        errx(EXIT_CONFIG, "%s belongs to another user than this program: unpack the whole archive again", path);

    loader_variables_rename(environment, LOADER_VARIABLE_VISIBLE, LOADER_VARIABLE_HIDDEN);

    const Elf64_Ehdr *loader = map_loader(path);
    uintptr_t base = (uintptr_t)loader, start = base + loader->e_entry;
    size_t rest = (size_t)(describe_loader(environment, base, start) - argv) - 1;

    /* The new stack has the number of arguments, these words, and all that follows argv[0] on the old stack. */
    const char *words[] = {path,      "--library-path", "$ORIGIN/../lib", "--preload",
                           PRELOADED, "--argv0",        argv[0],          program};
    size_t count = sizeof(words) / sizeof(*words);
    _Alignas(16) uintptr_t stack[1 + count + rest];
    stack[0] = count + (size_t)argc - 1;
    memcpy(stack + 1, words, sizeof(words));
    memcpy(stack + 1 + count, argv + 1, rest * sizeof(*argv));

    __asm__ volatile(JUMP : : "r"(stack), "r"(start) : "memory");
}
