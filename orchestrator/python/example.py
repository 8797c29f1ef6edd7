"""A program that opens its secret itself: python3 example.py CLIENT.YAML NAME"""
import sys

import enfilade


def print_visit(visit: enfilade.Visit) -> None:
    print(f"stage {visit.stage}, node {visit.node}: {'released its share' if visit.result == 'ok' else visit.detail}")


def main(config: str, name: str) -> int:
    options = enfilade.Options(deadline=10, on_visit=print_visit, on_notice=lambda notice: print(notice.text, file=sys.stderr))
    try:
        with enfilade.Client(config) as client, client.unseal(name, options) as secret:
            print(f"opened {len(secret.data)} bytes, version {secret.version}")  # use secret.data here
    except enfilade.Error as error:
        print(f"{error.name}: {error}", file=sys.stderr)
        if error.retry:
            print(f"this may be temporary: try again in {error.retry_after:g} s", file=sys.stderr)
        return error.exit_code
    return 0


if __name__ == "__main__":
    if len(sys.argv) != 3:
        print(__doc__, file=sys.stderr)
        sys.exit(2)
    sys.exit(main(*sys.argv[1:]))
