#!/usr/bin/python3
# old_manual_test: the commands in the last release's manual give the same exit codes and JSON with that release's programs and with today's.
"""`old_manual_test.py PART` follows some pages once with each release, and compares the calls of `enfilade`. It ignores all text.

  development     The ```sh blocks, each page on a development network of its own.
  STORY           The ```sh host blocks of the story's pages, one page after the other on setup.md's network.
  STORY.waiting   The same, while an unrelated change and a request for approval wait.
  remaining       The commands of all other ```sh host blocks, which need hardware, a cloud or other programs. They run without a network,
                  so this shows only that both releases fail alike. old_options_test.py shows that their options are still known."""
import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import textwrap
from unittest import mock

import guides_test
import machines
import recorded_calls
import releases
import setup_page
import world
from deleted import PAGES_ABOUT_EARLIER_RELEASES, is_deleted
from old_readers import Readers, ReadersAmongOthers
from recorded_calls import RECORDER, Call

OLD = releases.LAST
STORIES = {
    "changes": ["changes"],
    "nodes": ["nodes"],
    "incidents": ["emergencies/halt", "emergencies/workload", "emergencies/lost-data", "emergencies/administrator-key", "leaving/member"],
    "replace_nodes": ["emergencies/replace-nodes", "emergencies/restored-copy"],
    "status_key": ["emergencies/status-key"],
    "administrator": ["guides/break-glass", "leaving/administrator", "leaving/approver"],
    "signer": ["leaving/signer"],
}
# A node reports a refusal until it learns of another node's later grant, within 15 seconds. `command` keeps these calls out of the record.
SETTLING = """for _ in $(seq 30); do
    [[ $(command enfilade network status --all --json 2>&1) == *'"workload-refused"'* ]] || break
    sleep 1
done
"""
# These follow each page, and compare the state that it has left.
INSPECTION = """enfilade network status --all
enfilade secret list --all
enfilade secret show shop/db
enfilade secret history shop/db
enfilade change list --all
enfilade device list
"""
WHAT_WAITS = """enfilade change list
enfilade approve
"""


def manual(directory):
    """Returns the old release's pages by their names."""
    git = ["git", "-c", "safe.directory=*", "-C", world.TOP]
    archive = subprocess.check_output([*git, "archive", releases.COMMITS[OLD], "deploy/manual", "README.md"])
    subprocess.run(["tar", "-x", "-C", directory], input=archive, check=True)
    return {str(page.relative_to(directory)).removeprefix("deploy/manual/").removesuffix(".md"): page for page in sorted(directory.rglob("*.md"))}


def host_blocks(page):
    return [textwrap.dedent(block) for block in re.findall(r"(?ms)^ *```sh host\n(.*?)^ *```$", page.read_text())]


def programs_of(release):
    return setup_page.programs_of(OLD) if release == OLD else contextlib.nullcontext()


def new_records(page):
    records = pathlib.Path("/mnt/records", page.replace("/", "-"))
    records.mkdir(parents=True)
    return records


def record_development(pages, release):
    calls = {}
    with tempfile.TemporaryDirectory(prefix="enf-prefix-") as prefix:
        with mock.patch.object(world, "BIN", releases.programs(OLD) if release == OLD else world.BIN):
            guides_test.make_prefix(pathlib.Path(prefix))

        for name, page in pages.items():
            if any(guides_test.commands(page)):
                records = new_records(name)
                if "enfilade dev stop" not in page.read_text():
                    page.write_text(page.read_text() + f"```sh\nset +e; trap - ERR\n{SETTLING}{INSPECTION}```\n")
                with mock.patch.dict(os.environ, BASH_ENV=str(RECORDER), RECORDS=str(records)), mock.patch.object(guides_test, "LAST_STATUS", ""):
                    _, output = guides_test.run(page, pathlib.Path(prefix))
                assert "FAILED: " not in output, f"{name} fails with the programs of {release}:\n{output}"
                calls[name] = recorded_calls.read(records)
    return calls


