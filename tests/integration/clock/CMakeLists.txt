enf_test(clock.jumps PYTHON jumps_test.py TIMEOUT 600 ENV ${SHIFT})
