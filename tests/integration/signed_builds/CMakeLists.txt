enf_test(signed_builds.tpm PYTHON tpm_test.py TIMEOUT 900)
enf_test(signed_builds.page PYTHON page_test.py UNSANITIZED TIMEOUT 900)
