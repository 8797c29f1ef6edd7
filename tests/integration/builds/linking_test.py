#!/usr/bin/python3
# linking_test: programs are built against the installed library in every way that the manual names, and those built for the last release run.
"""Controls: the inner archives do clash with a program's names; abidiff does find a field that has moved; another interface is refused."""
import json
import os
import pathlib
import re
import shutil
import unittest

import installation
import releases
from installation import BUILD, EXAMPLE, HERE, TOP, defined, must, needed, world

HEADER = (TOP / "orchestrator/enfilade.h").read_text()
DECLARED = set(re.findall(r"(?m)^ENF_API [^(]*\b(enf_\w+)\(", HEADER))
GROWTH = re.compile(r"|.* summary: .*|'struct enf_\w+ at .*' changed:|type size changed from .*|\d+ data member insertions?:|'.*', at offset \d+ .*")


class Linking(installation.Installed):
    maxDiff = None

    def configure(self, name, *options, env=None):
        return world.execute(["cmake", "-G", "Ninja", "-S", HERE / "host", "-B", self.tmp / name, f"-DEXAMPLE={EXAMPLE}",
                              f"-DCMAKE_PREFIX_PATH={self.prefix}", *options], env)

    def test_both_libraries_show_what_the_header_declares_and_nothing_else(self):
        self.assertGreater(len(DECLARED), 10)
        self.assertEqual(defined(self.lib / "libenfilade.a", "-g"), DECLARED)
        shown = defined(self.lib / "libenfilade.so", "-D")
        self.assertEqual({name.partition("@")[0] for name in shown}, DECLARED)
        earlier = [set(re.findall(r"(?m)^ENF_API [^(]*\b(enf_\w+)\(", must(*installation.GIT, "show", f"{commit}:orchestrator/enfilade.h")))
                   for commit in releases.COMMITS.values()]
        self.assertEqual(shown, {f"{name}@@ENFILADE_0.{1 + sum(name not in names for names in earlier)}" for name in DECLARED})

    def test_programs_and_library_are_hardened(self):
        for file in [self.lib / "libenfilade.so", *world.BIN.glob("enfilade*")]:
            with self.subTest(file.name):
                said = must("readelf", "-Wdl", file)
                self.assertIn("GNU_RELRO", said)
                self.assertIn("BIND_NOW", said)
                self.assertRegex(said, r"GNU_STACK .* RW  ")
                self.assertIn("file type is DYN", said)

    @unittest.skipUnless(os.environ["ENFILADE_TYPE"] == "Release", "other builds may name their sources")
    def test_a_release_names_no_source_path(self):
        for file in [self.lib / "libenfilade.so", self.lib / "libenfilade.a", *world.BIN.iterdir()]:
            for path in (TOP, BUILD):
                self.assertFalse(os.fsencode(f"{path}/") in file.read_bytes(), f"{file} names {path}")

    def test_static_by_pkg_config_in_a_program_that_has_all_our_inner_names(self):
        inner = sorted(BUILD.glob("[cop]*/**/libenf_*.a"))
        names = {name for archive in inner for name in defined(archive, "-g") if name.isidentifier()} - DECLARED
        self.assertIn("secret_new", names)
        own, program = self.tmp / "own.s", self.tmp / "static"  # whoever calls one of these crashes
        own.write_text("".join(f".data\n.globl {name}\n{name}: .long 0\n" for name in names) + '.section .note.GNU-stack,""\n')
        flags = self.pkg_config("--static", "--cflags", "--libs")
        must("cc", EXAMPLE, own, "-l:libenfilade.a", "-Wl,--as-needed", *flags, "-o", program)
        self.assertNotIn("libenfilade.so.0", needed(program))
        self.assert_opens(program)
        plain = world.execute(["cc", EXAMPLE, own, "-Wl,--whole-archive", BUILD / "common/base/libenf_base.a", "-Wl,--no-whole-archive",
                               *flags, "-o", program])
        self.assertIn("multiple definition", plain.err)

    def test_pkg_config_needs_no_other_package(self):
        alone = {**os.environ, "PKG_CONFIG_LIBDIR": str(self.lib / "pkgconfig")}
        self.assertIn("-lenfilade", must("pkg-config", "--cflags", "--libs", "enfilade", env=alone))

    def test_the_header_stands_alone_in_c99_and_in_cxx(self):
        for language, standard in (("c", "c99"), ("c++", "c++11")):
            must("clang-22", "-x", language, f"-std={standard}", "-Wall", "-Wextra", "-Wpedantic", "-Werror", "-fsyntax-only",
                 self.prefix / "include/enfilade.h")

    def test_find_package(self):
        major, minor, patch = (int(re.search(rf"#define ENF_VERSION_{part} (\d+)", HEADER)[1]) for part in ("MAJOR", "MINOR", "PATCH"))
        release, number = f"{major}.{minor}.{patch}", major * 10000 + minor * 100 + patch
        for want, is_found in ((f"1.{number + 1}", False), ("2", False), (f"0.{minor + 1}", False), ("", True), (release, True),
                               (f"1.{number}", True), ("1", True)):
            with self.subTest(want):
                done = self.configure("found", f"-DWANT={want}")
                self.assertIn(f"interface 1.{number}, release {release}" if is_found else "compatible with requested version",
                              " ".join((done.out + done.err).split()))
        must("ninja", "-C", self.tmp / "found")
        for name in ("shared", "static"):
            self.assertEqual("libenfilade.so.0" in needed(self.tmp / "found" / name), name == "shared")
            self.assert_opens(self.tmp / "found" / name)

    def test_a_subproject_keeps_to_itself(self):
        """What would be compiled; whole_test compiles it."""
        env = installation.without_the_nodes_packages(self.tmp / "for-subproject")
        done = self.configure("around", f"-DFOLDER={TOP}", "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON", env=env)
        self.assertEqual((done.code, done.err), (0, ""))
        commands = json.loads((self.tmp / "around/compile_commands.json").read_text())
        theirs = [c["command"] for c in commands if c["file"] == str(EXAMPLE)]
        ours = [c for c in commands if c["file"] != str(EXAMPLE)]
        self.assertEqual((len(theirs), len(ours) > 100), (2, True))
        for command in theirs:
            folder, = re.findall(r" (?:-I|-isystem )(\S+)", command)
            self.assertEqual(os.listdir(folder), ["enfilade.h"])
            self.assertNotRegex(command, r" -W| -O|_GNU_SOURCE|-UNDEBUG")
        for c in ours:
            self.assertRegex(c["command"], r"-DNDEBUG .*-UNDEBUG")
            self.assertNotRegex(c["command"], r"MUTANTS|/node/|/cli/|/admin/")

    def test_a_client_is_configured_without_the_nodes_packages(self):
        configure = ["cmake", "-G", "Ninja", "-S", TOP, "-B", self.tmp / "client"]
        env = installation.without_the_nodes_packages(self.tmp / "for-client")
        self.assertIn("lmdb", world.execute([*configure, "-DTESTS=OFF"], env).out.rpartition("Checking for")[2])
        must(*configure, "-DCLIENT_ONLY=ON", env=env)
        self.assertNotRegex((self.tmp / "client/CMakeCache.txt").read_text(), "NNG_|LLHTTP")
        must("ninja", "-C", self.tmp / "client", "-n")

    # ---- the last release

    def last_sources(self):
        sources = self.tmp / "last"
        if not sources.exists():
            sources.mkdir()
            must(*installation.GIT, "archive", "-o", sources / "tar", releases.COMMITS[releases.LAST], "common", "proto", "orchestrator",
                 "deploy/examples/workload.c")
            must("tar", "-xf", "tar", cwd=sources)
            (sources / "generate.cmake").write_text("cmake_minimum_required(VERSION 4.4)\ninclude(proto/message_structs.cmake)\n"
                                                    "enf_message_structs(proto/enfilade.proto proto/message_structs.h)\n")
            must("cmake", "-P", "generate.cmake", cwd=sources)
        return sources

    def last_library(self, name, edit=("", "")):
        """Builds the interface of that release with debug information, and returns its directory. What the interface calls stays undefined,
        so the library cannot be loaded. `edit` replaces a text in the public header."""
        sources, folder = self.last_sources() / "orchestrator", self.tmp / f"{name}-library"
        (folder / "orchestrator").mkdir(parents=True)
        (folder / "orchestrator/enfilade.h").write_text((sources / "enfilade.h").read_text().replace(*edit))
        must("cc", "-g", "-shared", "-fPIC", "-D_GNU_SOURCE", "-I", folder, "-I", sources.parent, sources / "api.c", *sources.glob("api/*.c"),
             "-Wl,-soname,libenfilade.so.0", f"-Wl,--version-script={sources / 'libenfilade.map'}",
             "-o", folder / "libenfilade.so")
        return folder

    def test_its_example_program_runs(self):
        old = self.last_library("old")
        must("cc", self.last_sources() / "deploy/examples/workload.c", "-I", old / "orchestrator", "-L", old, "-lenfilade",
             "-Wl,--allow-shlib-undefined", "-o", old / "workload")
        self.assertIn("ENFILADE_", must("readelf", "-V", old / "workload"))
        self.assertEqual(self.assert_opens(old / "workload", self.env).err, "")

    def breaks(self, name, edit=("", "")):
        """Returns what abidiff finds between that release and today's library, apart from structs that have grown. Its own suppression
        for those would hide every other change in them."""
        old = self.last_library(name, edit)
        header = (old / "orchestrator/enfilade.h").read_text()
        self.assertEqual(len(defined(old / "libenfilade.so", "-D")), header.count("\nENF_API "), "the comparison covers every function")

        done = world.execute(["abidiff", "--no-added-syms", "--leaf-changes-only", "--suppressions", HERE / "abi.suppressions",
                              old / "libenfilade.so", os.environ["ENFILADE_TYPED_LIBRARY"]])
        self.assertIn(done.code, (0, 4, 12), done.err)
        return [line.strip() for line in done.out.splitlines() if not GROWTH.fullmatch(line.strip())]

    def test_abidiff_finds_nothing_but_additions(self):
        self.assertTrue(shutil.which("abidiff"), "apt-get install abigail-tools")
        self.assertEqual(defined(pathlib.Path(os.environ["ENFILADE_TYPED_LIBRARY"]), "-D"), defined(self.lib / "libenfilade.so", "-D"))
        self.assertEqual(self.breaks("same"), [])

        self.assertIn("offset changed", str(self.breaks("moved", ("*stage, *node;", "*node, *stage;"))))
        self.assertIn("entry_index", str(self.breaks("narrow", ("uint64_t entry_index", "uint32_t entry_index"))))


if __name__ == "__main__":
    unittest.main(verbosity=2)
