#!/usr/bin/python3
# rebuild_test: compiles a client-only build and a subproject from a git URL, with the node's dependencies hidden.
import os
import shutil
import unittest

import installation
from installation import EXAMPLE, HERE, TOP, must, needed

BUILD_S = 600


class Whole(installation.Installed):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.bare = installation.without_the_nodes_packages(cls.tmp / "packages")

    def test_a_client_alone(self):
        build, prefix = self.tmp / "client", self.tmp / "client-usr"
        must("cmake", "-G", "Ninja", "-S", TOP, "-B", build, "-DCLIENT_ONLY=ON", "-DCMAKE_BUILD_TYPE=MinSizeRel", "-DWERROR=ON", env=self.bare)
        must("cmake", "--build", build, seconds=BUILD_S)
        must("cmake", "--install", build, "--prefix", prefix, "--strip")
        program, library = prefix / "bin/enfilade", next(prefix.rglob("libenfilade.so"))
        self.assertEqual(sorted(file.name for file in prefix.glob("*bin/enfilade*")), ["enfilade", "enfilade-admin", "enfilade-gpu-evidence"])
        self.assertIn("enfilade secret put", must(program, "secret", "put", "--help"))
        self.assertEqual(must(program, "open", "unlock", "--config", self.w.config()), "open sesame")
        workload = self.tmp / "workload"
        flags = must("pkg-config", "--static", "--cflags", "--libs", library.parent / "pkgconfig/enfilade.pc").split()
        must("cc", "-s", EXAMPLE, "-l:libenfilade.a", "-Wl,--as-needed,--gc-sections", *flags, "-o", workload)
        self.assert_opens(workload)
        for file in (program, library, workload):
            self.assertNotRegex(must("ldd", file), "lmdb|nng|p11|llhttp|curl|xml")
            self.assertIn("__assert_fail", must("nm", "-D", file))
            print(f"{file.name}: {file.stat().st_size // 1000} kB")
        for file in prefix.rglob("*"):
            for path in (TOP, build):
                self.assertFalse(file.is_file() and os.fsencode(f"{path}/") in file.read_bytes(), f"{file} names {path}")

    def test_a_subproject_from_a_git_url(self):
        repository, build = self.tmp / "enfilade.git", self.tmp / "host"
        for name in must(*installation.GIT, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0"):
            if (TOP / name).is_file():  # the sources as they stand, committed or not
                (repository / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(TOP / name, repository / name)
        for words in ("init -qb main", "add -A", "-c user.name=test -c user.email=test@example.test commit -qm sources"):
            must("git", *words.split(), cwd=repository)
        must("cmake", "-G", "Ninja", "-S", HERE / "host", "-B", build, f"-DURL={repository.as_uri()}", f"-DEXAMPLE={EXAMPLE}", env=self.bare)
        must("cmake", "--build", build, seconds=BUILD_S)
        for name in ("shared", "static"):
            self.assertEqual("libenfilade.so.0" in needed(build / name), name == "shared")
            self.assert_opens(build / name)


if __name__ == "__main__":
    unittest.main(verbosity=2)
