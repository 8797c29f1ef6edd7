model walk.py links-off-signature-reach
sha256 73a050aee05428df4f8ea752ed0ea8c004f96aacf065666c75a86f1aa2e88e6b
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
