model walk.py links-off-e-may-be-a-key-one-key
sha256 24441f487eaca6065012206183476a3a1fd73f02b53a8023c87befbb46853eda
prover E 2.6 Floral Guranse (8e8bfa2a3f682a4a7d96975eaa7b1133c4267b13), --literal-selection-strategy=SelectMaxLComplex
verdict secret
