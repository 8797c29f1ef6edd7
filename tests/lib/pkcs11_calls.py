# pkcs11_calls: calls a PKCS#11 module through ctypes, in one session.
import ctypes
import os

# From PKCS#11 2.40: positions in CK_FUNCTION_LIST, and constants.
FUNCTIONS = {"Initialize": 0, "Finalize": 1, "GetInfo": 2, "GetSlotList": 4, "GetSlotInfo": 5, "GetTokenInfo": 6, "GetMechanismList": 7,
             "GetMechanismInfo": 8, "OpenSession": 12, "CloseSession": 13, "GetSessionInfo": 15, "GetAttributeValue": 24, "FindObjectsInit": 26,
             "FindObjects": 27, "FindObjectsFinal": 28, "SignInit": 42, "Sign": 43, "SignUpdate": 44, "SignFinal": 45}
CKA_CLASS, CKA_LABEL = 0, 3
CKO_PUBLIC_KEY, CKO_PRIVATE_KEY = 2, 3
CKF_SERIAL_SESSION = 4
ULONG = ctypes.c_ulong


class Attribute(ctypes.Structure):  # CK_ATTRIBUTE; CK_MECHANISM has the same layout
    _fields_ = [("type", ULONG), ("value", ctypes.c_void_p), ("length", ULONG)]


def pointing_to(kind, value):
    """value: a ctypes object that the caller keeps, or None"""
    return Attribute(kind) if value is None else Attribute(kind, ctypes.addressof(value), ctypes.sizeof(value))


class Token:
    def __init__(self, module, config):
        os.environ["ENFILADE_CONFIG"] = str(config)
        self.functions, self.slot, self.session = ctypes.POINTER(ctypes.c_void_p)(), ULONG(), ULONG()
        assert ctypes.CDLL(module).C_GetFunctionList(ctypes.byref(self.functions)) == 0
        self.open()

    def open(self):
        self.must("Initialize", None)
        self.must("GetSlotList", 1, ctypes.byref(self.slot), ctypes.byref(ULONG(1)))
        self.must("OpenSession", self.slot, CKF_SERIAL_SESSION, None, None, ctypes.byref(self.session))

    def close(self):
        self.must("CloseSession", self.session)
        self.must("Finalize", None)

    def restart(self):
        self.close()
        self.open()

    def call(self, name, *arguments):
        function = ctypes.CFUNCTYPE(ULONG)(self.functions[1 + FUNCTIONS[name]])  # the list begins with a version
        return function(*(ULONG(one) if isinstance(one, int) else one for one in arguments))

    def must(self, name, *arguments):
        result = self.call(name, *arguments)
        assert result == 0, f"C_{name}: {result:#x}"

    def find(self, object_class, label=None):
        wanted, text, found, count = ULONG(object_class), (label or "").encode(), (ULONG * 8)(), ULONG()
        name = ctypes.create_string_buffer(text, len(text))
        template = (Attribute * 2)(pointing_to(CKA_CLASS, wanted), pointing_to(CKA_LABEL, name))
        self.must("FindObjectsInit", self.session, template, 2 if label else 1)
        self.must("FindObjects", self.session, found, len(found), ctypes.byref(count))
        self.must("FindObjectsFinal", self.session)
        return found[:count.value]

    def attribute(self, handle, kind):
        value = ctypes.create_string_buffer(4096)
        attribute = pointing_to(kind, value)
        self.must("GetAttributeValue", self.session, handle, ctypes.byref(attribute), 1)
        return value.raw[:attribute.length]

    def sign(self, label, mechanism, parts, parameters=None):
        """Uses C_Sign for one part, and C_SignUpdate for several. Returns the first error or 0, and the signature."""
        key, = self.find(CKO_PRIVATE_KEY, label)
        signature, length = ctypes.create_string_buffer(512), ULONG(512)
        result = self.call("SignInit", self.session, ctypes.byref(pointing_to(mechanism, parameters)), key)
        if len(parts) == 1:
            result = result or self.call("Sign", self.session, parts[0], len(parts[0]), signature, ctypes.byref(length))
        else:
            for part in parts:
                result = result or self.call("SignUpdate", self.session, part, len(part))
            result = result or self.call("SignFinal", self.session, signature, ctypes.byref(length))
        return result, signature.raw[:length.value]
