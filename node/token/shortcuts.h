/* shortcuts: what SoftHSM asks of OpenSSL again and again, answered without the work being repeated.
 *
 * SoftHSM keeps nothing as OpenSSL's, and PKCS#11 nothing from one operation to the next:
 *
 *   | for each                           | SoftHSM has OpenSSL                              | by                 |
 *   | ECDH                               | decode the curve and compute its constants twice | d2i_ECPKParameters |
 *   | Ed25519 signature                  | decode the key from DER                          | d2i_PrivateKey     |
 *   | private attribute, 22 in one visit | look AES up by its name                          | EVP_aes_256_cbc    |
 *   |                                    | draw a new mask for the token's key, and an IV   | RAND_bytes         |
 *
 * The decoders cost as much as their operations, the other two a tenth of a visit's time in tokend. So a program that
 * links this file has its own four, which the loader gives to the module before OpenSSL's. They give what OpenSSL
 * would, made by OpenSSL's functions; what they do not know, and what fails, is passed on. No key is kept. A module
 * that has another library, or its own copy, never comes here.
 *
 * For a process with one thread that forks no more. Source: SoftHSM 2.6.1, OSSLUtil.cpp, OSSLEDPrivateKey.cpp and
 * SecureDataManager.cpp; RFC 5480; RFC 8410. */
#ifndef ENFILADE_NODE_TOKEN_SHORTCUTS_H
#define ENFILADE_NODE_TOKEN_SHORTCUTS_H

#include <stdbool.h>

/* Around a release or a signature by SoftHSM; never while a key is made. Shut, as at first, all is passed on. */
void shortcuts_open(bool is_open);

#endif
