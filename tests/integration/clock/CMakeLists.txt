enf_test(clock.jumps PYTHON jumps_test.py UNSANITIZED TIMEOUT 600 ENV ${SHIFT})
enf_test(clock.dates PYTHON dates_test.py TIMEOUT 1800 ENV ${SHIFT})
