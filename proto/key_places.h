/* key_places: the output of `enfilade-tokend list`, which a key backup keeps. Each line is a place and a key's label.
 */
#ifndef ENFILADE_PROTO_KEY_PLACES_H
#define ENFILADE_PROTO_KEY_PLACES_H

#define KEY_PLACE_CONFIGURED "softhsm_conf " /* in the directory that softhsm_conf names, which a backup saves */
#define KEY_PLACE_SOFTHSM "softhsm "         /* in SoftHSM, but not in that directory */
#define KEY_PLACE_HSM "hsm "                 /* in any other module */

/* With --fingerprints, the first of these lines follows once, and the second for each owner's key, with the hex digits
 * of context_key_fingerprint. */
#define KEY_PLACES_WITH_FINGERPRINTS "with-fingerprints"
#define KEY_PLACES_FINGERPRINT "fingerprint "

/* `enfilade node reset` leaves this file in the directory of `init --out` if keys remain in an HSM. */
#define KEY_PLACES_RESET_FILE "was-reset"

#define KEY_PLACES_MAX 65536u /* bytes of the text */

#endif
