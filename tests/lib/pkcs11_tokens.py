# pkcs11_tokens: creates tokens of several modules as their owners would provide them: initialised by another tool, with a PIN.
import json
import os
import pathlib
import shutil
import sysconfig

from world import BIN, execute

LIB = pathlib.Path("/usr/lib") / str(sysconfig.get_config_var("MULTIARCH"))
SOFTHSM = "/usr/lib/softhsm/libsofthsm2.so"
REAL = {"softhsm": SOFTHSM, "nss": LIB / "libsoftokn3.so",
        "opencryptoki": LIB / "opencryptoki/libopencryptoki.so.0"}
LIKE = {
    "like-yubihsm": "readable stored-keys few-attributes short-pins",
    "like-nethsm": "no-derive few-attributes",
    "like-cloudhsm": "kdf-only vendor-kdf cloudhsm-wrap write-sessions no-ed25519 few-attributes der-points",
    "like-luna": "kdf-only luna-wrap unwrap-length luna-ed25519 few-attributes",
    "like-nshield": "bare-points",
}
LABEL = "Partition 7"
PIN, LOG_PIN = "usr:1234", "another one"  # of tokens that live as long as a test


class Token:
    def __init__(self, kind, folder):
        self.kind, self.dir = kind, folder
        (folder / "tokens").mkdir(parents=True)
        self.conf = folder / "softhsm2.conf"
        self.conf.write_text(f"directories.tokendir = {folder}/tokens\n")
        self.env = {**os.environ, "SOFTHSM2_CONF": str(self.conf)}
        self.options = ["--pin-file", self.write_pin("pin", PIN)]
        self.options += ["--token", "NSS Certificate DB" if kind == "nss" else LABEL]
        self.module, self.inner = folder / "module.so", REAL.get(kind, SOFTHSM)
        self.module.symlink_to(self.inner)
        self.initialise()
        if kind in LIKE:
            self.wrap()
            self.begin(*LIKE[kind].split())
        if (folder / "stored-keys").exists():
            self.options.append("--stored-keys")

    def tool(self, *arguments):
        done = execute(arguments, self.env)
        assert done.code == 0, f"{arguments[:2]}: exit {done.code}: {done.out}{done.err}"
        return done.out

    def write_pin(self, name, pin):
        path = self.dir / name
        path.unlink(missing_ok=True)
        path.write_text(pin + "\n")
        path.chmod(0o400)
        return path

    def add_softhsm(self, label, pin):
        self.tool("softhsm2-util", "--init-token", "--free", "--label", label, "--pin", pin,
                  "--so-pin", "87654321")

    def initialise(self):
        if self.kind == "nss":
            self.tool("certutil", "-N", "-d", f"sql:{self.dir}", "-f", self.dir / "pin")
            self.options += ["--parameters", f"configdir='sql:{self.dir}'"]
        elif self.kind == "opencryptoki":
            assert "ENFILADE_OPENCRYPTOKI" in os.environ, "only under tests/integration/hsm/with-opencryptoki"
            officer = ["pkcs11-tool", "--module", self.inner, "--so-pin", "87654321"]
            self.tool(*officer, "--init-token", "--label", LABEL)
            self.tool(*officer, "--init-pin", "--login", "--login-type", "so", "--new-pin", PIN)
        else:
            self.add_softhsm(LABEL, PIN)

    def vendor_tool(self, *arguments):
        return self.tool("pkcs11-tool", "--module", self.inner, "--token-label", LABEL,
                         "--pin", PIN, *arguments)

    def wrap(self):
        """Puts quirky in front, for processes that start from now on."""
        if not (self.dir / "inner.so").exists():
            self.module.rename(self.dir / "inner.so")
            shutil.copy(BIN.parent / "tests/lib/shims/libpkcs11_quirks.so", self.module)

    def begin(self, *quirks):
        for quirk in quirks:
            with open(self.dir / quirk, "ab") as file:
                file.write(b"x")

    def end(self, quirk):
        (self.dir / quirk).unlink()

    def probe(self, *more):
        return execute([BIN / "enfilade-tokend", "probe", self.module, *self.options, *more], self.env)

    def configuration(self, tag_profile=1):
        """What probe prints, and a log token that the operator has made."""
        done = self.probe("--json", "--tag-profile", tag_profile)
        assert done.code == 0, f"{self.kind}: {done.out}{done.err}"
        self.found = json.loads(done.out)
        lines = self.found["configuration"]
        if "softhsm_conf" not in lines:
            lines += f"softhsm_conf: {self.conf}\n"
        if not self.found["ed25519"]:
            self.add_softhsm("log", LOG_PIN)
            lines += f"log_module: {SOFTHSM}\nlog_token: log\n"
            lines += f"log_pin_file: {self.write_pin('log-pin', LOG_PIN)}\n"
        return lines
