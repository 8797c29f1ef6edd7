/* shortcuts: two of OpenSSL's decoders, answered without decoding while SoftHSM asks.
 *
 * SoftHSM keeps no key as OpenSSL's: for each ECDH it has the name of the curve decoded twice, and the curve's
 * constants computed anew; for each Ed25519 signature it puts the key into DER and has that decoded. Each costs as much
 * as the operation itself, and PKCS#11 keeps nothing from one operation to the next. So a program that links this file
 * has its own d2i_ECPKParameters and d2i_PrivateKey, which the loader gives to the module before OpenSSL's. They know
 * one text each, and make of it what OpenSSL would, by OpenSSL's functions; all else, and what fails, is passed on.
 * Nothing secret is kept. A module that has another library, or its own copy, never comes here.
 *
 * For a process with one thread. Source: SoftHSM 2.6.1, OSSLUtil.cpp and OSSLEDPrivateKey.cpp; RFC 5480; RFC 8410. */
#ifndef ENFILADE_NODE_TOKEN_SHORTCUTS_H
#define ENFILADE_NODE_TOKEN_SHORTCUTS_H

#include <stdbool.h>

/* Around a call of SoftHSM. At first they are shut: everything is passed on. */
void shortcuts_open(bool is_open);

#endif
