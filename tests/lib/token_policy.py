# token_policy: checks deploy/kubernetes/token-policy.yaml, in a test that already runs a kube-apiserver.
import world
import yaml

ADMISSION = "/apis/admissionregistration.k8s.io/v1"
AUDIENCE = "enfilade:" + "aZ09_-" * 7 + "A"


def prepare(cluster):
    """Lets every service account create any token in two namespaces, so that only the policy can refuse."""
    for name, labels in (("unlabelled", {}), ("limited", {"enfilade/tokens": "own"})):
        rbac, named = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{name}", {"metadata": {"name": "tokens"}}
        cluster.must("POST", "/api/v1/namespaces", {"metadata": {"name": name, "labels": labels}})
        cluster.must("POST", f"{rbac}/roles", named | {"rules": [{"apiGroups": [""], "resources": ["serviceaccounts/token"], "verbs": ["create"]}]})
        cluster.must("POST", f"{rbac}/rolebindings", named | {"roleRef": {"kind": "Role", "name": "tokens"},
                                                              "subjects": [{"kind": "Group", "name": "system:serviceaccounts"}]})


def check(test, cluster):
    def reference(pod):
        uid = cluster.must("GET", f"/api/v1/namespaces/limited/pods/{pod}")["metadata"]["uid"]
        return {"apiVersion": "v1", "kind": "Pod", "name": pod, "uid": uid}

    def ask(token=None, namespace="limited", account="web", **changes):
        spec = {"audiences": [AUDIENCE], "expirationSeconds": 600, "boundObjectRef": own} | changes
        return cluster.request("POST", f"/api/v1/namespaces/{namespace}/serviceaccounts/{account}/token", {"spec": spec}, token or web)

    prepare(cluster)
    web, _, _ = (cluster.mounted_token("limited", pod, account) for pod, account in (("web-1", "web"), ("web-2", "web"), ("api-1", "api")))
    namesake = cluster.mounted_token("unlabelled", "web-1", "web")
    without_pod = cluster.must("POST", "/api/v1/namespaces/limited/serviceaccounts/web/token", {"spec": {}})["status"]["token"]
    own = reference("web-1")
    ten_years = {"audiences": None, "expirationSeconds": 10 * 365 * 86400, "boundObjectRef": None}
    refused = {
        "of this service account": [{"account": "api", "boundObjectRef": reference("api-1")}, {"token": namesake}, {"token": cluster.admin_token}],
        "must be bound": [ten_years, {"boundObjectRef": None}, {"boundObjectRef": reference("web-2")},
                          {"boundObjectRef": reference("web-2") | {"uid": None}}, {"token": without_pod}],
        "600 seconds": [{"expirationSeconds": 601}, {"expirationSeconds": None}],
        "one audience": [{"audiences": given} for given in (None, [AUDIENCE, "vault"], ["enfilade"], [AUDIENCE + "A"], [AUDIENCE[:-1]],
                                                            [AUDIENCE + "\n"], ["x" + AUDIENCE])]}
    cases = [(reason, case) for reason, listed in refused.items() for case in listed]
    world.until(lambda: all(ask(**case)[0] == 201 for _, case in cases), 60, "without the policy, the API server grants every request")

    policy, binding = yaml.safe_load_all((world.TOP / "deploy/kubernetes/token-policy.yaml").read_text())
    cluster.must("POST", f"{ADMISSION}/validatingadmissionpolicies?fieldValidation=Strict", policy)
    cluster.must("POST", f"{ADMISSION}/validatingadmissionpolicybindings?fieldValidation=Strict", binding)
    world.until(lambda: ask(**ten_years)[0] != 201, 60, "the API server applies the policy")

    for reason, case in cases:
        status, answer = ask(**case)
        test.assertEqual((status, reason in answer.decode()), (403, True), (case, answer))
    test.assertEqual(ask(boundObjectRef=own | {"name": "web-2"})[0], 409)
    for case in ({}, ten_years | {"token": cluster.kubelet_token}, ten_years | {"namespace": "unlabelled"}):
        status, answer = ask(**case)
        test.assertEqual(status, 201, (case, answer))
