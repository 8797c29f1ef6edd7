# Attesters against stand-ins of the interfaces that they use; enrolment of TPMs.
