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
            pcrs: [{index: 11, values: [74fea5b981d55c5102161df462ce8f0a354ed720bf71e9c226330bdc980da17e]}]
