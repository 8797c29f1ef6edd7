enf_test(policy.commands PYTHON commands_test.py LABELS policy quick TIMEOUT 600 ENV ENFILADE_LONG=${LONG})
enf_test(policy.examples PYTHON examples_test.py LABELS policy quick TIMEOUT 600 ENV ENFILADE_LONG=${LONG})
enf_test(policy.walk PYTHON walk_test.py LABELS policy integration quick TIMEOUT 600 ENV ENFILADE_LONG=${LONG})
