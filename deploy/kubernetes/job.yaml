# A Job that reads its secrets from /run/enfilade/secrets. Set its name, both images and the lines with --file.
# Its init container exits, so the Job fails if a secret does not open. A sidecar would be restarted for ever.
# It needs the ConfigMap that `enfilade enroll --configmap` prints.
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: APP}
---
# Each node wants a new token. token-policy.yaml limits this right to the tokens that Enfilade needs.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: APP-token}
rules:
  - {apiGroups: [""], resources: [serviceaccounts/token], resourceNames: [APP], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: APP-token}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: APP-token}
subjects:
  - {kind: ServiceAccount, name: APP}
---
apiVersion: batch/v1
kind: Job
metadata: {name: APP}
spec:
  backoffLimit: 2
  template:
    metadata:
      labels: {app: APP}
    spec:
      restartPolicy: Never
      serviceAccountName: APP
      securityContext:
        fsGroup: 2000 # any number; the containers read the files as members of this group
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: enfilade
          image: registry.example/enfilade:0.11
          args:
            - run
            - --write-to=/run/enfilade/secrets
            - --group-readable
            - --allow-swap # a pod cannot raise its limit of locked memory, and its files are not locked either
            - --file=db.password=shop/APP/db
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: enfilade-secrets, mountPath: /run/enfilade}
            - {name: enfilade-config, mountPath: /etc/enfilade, readOnly: true}
            - {name: enfilade-tmp, mountPath: /tmp}
      containers:
        - name: APP
          image: registry.example/APP:1
          securityContext:
            runAsUser: 1000
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: enfilade-secrets, mountPath: /run/enfilade, readOnly: true}
      volumes:
        - {name: enfilade-secrets, emptyDir: {medium: Memory}}
        - {name: enfilade-config, configMap: {name: enfilade}}
        - {name: enfilade-tmp, emptyDir: {medium: Memory}}
