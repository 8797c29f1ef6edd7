# Limits the tokens that can be created in namespaces with the label enfilade/tokens=own. It needs Kubernetes 1.30.
# A pod needs the right to create tokens for its service account. Without this policy, that right also gives it a token for the
# API server that outlives the pod by years, and with which anybody can open the pod's secrets.
# Only kubelets are exempt, so `kubectl create token` and controllers that request tokens are refused in those namespaces.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: enfilade-tokens
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], operations: [CREATE], resources: [serviceaccounts/token]}
  matchConditions:
    - name: not-a-kubelet
      expression: "!(request.userInfo.username.startsWith('system:node:') && 'system:nodes' in request.userInfo.groups)"
  validations:
    - message: only a pod of this service account may create its tokens
      reason: Forbidden
      expression: request.userInfo.username == 'system:serviceaccount:' + request.namespace + ':' + request.name
    # The API server checks that the uid belongs to the named pod.
    - message: the token must be bound to the name and uid of the pod that requests it
      reason: Forbidden
      expression: >-
        object.spec.?boundObjectRef.?kind.orValue('') == 'Pod' &&
        object.spec.boundObjectRef.?uid.orValue('') in request.userInfo.?extra[?'authentication.kubernetes.io/pod-uid'].orValue([])
    - message: the token must last 600 seconds
      reason: Forbidden
      expression: object.spec.expirationSeconds == 600
    - message: the token must have one audience, in the format that enfilade-jwt uses
      reason: Forbidden
      expression: size(object.spec.audiences) == 1 && object.spec.audiences[0].matches('^enfilade:[A-Za-z0-9_-]{43}$')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: enfilade-tokens
spec:
  policyName: enfilade-tokens
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchLabels: {enfilade/tokens: own}
