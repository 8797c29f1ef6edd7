model walk.py team-grant-without-role
sha256 f45e977d419fc2a127480f8f5071e786cd2e29c5781f7f168179bf84b9f3bc09
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
