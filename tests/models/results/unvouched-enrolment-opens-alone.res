model walk.py unvouched-enrolment-opens-alone
sha256 68184289db17292e5549b029225656dc7aa095988ae70000a36ffc736d19adb9
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
