# test-secrets.yaml: the values that the tests get. Never put a real secret here.
db: open sesame
