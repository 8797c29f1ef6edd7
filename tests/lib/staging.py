# staging: gives the team of a `teams.Teamed` network further policies, and the workload stage-1 that only they admit.
import yaml


def add_policies(w, **changes):
    """Adds the policy `staging`, and one more for each keyword. Its value replaces keys of the policy, and None deletes one."""
    w.enroll("stage-1", tpm=False)
    staging = yaml.safe_load(w.on("heidi", "policy", "new", "--defaults", "--workloads", "stage-*", "--evidence", "none", "--name", "staging").out)
    for name, keys in {"staging": {}, **changes}.items():
        policy = {key: value for key, value in (staging | {"name": name} | keys).items() if value is not None}
        (w.home("c1") / f"policies/{name}.yaml").write_text(yaml.safe_dump(policy, sort_keys=False, width=1000))
    w.change("alice", "bob", "heidi")
