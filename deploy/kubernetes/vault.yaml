# Vault with the bridge as an init container that keeps running, which needs Kubernetes 1.29. Set the images and the key's name.
# The pod uses the identity of its host, so enrol the hosts and give them the label below.
# Warning: the bridge mounts the host's key and uses its TPM, so it can open every secret that the host can, not only the one in --key.
# It is also privileged. Whoever can replace its image, run a command in it or create pods in its namespace gains the same access,
# and root on the host. Give Vault a namespace of its own, and hosts that no other policy admits.
apiVersion: v1
kind: ConfigMap
metadata:
  name: vault
data:
  vault.hcl: |
    storage "file" {
      path = "/vault/file"
    }
    listener "tcp" {
      address       = "[::]:8200"
      tls_cert_file = "/vault/tls/tls.crt"
      tls_key_file  = "/vault/tls/tls.key"
    }
    seal "transit" {
      address    = "unix:///run/enfilade-bridge/vault/socket"
      mount_path = "transit/"
      key_name   = "shop/vault"
    }
    disable_mlock = true
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: vault
spec:
  serviceName: vault
  selector:
    matchLabels: {app: vault}
  template:
    metadata:
      labels: {app: vault}
    spec:
      nodeSelector: {enfilade/enrolled: "true"}
      automountServiceAccountToken: false
      initContainers:
        - name: bridge
          image: registry.example/enfilade-bridge:0.11
          restartPolicy: Always
          args: [vault, --socket, /run/enfilade-bridge/vault/socket, --key, shop/vault, --user, "100"]
          startupProbe:
            exec: {command: [test, -S, /run/enfilade-bridge/vault/socket]}
            periodSeconds: 1
            failureThreshold: 60
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          securityContext:
            privileged: true # to open the TPM; with a device plugin, the capability IPC_LOCK is enough
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: socket, mountPath: /run/enfilade-bridge/vault}
            - {name: enfilade, mountPath: /etc/enfilade, readOnly: true}
            - {name: state, mountPath: /var/lib/enfilade-agent}
      containers:
        - name: vault
          image: hashicorp/vault:2.0.1
          command: [vault, server, -config=/vault/config/vault.hcl]
          securityContext: {runAsUser: 100, runAsGroup: 1000, allowPrivilegeEscalation: false}
          volumeMounts:
            - {name: socket, mountPath: /run/enfilade-bridge/vault, readOnly: true}
            - {name: config, mountPath: /vault/config}
            - {name: tls, mountPath: /vault/tls}
            - {name: data, mountPath: /vault/file}
      securityContext: {fsGroup: 1000}
      volumes:
        - {name: socket, emptyDir: {medium: Memory}}
        - {name: enfilade, hostPath: {path: /etc/enfilade, type: Directory}}
        - {name: state, hostPath: {path: /var/lib/enfilade-agent, type: DirectoryOrCreate}}
        - {name: config, configMap: {name: vault}}
        - {name: tls, secret: {secretName: vault-tls}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
