model walk.py tpm-repair-changes-policy
sha256 dcf53d310cfcd466a73a9de652dd74b8a7f4aaa0aab060f802dcd6ee0dc0e498
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict attack
