# vouchers: what a signer says of a device's keys, for the factor `vouched`.
from enfilade_ref import note as notes
from enfilade_ref import strict


def make(signer, network, device, expires_ms=None):
    """device: its row of the inventory. -> a note; Attest.vouchers is such notes one after the other."""
    lines = ["enfilade: voucher/v1", f"network: {network}", f"device: {device['id']}"]
    lines += [f"{key}: {device[key].hex()}" for key in ("key", "ak", "chip") if device.get(key)]
    lines += [f"expires: {strict.time_text(expires_ms)}"] if expires_ms else []
    return notes.sign(("\n".join(lines) + "\n").encode("ascii"), signer)
