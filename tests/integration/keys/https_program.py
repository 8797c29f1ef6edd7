# https_program: signs with the key `tls` through the PKCS#11 module, before and after it serves HTTPS. Arguments: CLIENT.YAML DIRECTORY
import os
import sys

import https_host
from pkcs11_calls import Token

CKM_ECDSA = 0x1041


def main(config, directory):
    token = Token(os.environ["ENFILADE_MODULE"], config)

    def sign():
        print("result of signing:", token.sign("tls", CKM_ECDSA, [bytes(32)])[0])

    print("pending errors:", https_host.pending_errors_around(sign))
    print("answered:", https_host.serve(directory))
    sign()
    token.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
