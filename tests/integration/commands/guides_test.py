#!/usr/bin/python3
# guides_test: the commands of each page of the manual work as printed, without anything from another page.
"""`guides_test.py [PAGE...]` runs the ```sh blocks of each page in order, in one shell, in an empty directory with an empty HOME.

Each page has its own namespaces and a fresh development network in `demo`, unless it starts a network itself. Without arguments, all pages
run, and only the output of those that fail is shown. A PAGE is a name such as `guides/audit`, or a file; its output is shown for comparison with
the page. Blocks with another mark, such as "sh host", need real hosts; other tests run many of them, and `debian13` runs README.md's
first block.

The commands must print each block that is marked "text output". At the end of a page, `network status` must say `ok`,
unless the page has stopped its network."""
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time

import installed
import only_case
import page_output
import verdicts
import world

TOP = pathlib.Path(__file__).resolve().parents[3]
MANUAL = TOP / "deploy/manual"
PAGE_TIMEOUT_S = 300
# A node learns of another node's grant within 15 seconds.
LAST_STATUS = """for _ in $(seq 60); do
    if enfilade network status --all | grep '^ok: '; then break; fi
    sleep 1
done
enfilade network status --all --json >"$HOME/../status.json" || :
"""
UNSHARE = ["unshare", *([] if os.geteuid() == 0 else ["--map-root-user"]), "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]


def make_prefix(prefix):
    """Lays out what `cmake --install` would. That command writes into the build directory, and fails unless everything is built."""
    library = world.PLAIN_BUILD / "orchestrator"
    links = {
        "bin": [*world.BIN.iterdir(), *TOP.glob("deploy/boot/clevis/clevis-*enfilade")],
        "include": [TOP / "orchestrator/enfilade.h"],
        "lib": library.glob("libenfilade.*"),
        "lib/pkcs11": library.glob("pkcs11/*.so"),
        "share/enfilade": [TOP / "deploy/monitoring", TOP / "deploy/kubernetes"],
    }
    for directory, files in links.items():
        (prefix / directory).mkdir(parents=True)
        for file in files:
            (prefix / directory / file.name).symlink_to(file)
    (prefix / "lib/pkgconfig").mkdir()
    shutil.copy(library / "enfilade.pc", prefix / "lib/pkgconfig")
    bindings = prefix / "share/enfilade/bindings"
    shutil.copytree(TOP / "orchestrator/python", bindings / "python")
    shutil.copytree(TOP / "orchestrator/golang", bindings / "go")
    shutil.copytree(TOP / "orchestrator/go/example", bindings / "go/example")
    shutil.copy(TOP / "orchestrator/go/go.mod", bindings / "go")


def commands(page):
    """Returns the page's lines, of which all but those in ```sh blocks are empty. The shell thus reports the page's line numbers."""
    lines, indent = [], None
    for line in page.read_text().splitlines():
        if line.strip() == "```":
            indent = None
        lines.append("" if indent is None else line.removeprefix(indent))
        if line.strip() == "```sh":
            indent = line.partition("`")[0]
    return lines


def script(page):
    text = "\n".join(commands(page))
    report = f'echo "FAILED: {page}:$LINENO: exit code $?: $(sed -n "${{LINENO}}p" "{page.resolve()}")" >&2'
    setup = [f"trap {shlex.quote(report)} ERR", "ip link set lo up"]
    if not re.search(r"enfilade dev start", text):
        setup += ["exports=$(enfilade dev start demo 2>../start.log || { cat ../start.log >&2; false; })", 'eval "$exports"']
    last = "" if "enfilade dev stop" in text else LAST_STATUS
    return "; ".join(setup) + text + "\n" + last  # the first line is the page's title


def environment(prefix, home):
    inherited = {key: value for key, value in os.environ.items() if not key.startswith(("ENFILADE_", "XDG_", "PYTHONPATH"))}
    return {
        **inherited,
        "HOME": str(home),
        "PATH": os.pathsep.join([str(prefix / "bin"), os.environ["PATH"], "/usr/sbin", str(installed.CONDA / "bin")]),
        "PKG_CONFIG_PATH": str(prefix / "lib/pkgconfig"),
        "LD_LIBRARY_PATH": str(prefix / "lib"),
        "GOCACHE": os.environ.get("GOCACHE", str(pathlib.Path.home() / ".cache/go-build")),
        "ENFILADE_SYSFS": "/nonexistent",
    }


def run(page, prefix):
    """Returns whether all commands succeeded, and their output. Whatever the page leaves running ends with its namespaces."""
    with tempfile.TemporaryDirectory(prefix="enf-guide-") as name:
        scratch = pathlib.Path(name)
        (scratch / "work").mkdir()
        (scratch / "home").mkdir()
        (scratch / page.name).write_text(script(page))
        command = ["timeout", "--verbose", "--signal=KILL", str(PAGE_TIMEOUT_S), *UNSHARE, "bash", "-euo", "pipefail", scratch / page.name]
        done = subprocess.run(command, cwd=scratch / "work", env=environment(prefix, scratch / "home"), stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
        report = scratch / "status.json"
        complaints = verdicts.complaints(json.loads(report.read_text())) if report.exists() else []
    faults = [f"network status warns: {text}\n" for text in complaints]
    faults += [f"the commands did not print:\n{block}" for block in page_output.blocks(page.read_text())
               if not page_output.is_printed(block, done.stdout)]
    return done.returncode == 0 and not faults, done.stdout + "".join(faults)


def main(names):
    if subprocess.run([*UNSHARE, "true"], check=False).returncode != 0:
        print("skipped: needs root, or namespaces for users")
        return 77
    if names:
        pages = [pathlib.Path(name) if os.path.isfile(name) else MANUAL / f"{name.removesuffix('.md')}.md" for name in names]
    else:
        pages = [page for page in sorted(MANUAL.rglob("*.md")) if any(commands(page))]
        pages.append(TOP / "README.md")
        assert len(pages) >= 10, "the pages have lost their commands"
    pages = only_case.select(pages, lambda page: page.name)
    failed = []
    with tempfile.TemporaryDirectory(prefix="enf-prefix-") as prefix:
        make_prefix(pathlib.Path(prefix))
        for page in pages:
            if not any(commands(page)):
                print(f"{page.name} has no ```sh block")
                continue
            started = time.monotonic()
            passed, output = run(page, pathlib.Path(prefix))
            if names or only_case.TEXT or not passed:
                print(output)
            print(f"{'ok' if passed else 'FAILED'}: {page.name} in {time.monotonic() - started:.1f} s", flush=True)
            if not passed:
                failed.append(page.name)
    if failed:
        print("pages that failed:", *failed)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
