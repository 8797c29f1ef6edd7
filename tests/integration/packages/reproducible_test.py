# reproducible_test: two builds of one commit give the same packages and archives, with checksums, debug symbols and the compiler's protections.
"""Each case builds twice without the compiler cache, in clones that differ in directory, time, umask, locale and time zone.

The commit has the sources as they stand. ENFILADE_KEEP=1 keeps the clones with their builds.
"""
import hashlib
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from world import TOP

if os.geteuid() != 0:
    print("skipped: building in a chroot needs root")
    sys.exit(77)

LOCALE = "et_EE.UTF-8"  # it sorts z between s and t
CLONES = {
    "first": (0o022, {"LC_ALL": "C.UTF-8", "TZ": "WEST+12"}),
    "second/in another place": (0o077, {"LC_ALL": LOCALE, "TZ": "EAST-14"}),
}


def output(*command, **how):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, **how).stdout


def commit_sources(repository):
    git = "git", "-c", f"safe.directory={TOP}", "-C", TOP
    for name in output(*git, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0"):
        if (TOP / name).is_file():
            (repository / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(TOP / name, repository / name, follow_symlinks=False)

    dated = os.environ | {"GIT_COMMITTER_DATE": output(*git, "log", "-1", "--format=%cI").strip()}
    for words in ("init -qb main", "add -A", "-c user.name=test -c user.email=test@example.test commit -qm sources"):
        output("git", *words.split(), cwd=repository, env=dated)


def setUpModule():
    global work
    work = pathlib.Path(tempfile.mkdtemp(prefix="enfilade-reproducible-"))
    if os.environ.get("ENFILADE_KEEP"):
        print(f"keeping {work}")
    else:
        unittest.addModuleCleanup(shutil.rmtree, work)

    output("localedef", "-i", "et_EE", "-f", "UTF-8", work / LOCALE)
    commit_sources(work / "repository")
    for name, (umask, _) in CLONES.items():
        output("git", "clone", "-q", work / "repository", work / name, umask=umask)


def build(clone, script, target):
    """Returns the directory of the results, and what the script printed."""
    umask, settings = CLONES[clone]
    results = work / clone / "build"
    shutil.rmtree(results, ignore_errors=True)
    env = {"ENFILADE_ROOTS": str(TOP / "build/debian")} | os.environ | settings | {"LOCPATH": str(work), "CCACHE_DISABLE": "1"}
    printed = output(work / clone / "deploy" / script, target, env=env, umask=umask)
    shutil.rmtree(results / "toolchain")  # it is no result, and its files name their directory
    return results, printed


def files_in(directory):
    return sorted(path for path in directory.rglob("*") if path.is_file() and not path.is_symlink())


def hashes(directory):
    """A .buildinfo records when it was written, so that line is left out."""
    def content(path):
        return re.sub(rb"(?m)^Build-Date: .*\n", b"", path.read_bytes()) if path.suffix == ".buildinfo" else path.read_bytes()
    return {str(path.relative_to(directory)): hashlib.sha256(content(path)).hexdigest() for path in files_in(directory)}


def unpack(*files):
    directory = pathlib.Path(tempfile.mkdtemp(dir=work))
    for file in files:
        if file.suffix == ".deb":
            output("dpkg-deb", "--raw-extract", file, directory)
        else:
            output("tar", "-C", directory, "-xzf", file)
    return directory


def differences(first, second):
    """Names the files that differ or that only one directory has, and the files inside such packages and archives."""
    found = []
    for name in sorted({name for name, _ in hashes(first).items() ^ hashes(second).items()}):
        found.append(name)
        pair = first / name, second / name
        if name.endswith((".deb", ".tar.gz")) and all(file.exists() for file in pair):
            found += [f"{name}: {inner}" for inner in differences(*map(unpack, pair))]
    return found


def programs_in(directory):
    return [path for path in files_in(directory) if path.read_bytes().startswith(b"\x7fELF")]


def build_id(program):
    return re.search(r"Build ID: (\w+)", output("readelf", "--notes", program, stderr=subprocess.DEVNULL))[1]


def check_as_operator(package, sums):
    """Runs setup.md's check on a host that has one builder's package and the other's checksums. Returns the files that it rejects."""
    command, = re.findall(r"`(sha256sum [^`]+)`", (TOP / "deploy/manual/setup.md").read_text())
    host = tempfile.mkdtemp(dir=work)
    for file in (package, sums):
        shutil.copy(file, host)
    done = subprocess.run(command.replace("*.deb", f"*{package.suffix}"), shell=True, cwd=host, capture_output=True, text=True)
    assert done.stderr == "", done.stderr
    return done.stdout.split()[1::2]


class Builds(unittest.TestCase):
    def build_twice(self, script, target):
        (first, printed), (second, _) = [build(clone, script, target) for clone in CLONES]
        for file in map(pathlib.Path, re.findall(r"/\S+(?:\.deb|\.tar\.gz)$", printed, re.M)):
            with self.subTest("an operator accepts the first build with the checksums of the second", file=file.name):
                self.assertEqual(check_as_operator(file, second / file.relative_to(first).with_name("SHA256SUMS")), [])

        found = differences(first, second)
        with self.subTest("the builds are identical"):
            self.assertFalse(found, "these files differ:\n" + "\n".join(found))
        return first, printed

    def check_sums(self, directory, pattern):
        checked = output("sha256sum", "--check", "SHA256SUMS", cwd=directory, env=os.environ | {"LC_ALL": "C"})
        self.assertCountEqual(checked.splitlines(), [f"{file.name}: OK" for file in directory.glob(pattern)])

    def check_programs(self, programs, debug):
        """Each program is stripped, and the directory `debug` has its symbols. These record how it was compiled."""
        self.assertTrue(programs)
        symbols = {build_id(file): file for file in programs_in(debug)}
        self.assertEqual(set(symbols), set(map(build_id, programs)))
        for program in programs:
            self.assertNotIn(".debug_info", output("readelf", "--sections", "--wide", program), program)
            self.assertNotRegex(output("readelf", "--dynamic", program), "RPATH|RUNPATH", program)
            done = subprocess.run([TOP / "tests/check_program", "protections", symbols[build_id(program)]], capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, f"{program}: {done.stdout}{done.stderr}")

    def check_package(self, package, debug):
        programs = programs_in(unpack(package))
        if not programs:
            self.assertRegex(package.name, "^(enfilade-disks|libenfilade-dev)_")
            return
        symbols = unpack(debug / package.name.replace("_", "-dbgsym_", 1))
        self.check_programs(programs, symbols)

        has_llhttp = any("llhttp_execute" in output("nm", "--defined-only", file) for file in programs_in(symbols))
        self.assertRegex(output("dpkg-deb", "--field", package, "Static-Built-Using"), r"^node-undici \(= \S+\)$" if has_llhttp else r"\A\s*\Z")

    def check_packages(self, release):
        results, printed = self.build_twice("make-debs", release)
        out, debug = results / "debs" / release, results / "debug/debs" / release
        packages = sorted(out.glob("*.deb"))
        self.assertEqual(printed.splitlines(), list(map(str, packages)))
        self.assertEqual({file.name for file in out.iterdir()} - {file.name for file in packages},
                         {"SHA256SUMS", f"debian-{release}.buildinfo", "toolchain.packages"})

        record = (out / f"debian-{release}.buildinfo").read_text()
        self.assertIn("\n libc6-dev (= ", record)
        self.assertRegex((out / "toolchain.packages").read_text(), "(?m)^gcc_impl_")
        for directory in (out, debug):
            self.check_sums(directory, "*.deb")
            for digest in (directory / "SHA256SUMS").read_text().split()[::2]:
                self.assertIn(digest, record)

        commit = output("git", "rev-parse", "HEAD", cwd=work / "repository").strip()
        self.assertIn(commit, output("zcat", *unpack(packages[0]).glob("usr/share/doc/*/changelog*.gz")))

        for package in packages:
            with self.subTest(package.name):
                self.check_package(package, debug)

    def check_archive(self, architecture):
        results, printed = self.build_twice("make-archives", architecture)
        out, debug = results / "archives", results / "debug/archives"
        (archive,), (symbols,) = out.glob("*.tar.gz"), debug.glob("*.tar.gz")
        self.assertEqual(printed, output("sha256sum", archive))
        self.assertRegex((out / f"linux-{architecture}.packages").read_text(), rf"(?m)^libc6-dev:{architecture}\t\d")
        self.assertRegex((out / "toolchain.packages").read_text(), "(?m)^cmake-")
        for directory in (out, debug):
            self.check_sums(directory, "*.tar.gz")

        tree = unpack(archive) / "enfilade"
        preloaded = tree / "lib/no-openssl-config.so", tree / "lib/restore-environment.so"
        self.check_programs([*tree.glob("bin/enfilade*"), *tree.glob("libexec/*"), *preloaded], unpack(symbols))

        program = unpack(archive, symbols) / "enfilade/libexec/enfilade"
        self.assertIn("orchestrator/main.c", output("readelf", "--debug-dump=info,follow-links", "--dwarf-depth=1", program))

    def test_the_comparison_names_a_file_inside_an_archive(self):
        for name in ("one", "two"):
            (work / name).mkdir()
            (work / name / "same").write_text("same")
            (work / name / "other").write_text(name)
            output("tar", "--remove-files", "-czf", "a.tar.gz", "same", "other", cwd=work / name)
        (work / "two/extra").touch()
        self.assertEqual(differences(work / "one", work / "two"), ["a.tar.gz", "a.tar.gz: other", "extra"])

    def test_an_operator_notices_an_altered_or_added_package(self):
        built = pathlib.Path(tempfile.mkdtemp(dir=work))
        for name in ("one.deb", "two.deb"):
            (built / name).write_text(name)
        (built / "SHA256SUMS").write_text(output("sha256sum", "one.deb", "two.deb", cwd=built))
        self.assertEqual(check_as_operator(built / "one.deb", built / "SHA256SUMS"), [])

        for name in ("one.deb", "unlisted.deb"):
            (built / name).write_text("altered")
            self.assertEqual(check_as_operator(built / name, built / "SHA256SUMS"), [name])

    def test_packages_for_debian_12(self):
        self.check_packages("12")

    def test_packages_for_debian_13(self):
        self.check_packages("13")

    def test_archive_for_amd64(self):
        self.check_archive("amd64")

    def test_archive_for_arm64(self):
        self.check_archive("arm64")


if __name__ == "__main__":
    unittest.main(verbosity=2)
