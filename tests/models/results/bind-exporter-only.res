model walk.py bind-exporter-only
sha256 8c3370700b212cf4268799639f02dbbe2a9aad910b179df87fb80e39306c1e9b
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
