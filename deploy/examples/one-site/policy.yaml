enfilade: policy/v1
network: @network@
name: databases
version: 1
issued: @issued@
expires: @expires@
operations: [unlock-db]
owners: ["@owner:dba@"]
chain_lifetime_s: 86400
stages:
  - name: gate
    need: 1
    operators: [platform]
    audit: confirmed
    factors:
      all:
        - device_name: {patterns: ["db-*"]}
        - network: {cidrs: ["10.20.0.0/16", "fd20::/32"]}
        - quota: {count: 20, window_s: 86400, per: device}
  - name: vault
    need: 2
    operators: [security]
    audit: confirmed
    factors:
      all:
        - device_name: {patterns: ["db-*"]}
        - evidence:
            format: tpm2
            max_boot_age_s: 600
            pcrs:
              - {index: 4, values: [8ab565f5366e0766176fe278e3c9b120cc686565a13ac031aa98332e820fb24d]}
              - {index: 7, values: [c339b61d085b653331200a9ce5b6799faaaed6aa2f68900d12588037ca772e4c]}
              - {index: 11, values: [74fea5b981d55c5102161df462ce8f0a354ed720bf71e9c226330bdc980da17e]}
              - {index: 12, values: ["0000000000000000000000000000000000000000000000000000000000000000"]}
              - {index: 13, values: ["0000000000000000000000000000000000000000000000000000000000000000"]}
