model walk.py links-off-tag-without-link
sha256 dc1485bf932bc8f312951522dbdfbbc1491e387e97319d10dd514231c8702fa1
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
