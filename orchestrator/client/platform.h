/* platform: names the cloud that a VM runs in, and records that name next to its evidence. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_PLATFORM_H
#define ENFILADE_ORCHESTRATOR_CLIENT_PLATFORM_H

#include "common/base/bytes.h"

enum platform { PLATFORM_UNKNOWN, PLATFORM_AWS, PLATFORM_AZURE, PLATFORM_GOOGLE, PLATFORM_OWN, PLATFORM_COUNT };
extern const char *const platform_names[PLATFORM_COUNT];

/* Writes a file into the directory if `vendor`, the text of DMI's sys_vendor, is AWS or Google. Errors: those of
 * file_write. */
MUST_CHECK int platform_record(struct bytes vendor, const char *directory, struct err *err);
enum platform platform_recorded(const char *directory);

#endif
