model walk.py team-holder-adds
sha256 054b443e3929226271a06fc3550d344d3ef3f64ecbb118d9382fba373ba286ec
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
