model walk.py template-policy-gains-templates
sha256 fe0790093e892408068b338f1f83a07749f3f9e94617ec91de6633c4913c9210
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
