model walk.py links-off-e-may-be-a-key
sha256 e25a605644e23fc3b481d1b4ff179aae0f89475bad1dda94ccad319589e10fbe
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
