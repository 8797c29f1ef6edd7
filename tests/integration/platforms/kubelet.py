# kubelet: a whole Kubernetes on one machine, with containerd and runc. It must run below kubelet-host.
import json
import os
import pathlib
import subprocess

import installed
import kube
import world

PROGRAMS = {name: installed.require(name) for name in ("containerd", "ctr", "runc", "kubelet", "kube-controller-manager", "kube-scheduler")}
PLUGINS = pathlib.Path("/usr/lib/cni")
HOST = "10.96.0.1"  # also the address of the Service `kubernetes`, so no kube-proxy is needed
PAUSE = "registry.test/pause:1"
# The loopback addresses of the test's nodes lead from a pod to its host.
ROUTED_BRIDGE = f"""#!/bin/sh -e
{PLUGINS}/bridge
[ "$CNI_COMMAND" != ADD ] || nsenter --net="$CNI_NETNS" sh -ec '
    echo 1 >/proc/sys/net/ipv4/conf/eth0/route_localnet
    ip route add 127.40.0.0/16 via {HOST} table local'
"""


class Cluster(kube.Cluster):
    def __init__(self, directory):
        super().__init__(directory, HOST, 443)
        self.programs |= PROGRAMS
        self.processes = []

    def ctr(self, *words):
        return subprocess.run([PROGRAMS["ctr"], "-n", "k8s.io", *words], check=True, stdout=subprocess.PIPE, text=True).stdout

    def start_containerd(self):
        cni = self.dir / "cni"
        cni.mkdir()
        for name in ("loopback", "host-local"):
            (cni / name).symlink_to(PLUGINS / name)
        (cni / "bridge").write_text(ROUTED_BRIDGE)
        (cni / "bridge").chmod(0o755)
        addresses = {"type": "host-local", "ranges": [[{"subnet": "10.96.0.0/24", "gateway": HOST}]]}
        (cni / "pods.conflist").write_text(json.dumps({"cniVersion": "1.0.0", "name": "pods",
                                                       "plugins": [{"type": "bridge", "bridge": "cni0", "ipam": addresses}]}))
        (self.dir / "containerd.toml").write_text(f"""version = 2
root = "{self.dir}/containerd"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{PAUSE}"
restrict_oom_score_adj = true # root may lack CAP_SYS_RESOURCE
disable_hugetlb_controller = true
cni = {{bin_dir = "{cni}", conf_dir = "{cni}"}}
""")
        self.processes.append(self.spawn("containerd", "-c", "containerd.toml"))
        world.until(pathlib.Path("/run/containerd/containerd.sock").exists, 60, "containerd listens")

    def start_node(self):
        """Call it when the API server is ready."""
        (self.dir / "kubelet.json").write_text(json.dumps({
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "cgroupDriver": "cgroupfs",
            "cgroupRoot": os.environ["KUBELET_CGROUP"], "failSwapOn": False, "oomScoreAdj": 0, "protectKernelDefaults": True,
            "makeIPTablesUtilChains": False, "maxOpenFiles": 4096, "resolvConf": "", "imageGCHighThresholdPercent": 100,
            "evictionHard": {"memory.available": "10Mi"}, "authorization": {"mode": "AlwaysAllow"},
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}}))
        alone = [f"--kubeconfig={self.kubeconfig('controllers.conf')}", "--leader-elect=false", "--secure-port=0"]
        self.processes += [
            self.spawn("kube-controller-manager", *alone, "--root-ca-file=tls.crt", "--node-monitor-grace-period=10m"),
            self.spawn("kube-scheduler", *alone),
            self.spawn("kubelet", f"--kubeconfig={self.kubeconfig('kubelet.conf', self.kubelet_token)}", "--config=kubelet.json",
                       f"--root-dir={self.dir}/kubelet", f"--node-ip={HOST}")]

    def start(self, *flags, wait=True):
        super().start("--kubelet-preferred-address-types=InternalIP", *flags, wait=wait)

    def rotate_key(self):
        """New tokens are signed with a new key, and the API server still accepts those that pods have."""
        self.stop_api()
        (self.dir / "sa.key").rename(self.dir / "old.key")
        self.new_signing_key()
        self.start("--service-account-key-file=old.key")

    def close(self):
        """The pods end with the namespaces of kubelet-host."""
        for process in self.processes:
            process.kill()
            process.wait()
        super().close()
