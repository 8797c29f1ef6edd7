# Publishes the keys with which this cluster signs its tokens, and fails unless they verify its own token.
# Set the image, and create the Secret `issuer` with these entries:
#   key.pem      the key that policies list under `issuer_keys`, which must have no role in the network
#   name         the `name` under `issuer_keys`
#   invitation   what `enfilade invite` prints; replace it when the nodes that it names have left
# That key can forge any token of this cluster. Keep no copy of it, use it for no other cluster, and let only the cluster's
# administrators read Secrets or create pods in this namespace. That includes controllers that read all Secrets.
---
apiVersion: v1
kind: Namespace
metadata:
  name: enfilade
  labels: {pod-security.kubernetes.io/enforce: restricted}
---
# It needs no Role, because every service account may read the cluster's public keys.
apiVersion: v1
kind: ServiceAccount
metadata: {name: issuer, namespace: enfilade}
---
apiVersion: v1
kind: List
items:
  - apiVersion: batch/v1
    kind: CronJob
    metadata: {name: issuer, namespace: enfilade}
    spec:
      schedule: "*/5 * * * *" # nodes refuse the tokens of a new key until the next run
      concurrencyPolicy: Forbid
      successfulJobsHistoryLimit: 1
      jobTemplate:
        spec: &job
          activeDeadlineSeconds: 240
          backoffLimit: 2
          template:
            spec:
              serviceAccountName: issuer
              restartPolicy: Never
              securityContext:
                runAsNonRoot: true
                runAsUser: 65532
                seccompProfile: {type: RuntimeDefault}
              containers:
                - name: publish
                  image: registry.example/enfilade:0.11
                  workingDir: /tmp
                  env:
                    # Set it if the API server does not list the signing key, as on EKS. It must use HTTPS, and gets no token.
                    # Whoever controls this address can open the secrets of this cluster's pods.
                    - {name: JWKS_URL, value: ""}
                    - {name: ENFILADE_ALLOW_SWAP, value: "1"} # a pod cannot raise its limit of locked memory
                  command:
                    - sh
                    - -euc
                    - |
                      account=/var/run/secrets/kubernetes.io/serviceaccount
                      host=$KUBERNETES_SERVICE_HOST
                      case $host in *:*) host="[$host]" ;; esac
                      download() {
                          sed 's/^/Authorization: Bearer /' $account/token |
                              curl -fsS --noproxy '*' --max-time 30 --cacert $account/ca.crt -H @- "https://$host:$KUBERNETES_SERVICE_PORT$1"
                      }
                      download /.well-known/openid-configuration >discovery.json
                      case ${JWKS_URL:-} in
                      '') download /openid/v1/jwks ;;
                      https://*) curl -fsS --globoff --max-time 30 "$JWKS_URL" ;;
                      *) echo 'JWKS_URL must begin with https://' >&2; exit 2 ;;
                      esac >jwks.json
                      issuer=$(sed 's/.*"issuer": *"\([^"]*\)".*/\1/' discovery.json)

                      # The mounted key belongs to root, and enfilade refuses a key that other users can read.
                      install -m 600 /etc/issuer/key.pem key.pem
                      name=$(cat /etc/issuer/name)
                      enfilade connect "$(cat /etc/issuer/invitation)" --config ./client.yaml --name "$name" --json
                      enfilade issuer publish --config ./client.yaml --name "$name" --issuer "$issuer" --jwks jwks.json --token $account/token
                  terminationMessagePolicy: FallbackToLogsOnError
                  resources:
                    requests: {cpu: 10m, memory: 32Mi}
                  securityContext:
                    allowPrivilegeEscalation: false
                    capabilities: {drop: [ALL]}
                    readOnlyRootFilesystem: true
                  volumeMounts:
                    - {name: issuer, mountPath: /etc/issuer, readOnly: true}
                    - {name: tmp, mountPath: /tmp}
              volumes:
                - {name: issuer, secret: {secretName: issuer}}
                - {name: tmp, emptyDir: {medium: Memory}}
  # The first pods need not wait for the schedule.
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: issuer-first, namespace: enfilade}
    spec:
      <<: *job
      ttlSecondsAfterFinished: 60
