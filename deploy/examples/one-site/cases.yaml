enfilade: cases/v1
usual:
  device: db-1
  address: 10.20.3.4
  shows:
    - evidence:
        format: tpm2
        max_boot_age_s: 40
        pcrs:
          - {index: 4, values: [8ab565f5366e0766176fe278e3c9b120cc686565a13ac031aa98332e820fb24d]}
          - {index: 7, values: [c339b61d085b653331200a9ce5b6799faaaed6aa2f68900d12588037ca772e4c]}
          - {index: 11, values: [74fea5b981d55c5102161df462ce8f0a354ed720bf71e9c226330bdc980da17e]}
          - {index: 12, values: ["0000000000000000000000000000000000000000000000000000000000000000"]}
          - {index: 13, values: ["0000000000000000000000000000000000000000000000000000000000000000"]}
cases:
  - {name: a database host while it boots, expect: released}
  - {name: over IPv6, address: "fd20::17", expect: released}
  - {name: through a dual-stack socket, address: "::ffff:10.20.3.4", expect: released}
  - {name: from the office, address: 10.30.0.9, expect: refused, stage: gate, reason: network}
  - {name: a web server, device: web-1, expect: refused, stage: gate, reason: device}
  - {name: a machine that nobody enrolled, device: "", expect: refused, reason: device}
  - {name: a stolen key without its TPM, shows: [], expect: refused, stage: vault, reason: evidence}
  - name: another image
    shows:
      - evidence:
          format: tpm2
          max_boot_age_s: 40
          pcrs:
            - {index: 4, values: [8ab565f5366e0766176fe278e3c9b120cc686565a13ac031aa98332e820fb24d]}
            - {index: 7, values: [c339b61d085b653331200a9ce5b6799faaaed6aa2f68900d12588037ca772e4c]}
            - {index: 11, values: [a787f7b6a5fa865881a68ef7963fdfd8b13e1f86fe7b82fa38fdbfd249e420ac]}
            - {index: 12, values: ["0000000000000000000000000000000000000000000000000000000000000000"]}
            - {index: 13, values: ["0000000000000000000000000000000000000000000000000000000000000000"]}
    expect: refused
    stage: vault
  - name: an intruder on a host that has run for a day
    shows:
      - evidence:
          format: tpm2
          max_boot_age_s: 86400
          pcrs:
            - {index: 4, values: [8ab565f5366e0766176fe278e3c9b120cc686565a13ac031aa98332e820fb24d]}
            - {index: 7, values: [c339b61d085b653331200a9ce5b6799faaaed6aa2f68900d12588037ca772e4c]}
            - {index: 11, values: [74fea5b981d55c5102161df462ce8f0a354ed720bf71e9c226330bdc980da17e]}
            - {index: 12, values: ["0000000000000000000000000000000000000000000000000000000000000000"]}
            - {index: 13, values: ["0000000000000000000000000000000000000000000000000000000000000000"]}
    expect: refused
    stage: vault
