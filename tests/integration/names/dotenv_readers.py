# dotenv_readers: asks Docker Compose, python-dotenv and npm's dotenv which variables a program gets from a file.
"""Each reader takes a list of paths. For each one it returns the variables, or None if it refuses the file."""
import importlib.util
import json
import re
import subprocess
import sys

import installed

COMPOSE, NODE = installed.require("docker-compose"), installed.require("node")
NODE_MODULES = installed.CONDA / "lib/node_modules"
if subprocess.check_output([COMPOSE, "version", "--short"]).startswith(b"1."):
    installed.missing("Docker Compose 2 or later")
if importlib.util.find_spec("dotenv") is None:
    installed.missing("python3-dotenv")
if not (NODE_MODULES / "dotenv").is_dir():
    installed.missing("npm's dotenv")

PYTHON_SCRIPT = """
import dotenv, json, sys
def read(path):
    try:
        return {key: value for key, value in dotenv.dotenv_values(path).items() if value is not None}
    except UnicodeDecodeError:
        return None
print(json.dumps([read(path) for path in sys.argv[1:]]))
"""
NODE_SCRIPT = """
const read = path => require("dotenv").config({path, processEnv: {}, quiet: true}).parsed;
console.log(JSON.stringify(process.argv.slice(1).map(read)));
"""


def python_dotenv(paths):
    return json.loads(subprocess.run([sys.executable, "-c", PYTHON_SCRIPT, *paths], env={}, capture_output=True, check=True).stdout)


def npm_dotenv(paths):
    return json.loads(subprocess.check_output([NODE, "-e", NODE_SCRIPT, *paths], env={"NODE_PATH": NODE_MODULES}))


def compose(paths):
    """One project has a service for each file. `config` needs no daemon, names the first file that it refuses, and doubles each $."""
    services = {f"s{i}": {"image": "none", "env_file": str(path)} for i, path in enumerate(paths)}
    while services:
        done = subprocess.run([COMPOSE, "-p", "test", "-f", "-", "config", "--format", "json"], input=json.dumps({"services": services}).encode(),
                              env={}, cwd=paths[0].parent, capture_output=True, check=False)
        if done.returncode == 0:
            services = json.loads(done.stdout.replace(b"$$", b"$"))["services"]
            break
        refused = re.search(r"failed to read (\S+): ", done.stderr.decode(errors="replace"))
        assert refused, done.stderr
        del services[f"s{[str(path) for path in paths].index(refused[1])}"]
    return [services[f"s{i}"].get("environment", {}) if f"s{i}" in services else None for i in range(len(paths))]


READERS = {"Compose": compose, "python-dotenv": python_dotenv, "npm's dotenv": npm_dotenv}