def record_story(pages, part, release):
    story, _, is_waiting = part.partition(".")
    setup = new_records("setup")
    readers = (ReadersAmongOthers if is_waiting else Readers)(pages["setup"].read_text(), setup)
    readers.finish_setup()
    calls = {"setup": recorded_calls.read(setup)}
    for name in STORIES[story]:
        records = new_records(name)
        readers.follow_further_page(host_blocks(pages[name]), records)
        readers.follow_script("carol", INSPECTION)
        if name == "emergencies/restored-copy":  # Carol has connected again, and lacks the earlier roots.
            assert {change["state"] for change in readers.answer("carol", "change list --all")["changes"]} == {"applied"}
        if is_waiting:
            readers.follow_script("olga", WHAT_WAITS)
        calls[name] = recorded_calls.read(records)
    return calls


def record_remaining(pages):
    machine, calls = machines.Site().add("alone", 10), {}
    followed = {"setup", *PAGES_ABOUT_EARLIER_RELEASES, *(name for story in STORIES.values() for name in story)}
    for name in (name for name in pages if name not in followed):
        lines = "".join(host_blocks(pages[name])).replace("\\\n", "")
        commands = re.findall(r"(?m)(?:^|\| |sudo |\$\()(enfilade [a-z](?:'[^']*'|\"[^\"]*\"|[^'\"|<>#&;)\n])*)", lines)
        records = new_records(name)
        for command in (command for command in commands if not is_deleted(command.split()[1:])):
            machine.run(f"RECORDS={records}; . /mnt/{RECORDER.name}; set +u; {command}", code=None)
        calls[name] = recorded_calls.read(records)
    return calls


def record(part, release):
    """Returns the calls of each page. This needs namespaces of its own."""
    subprocess.run(f"mount -t tmpfs tmpfs /mnt && mkdir /mnt/enfilade /mnt/manual && cp {RECORDER} /mnt", shell=True, check=True)
    pages = manual(pathlib.Path("/mnt/manual"))
    if part == "development":
        return record_development(pages, release)
    with programs_of(release):
        return record_remaining(pages) if part == "remaining" else record_story(pages, part, release)


def recorded_apart(part, release):
    with tempfile.NamedTemporaryFile("r", dir="/tmp") as file:
        code = subprocess.run([sys.executable, "-B", __file__, part, release, file.name], check=False).returncode
        if code != 0:
            sys.exit(code)
        return {page: [Call(*call) for call in calls] for page, calls in json.load(file).items()}


def check_comparison(calls):
    """The negative control: another exit code, a lost key and a lost call are each noticed."""
    call = next(call for call in calls if call.facts)
    for changed in ([call._replace(code=call.code + 1)], [call._replace(facts=call.facts[:-1])], []):
        assert any(recorded_calls.differences([call], changed)), changed


def compare(part):
    upgrading = (world.TOP / "deploy/manual/upgrading.md").read_text()
    assert all(words in upgrading for _, _, words in recorded_calls.CORRECTED), "upgrading.md must name each corrected result"

    old, new = recorded_apart(part, OLD), recorded_apart(part, "today")
    faults = [f"{page}: enfilade {command}: {text}" for page in old for command, text in recorded_calls.differences(old[page], new[page])]

    calls = [call for calls in old.values() for call in calls]
    check_comparison(calls)
    print(f"Compared {len(calls)} calls. With release {OLD}, {sum(call.code == 0 for call in calls)} of them exited with 0, "
          f"and {sum(bool(call.facts) for call in calls)} printed JSON.", *faults, sep="\n")
    return 1 if faults else 0


if __name__ == "__main__":
    if len(sys.argv) == 2:
        sys.exit(compare(sys.argv[1]))
    machines.isolate()
    pathlib.Path(sys.argv[3]).write_text(json.dumps(record(*sys.argv[1:3])))
