model walk.py key-decrypt-reach
sha256 12ec44a89de27b8ee28cc83176c511480c3a575b6382434ba5091a31f123632d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
