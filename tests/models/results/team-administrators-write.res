model walk.py team-administrators-write
sha256 1182c948dabdec5ebfc3b468b54c68f8451d195c531faacf706504a2d92d12c9
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
