# An application without a shell that gets its secrets as environment variables. The init container copies Enfilade's archive into a
# volume, from which `enfilade run` starts the application. Set its name, both images, the lines with --env and the application's command.
# It needs the image of archive.Dockerfile, and the ConfigMap that `enfilade enroll --configmap` prints.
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
apiVersion: apps/v1
kind: Deployment
metadata: {name: APP}
spec:
  selector:
    matchLabels: {app: APP}
  template:
    metadata:
      labels: {app: APP}
    spec:
      serviceAccountName: APP
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: enfilade
          image: registry.example/enfilade-archive:0.11
          command: [cp, -RT, /opt/enfilade, /enfilade/archive]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: enfilade-programs, mountPath: /enfilade}
      containers:
        - name: APP
          image: registry.example/APP:1
          command:
            - /enfilade/archive/bin/enfilade
            - run
            - --config=/etc/enfilade/client.yaml
            - --allow-swap # a pod cannot raise its limit of locked memory
            - --env=DB_PASSWORD=shop/APP/db
            - --exec
            - --
            - /app/server
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            runAsUser: 1000
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: enfilade-programs, mountPath: /enfilade, readOnly: true}
            - {name: enfilade-config, mountPath: /etc/enfilade, readOnly: true}
            - {name: enfilade-tmp, mountPath: /tmp}
      volumes:
        - {name: enfilade-programs, emptyDir: {}}
        - {name: enfilade-config, configMap: {name: enfilade}}
        - {name: enfilade-tmp, emptyDir: {medium: Memory}}
