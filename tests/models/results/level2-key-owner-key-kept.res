model walk.py level2-key-owner-key-kept
sha256 c54c6d67c79fcbdccf103fb27ea47b9ec3e95afddbc1813acfbcb633d204703c
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
