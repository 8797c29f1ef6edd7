# The namespace of a team's applications. Set its name. The label makes token-policy.yaml apply to it.
---
apiVersion: v1
kind: Namespace
metadata:
  name: shop
  labels: {enfilade/tokens: own}
