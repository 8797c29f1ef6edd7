# https_program: holds a secret with the Python package while it serves HTTPS. Arguments: CLIENT.YAML NAME DIRECTORY
import ctypes
import os
import sys

import https_host
import world


def main(config, name, directory):
    ctypes.CDLL(os.environ["ENFILADE_LIBRARY"])  # the package then finds it by its soname
    sys.path.insert(0, str(world.TOP / "orchestrator/python"))
    import enfilade

    clients = []
    print("pending errors:", https_host.pending_errors_around(lambda: clients.append(enfilade.Client(config))))
    with clients[0] as client, client.unseal(name) as secret:
        print("answered:", https_host.serve(directory))
        with client.unseal(name) as again:
            print("opened:", bytes(secret.data).decode(), "and", bytes(again.data).decode())


if __name__ == "__main__":
    main(*sys.argv[1:])
