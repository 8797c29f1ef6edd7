# A static pod that serves KMS v2 to the API server of its host. Set the image and the key's name, and copy this file to
# /etc/kubernetes/manifests on every host of the control plane. The host must be enrolled.
# Warning: the pod mounts the host's key and uses its TPM, so it can open every secret that the host can, not only the one in --key.
# It is also privileged. Whoever can replace its image or run a command in it gains the same access, and root on the host.
apiVersion: v1
kind: Pod
metadata:
  name: enfilade-bridge
  namespace: kube-system
  labels: {component: enfilade-bridge, tier: control-plane}
spec:
  hostNetwork: true # the pod network does not exist before the API server runs
  priorityClassName: system-node-critical
  automountServiceAccountToken: false
  containers:
    - name: bridge
      image: registry.example/enfilade-bridge:0.11
      args: [kms, --socket, /run/enfilade-bridge/kms/socket, --key, shop/kubernetes, --hold, 1h, --refresh, 15m]
      resources:
        requests: {cpu: 10m, memory: 32Mi}
      securityContext:
        privileged: true # to open the TPM; a static pod cannot rely on a device plugin
        readOnlyRootFilesystem: true
      volumeMounts:
        - {name: socket, mountPath: /run/enfilade-bridge/kms}
        - {name: config, mountPath: /etc/enfilade, readOnly: true}
        - {name: state, mountPath: /var/lib/enfilade-agent}
  volumes:
    - {name: socket, hostPath: {path: /run/enfilade-bridge/kms, type: DirectoryOrCreate}}
    - {name: config, hostPath: {path: /etc/enfilade, type: Directory}}
    - {name: state, hostPath: {path: /var/lib/enfilade-agent, type: DirectoryOrCreate}}
