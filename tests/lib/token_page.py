# token_page: what the tests of the platform pages for signed tokens share.
import json
import re
import shutil

from fake_evidence import pki
from platform_page import MANUAL, PageTest, blocks, commands
import world


def unit_script(name):
    """Returns what systemd does for enfilade-issuer@NAME.service, as a shell script."""
    unit = (world.TOP / "deploy/systemd/enfilade-issuer@.service").read_text().replace("\\\n", "").replace("%i", name)
    keys = dict(re.findall(r"(?m)^(\w+)=(.*)", unit))
    return "set +u; . {EnvironmentFile}; mkdir /run/{RuntimeDirectory}; {ExecStartPre}; {ExecStart}".format(**keys)


class TokenPageTest(PageTest):
    issuer = pki.Ca("Example")

    @classmethod
    def collateral(cls):
        return []

    def download(self, url, data):
        """Lets the page's `curl` download this one URL, and nothing else."""
        (self.machines / "download").write_bytes(data)
        self.program("curl", f'[ "$2" = "{url}" ] || exit 22\n[ "$3" != -o ] || exec >"$4"\nexec cat "$MACHINES/download"')

    def workload(self, name, page, *options, environment=None):
        """Adds a workload with the page's attester. The options or the environment must direct it to a stand-in."""
        program, *words = re.search(r"command: \[(.*)\]", blocks(MANUAL / "platforms" / page, "yaml")[0])[1].split(", ")
        command = [shutil.which(program, path=world.BIN) if "/" not in program else program, *words, *map(str, options)]
        return self.vm(name, json.dumps({"kind": "command", "command": command, "timeout_ms": 9000}), environment=environment)


class PublishersPageTest(TokenPageTest):
    def on(self, name, command, code=0):
        timer = re.fullmatch(r"systemctl enable --now enfilade-issuer@(\w+)\.timer", command)
        script = unit_script(timer[1]) if timer else command
        return super().on(name, re.sub("/(run|var/lib)/(?=enfilade-issuer)", "./", script), code)

    def add_publishers(self):
        self.program("hostname", 'basename "$HOME"')
        for name, command in commands("guides/platforms.md", "Publish issuer keys"):
            self.machine(name)
            self.words[name.upper().replace("-", "_")] = re.search(r"key: (\S+)}", self.on(name, command).out)[1]
