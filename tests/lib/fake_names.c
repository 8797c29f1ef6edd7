/* fake_names: a table in place of getaddrinfo's sources. */
#include "tests/lib/fake_names.h"
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#define NAMES_MAX 16

static struct {
    char host[64], addresses[512];
    bool known;
} table[NAMES_MAX];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t spoken = PTHREAD_COND_INITIALIZER;
static char silent[64];
static unsigned asked;

void fake_name(const char *host, const char *addresses)
{
    size_t i = 0;
    (void)pthread_mutex_lock(&lock);
    while (i < NAMES_MAX - 1 && table[i].host[0] != '\0' && strcmp(table[i].host, host) != 0)
        i++;
    (void)snprintf(table[i].host, sizeof(table[i].host), "%s", host);
    (void)snprintf(table[i].addresses, sizeof(table[i].addresses), "%s", addresses != NULL ? addresses : "");
    table[i].known = addresses != NULL;
    (void)pthread_mutex_unlock(&lock);
}

void fake_name_silent(const char *host)
{
    (void)pthread_mutex_lock(&lock);
    (void)snprintf(silent, sizeof(silent), "%s", host);
    (void)pthread_mutex_unlock(&lock);
}

void fake_names_speak(void)
{
    (void)pthread_mutex_lock(&lock);
    silent[0] = '\0';
    (void)pthread_cond_broadcast(&spoken);
    (void)pthread_mutex_unlock(&lock);
}

unsigned fake_names_asked(void)
{
    (void)pthread_mutex_lock(&lock);
    unsigned n = asked;
    (void)pthread_mutex_unlock(&lock);
    return n;
}

int __real_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints, struct addrinfo **ret);
int __wrap_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints, struct addrinfo **ret);

/* The real one reads numeric addresses, and its lists can be joined: freeaddrinfo frees one by one. */
static int join(char *addresses, const char *port, const struct addrinfo *hints, struct addrinfo **ret)
{
    struct addrinfo numeric = *hints, **last = ret;
    char *place = NULL;
    numeric.ai_flags |= AI_NUMERICHOST;
    *ret = NULL;
    for (char *one = strtok_r(addresses, " ", &place); one != NULL; one = strtok_r(NULL, " ", &place)) {
        int rc = __real_getaddrinfo(one, port, &numeric, last);
        if (rc != 0)
            return rc;
        last = &(*last)->ai_next;
    }
    return *ret != NULL ? 0 : EAI_NONAME;
}

int __wrap_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints, struct addrinfo **ret)
{
    char addresses[512] = "";
    (void)pthread_mutex_lock(&lock);
    asked++;
    while (strcmp(silent, host) == 0)
        (void)pthread_cond_wait(&spoken, &lock);
    for (size_t i = 0; i < NAMES_MAX; i++)
        if (table[i].known && strcmp(table[i].host, host) == 0)
            memcpy(addresses, table[i].addresses, sizeof(addresses));
    (void)pthread_mutex_unlock(&lock);
    return join(addresses, port, hints, ret);
}
