# post_quantum: helps the tests of hybrid sealing, on hosts with and without ML-KEM.
import ctypes
import functools
import os
import ssl

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from enfilade_ref import chain, client, envelope, note

IS_AVAILABLE = ssl.OPENSSL_VERSION_INFO[:2] >= (3, 5)
REQUIRED, TRANSITION = "post_quantum: required\n", "post_quantum: transition\n"


def reference_seals(w, name, policy, members, plain, mlkem_keys):
    """The reference writes the envelope for the workload. members: [(stage, node)]; mlkem_keys: {node: key}, empty for a classical one."""
    nodes = {node["name"]: node for node in w.document("roster")["nodes"]}
    stages = [{"name": stage, "need": 1, "members": [{"slot": 1, "node": node, "profile": nodes[node]["profile"], "seal": nodes[node]["seal"],
                                                      "mlkem_key": mlkem_keys.get(node)}]} for stage, node in members]
    owner, now = (serialization.load_pem_private_key(w.owner_key.read_bytes(), None), note.vkey_read(w.owner)), client.now_ms()
    secret = w.secrets[name]
    made, _ = envelope.make(os.urandom, w.domain, owner, w.document(f"policy-{policy}"), secret.operation, bytes.fromhex(secret.id), 1, stages,
                            plain, now - 1000, now + 86400000, is_bound=True)
    w.client_envelope(name).write_bytes(made)
    return made


def unchecked_session(w, name, policy, classical_tls=False):
    """A session of the reference client, which checks neither the envelope nor the key exchange before it visits a node."""
    ours = client.Client(w.config())
    ours.fetch(name)
    sealed = ours.shelf.get("envelope", bytes.fromhex(w.secrets[name].id))
    session = ours.session(name, chain=chain.make(ours.shelf.get("policy", policy), sealed, client.now_ms() + 3600000))
    if classical_tls:
        session.connect = functools.partial(session.connect, tune=offer_only_p256)
    return session


def offer_only_p256(context):
    context.set_tmp_ecdh(ec.SECP256R1())


def unwrap_seed(module, conf, pin):
    """Does what a thief of a SoftHSM token and its PIN would do to get the ML-KEM key."""
    class Triple(ctypes.Structure):  # CK_ATTRIBUTE and CK_MECHANISM
        _fields_ = [("type", ctypes.c_ulong), ("value", ctypes.c_char_p), ("length", ctypes.c_ulong)]

    def call(name, *arguments):
        assert getattr(library, name)(*(ctypes.c_ulong(a) if isinstance(a, int) else a for a in arguments)) == 0, name
    os.environ["SOFTHSM2_CONF"] = str(conf)
    library, slots, seed = ctypes.CDLL(module), (ctypes.c_ulong * 8)(), ctypes.create_string_buffer(64)
    count, session, key, found, length = (ctypes.c_ulong(value) for value in (8, 0, 0, 0, 64))
    call("C_Initialize", None)
    call("C_GetSlotList", 1, slots, ctypes.byref(count))
    for slot in slots[:count.value - 1]:  # the last slot is SoftHSM's empty one
        call("C_OpenSession", slot, 4, None, None, ctypes.byref(session))
        call("C_Login", session, 1, pin, len(pin))
        call("C_FindObjectsInit", session, ctypes.byref(Triple(3, b"mlkem-wrap", 10)), 1)  # CKA_LABEL
        call("C_FindObjects", session, ctypes.byref(key), 1, ctypes.byref(found))
        call("C_FindObjectsFinal", session)
        if found.value:
            call("C_DecryptInit", session, ctypes.byref(Triple(0x1082, bytes(16), 16)), key)  # CKM_AES_CBC
            call("C_Decrypt", session, b"".join(b"enfilade mlkem %d" % i for i in range(1, 5)), 64, seed, ctypes.byref(length))
    call("C_Finalize", None)
    return seed.raw
