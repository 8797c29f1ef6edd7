#!/usr/bin/python3
# install_test: installs Enfilade as the README and the manual say, and uses it from outside the checkout.
"""It runs in its own mount and network namespaces, with an empty /usr/local and an /etc whose changes stay private."""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import tomllib
import unittest

import installed
import world
from installation import BUILD, TOP, must
from story import story

NAMESPACES = ["unshare", "--mount", "--net"]
URL = "https://git.example.org/enfilade.git"  # git replaces it with a local path
IMPORT = "import enfilade; print(enfilade.Client.__name__)"
C_PROGRAM = '#include <enfilade.h>\nint main(void) { return enf_version() != ENF_VERSION; }\n'
GO_PROGRAM = 'package main\nimport enfilade "{}"\nfunc main() {{ _, minor, _ := enfilade.LibraryVersion(); println(minor > 0) }}\n'


@story
class Install(unittest.TestCase):
    """The cases build on one another."""

    @classmethod
    def setUpClass(cls):
        cls.tmp = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="enf-install-")))
        cls.env = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": str(cls.tmp),
                   "GIT_ALLOW_PROTOCOL": "file:https", "TMPDIR": str(cls.tmp)}
        etc = cls.tmp / "etc"
        etc.mkdir()
        must("cp", "-a", *pathlib.Path("/etc").glob("ld.so.*"), "/etc/alternatives", "/etc/passwd", "/etc/group", etc)
        must("mount", "--bind", etc, "/etc")
        for directory in filter(os.path.isdir, ("/usr/local", "/var/cache/ldconfig")):
            must("mount", "-t", "tmpfs", "empty", directory)
        must("ldconfig", "-X", env=cls.env)

        repository = cls.tmp / "repository"
        for part in ("python", "go", "golang"):
            shutil.copytree(TOP / "orchestrator" / part, repository / "orchestrator" / part, symlinks=True)
        shutil.copy(TOP / "pyproject.toml", repository)
        (cls.tmp / ".gitconfig").write_text(f'[user]\nname = a\nemail = a@example.org\n[url "file://{repository}"]\n'
                                            f'insteadOf = {URL}\ninsteadOf = {URL.removesuffix(".git")}\n')
        for words in (("init", "-q"), ("add", "."), ("commit", "-qm", "a copy")):
            must("git", *words, cwd=repository, env=cls.env)
        cls.commit = must("git", "rev-parse", "HEAD", cwd=repository, env=cls.env).strip()

    def python(self):
        return world.execute([sys.executable, "-c", IMPORT], {**self.env, "PYTHONPATH": str(self.tmp / "site")}, cwd=self.tmp)

    def install(self, prefix, **env):
        return must("cmake", "--install", BUILD / "orchestrator", "--prefix", prefix, env={**self.env, **env})

    def step_1_pip_installs_from_a_git_url_and_the_package_says_what_it_lacks(self):
        outer, inner = (tomllib.loads((place / "pyproject.toml").read_text()) for place in (TOP, TOP / "orchestrator/python"))
        del outer["tool"]["setuptools"]["package-dir"]
        self.assertEqual(outer, inner)
        must(sys.executable, "-m", "pip", "install", "--no-index", "--no-build-isolation", "--target", self.tmp / "site", f"git+{URL}@{self.commit}",
             env=self.env, cwd=self.tmp)
        self.assertRegex(self.python().err, "ImportError: .* which pip does not install.*libenfilade0")

    def step_2_python_finds_a_library_that_the_linkers_cache_lacks(self):
        self.assertIn(f"{self.tmp}/opt/lib in LD_LIBRARY_PATH", self.install(self.tmp / "opt"))
        self.assertNotIn("Running ldconfig", self.install("/usr/local", DESTDIR="/."))
        self.assertEqual(self.python().out, "Client\n")

    def step_3_a_c_program_runs_after_an_installation_into_usr_local(self):
        (self.tmp / "main.c").write_text(C_PROGRAM)
        must("sh", "-c", "cc main.c $(pkg-config --cflags --libs enfilade) -o main", env=self.env, cwd=self.tmp)
        self.assertIn("libenfilade.so.0: cannot open", world.execute([self.tmp / "main"], self.env).err)
        self.install("/usr/local")
        must(self.tmp / "main", env=self.env)

    def step_4_go_gets_the_package_from_a_git_url(self):
        module, package = self.tmp / "module", URL.removeprefix("https://") + "/orchestrator/golang"
        module.mkdir()
        (module / "main.go").write_text(GO_PROGRAM.format(package))
        env = {**self.env, "GOPRIVATE": "git.example.org", "GOPROXY": "off", "GOFLAGS": "-modcacherw"}
        for words in (("mod", "init", "workload"), ("get", f"{package}@{self.commit}"), ("build",)):
            must("go", *words, env=env, cwd=module)
        self.assertNotIn("replace", (module / "go.mod").read_text())
        self.assertEqual(world.execute([module / "workload"], self.env).err, "true\n")
        self.assertEqual(*({file.name for file in (TOP / "orchestrator" / name).glob("*.go")} for name in ("go", "golang")))


if __name__ == "__main__":
    if sys.argv[1:2] == ["--inside"]:
        assert os.readlink("/proc/self/ns/mnt") != sys.argv[2], "it must not change the machine's own mounts"
        unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
    installed.require("go")
    if os.geteuid() != 0 or subprocess.run([*NAMESPACES, "true"], check=False).returncode != 0:
        print("skipped: needs root and namespaces")
        sys.exit(77)
    os.execvp(NAMESPACES[0], [*NAMESPACES, sys.executable, __file__, "--inside", os.readlink("/proc/self/ns/mnt"), *sys.argv[1:]])
