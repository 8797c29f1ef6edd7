model walk.py sealed-policy-role-stolen-no-consent
sha256 42a3453b1193dc5bb85592f7f49c632ba84daee967d7a6168de28ed50e79981a
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
