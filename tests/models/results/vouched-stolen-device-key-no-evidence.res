model walk.py vouched-stolen-device-key-no-evidence
sha256 f944709f79c3686a9767bb41716357f954e182f150fc1dc6557e039a0fb0931d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
