enf_test(chains.walks PYTHON walks_test.py ENV ENFILADE_BUILDS=${BUILDS})
enf_test(chains.named PYTHON named_test.py)
enf_test(chains.owner PYTHON owner_test.py)
