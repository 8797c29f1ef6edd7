model walk.py sealed-policy-role-stolen
sha256 5aa1502f8dc740378d53ec7af8409e81bf402f485ee41058ada9ded49ff53a0d
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
