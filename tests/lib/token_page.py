# token_page: what the tests of the platform pages for signed tokens share.
import json
import re
import shutil

from fake_evidence import pki
from platform_page import MANUAL, PageTest, blocks
import world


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
