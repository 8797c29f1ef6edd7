# sitecustomize: keeps Python itself, but not the programs that it starts, from loading OpenSSL's configuration.
import ctypes

OPENSSL_INIT_NO_LOAD_CONFIG = 0x80
ctypes.CDLL("libcrypto.so.3").OPENSSL_init_crypto(ctypes.c_uint64(OPENSSL_INIT_NO_LOAD_CONFIG), None)
