/* boot_image: gets the PCRs of a boot from the files that the user names: an image, or systemd-measure's output. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_EVIDENCE_BOOT_IMAGE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_EVIDENCE_BOOT_IMAGE_H

#include "common/evidence/boot_phases.h"
#include "common/evidence/format.h"
#include "orchestrator/cli/command.h"

#define BOOT_IMAGE_MAX ((size_t)1 << 30) /* bytes */

struct boot_image_options {
    struct cli_list needed_in, loaders, event_logs;
    bool is_for_one_host; /* also compute the registers that this host's next boot will have as its log shows them */
};

/* clang-format off */
/* NOLINTBEGIN(bugprone-macro-parentheses): `member` is a member's name */
#define BOOT_IMAGE_OPTIONS(type, member) \
    OPTION_LIST(type, member.needed_in, "needed-in", "WHEN", \
                "When a unified kernel image needs the secret: initramfs (the default) or system. Repeat the option " \
                "for both. Give enter-initrd for an initramfs that measures boot phases without enfilade-disks."), \
    OPTION_LIST(type, member.loaders, "loader", "FILE", \
                "An EFI program that runs before the image, such as systemd-boot. Repeat the option for several, in " \
                "their order."), \
    OPTION_LIST(type, member.event_logs, "event-log", "FILE", \
                "The event log of a host that will boot the image, which shows what its firmware measures. Linux has " \
                "it in /sys/kernel/security/tpm0/binary_bios_measurements. To sign or list values, repeat the option " \
                "for each kind of machine.")
/* NOLINTEND(bugprone-macro-parentheses) */
/* clang-format on */

/* Returns the rule for the format's first bank of PCRs, or NULL. `format` may be NULL. */
const struct claim_rule *boot_image_rule(const struct evidence_format *format);
bool boot_image_is_binary(struct bytes file);
bool boot_image_has_options(const struct boot_image_options *o);
/* Converts --needed-in to NEEDED_IN_* bits. Errors: ERR_USAGE. */
MUST_CHECK int boot_image_needed_in(const struct boot_image_options *o, unsigned *ret, struct err *err);

/* Computes the values of the bank that boot_image_rule names. It warns on stderr if they are uncertain, or let a
 * swapped disk get the secret. `file` is the content of `path`. A file of another kind gives no values, and is an error
 * only if an option is given. Errors: ERR_USAGE, and those of file_read. */
MUST_CHECK int boot_image_values(const char *path, struct bytes file, const struct evidence_format *format,
                                 const struct boot_image_options *o, struct boot_values *ret, struct err *err);
/* The same, but it reads the file, and a file of another kind is ERR_USAGE. */
MUST_CHECK int boot_image_read(const char *path, const struct evidence_format *format,
                               const struct boot_image_options *o, struct boot_values *ret, struct err *err);

#endif
