model walk.py vouched-without-key
sha256 7cd38e194f649e9a833b7837578873083aa146cca027bf09efc2ce31d74e1d81
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
