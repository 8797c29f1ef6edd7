enfilade: policy/v1
network: @network@
name: payments
version: 1
issued: @issued@
expires: @expires@
operations: [sign-payments, restore-backup]
owners: ["@owner:payments@"]
chain_lifetime_s: 86400
approvers:
  - name: on-call
    people:
      - {key: "@approver:alice@", devices: [laptop-alice]}
      - {key: "@approver:bob@", devices: [laptop-bob]}
      - {key: "@approver:carol@"}
classes:
  - {name: everyday, templates: [routine, supervised]}
  - {name: critical, templates: [supervised]}
templates:
  - name: routine # servers, while one of the two offices is staffed
    stages:
      - name: europe
        need: 2
        regions: [eu]
        audit: confirmed
        factors:
          all:
            - device_name: {patterns: ["pay-*"]}
            - evidence:
                format: tpm2
                pcrs:
                  - {index: 4, values: [8ab565f5366e0766176fe278e3c9b120cc686565a13ac031aa98332e820fb24d]}
                  - {index: 7, values: [c339b61d085b653331200a9ce5b6799faaaed6aa2f68900d12588037ca772e4c]}
                  - {index: 11, values: [74fea5b981d55c5102161df462ce8f0a354ed720bf71e9c226330bdc980da17e]}
                  - {index: 12, values: ["0000000000000000000000000000000000000000000000000000000000000000"]}
                  - {index: 13, values: ["0000000000000000000000000000000000000000000000000000000000000000"]}
      - name: america
        need: 2
        regions: [us]
        audit: confirmed
        factors:
          all:
            - device_name: {patterns: ["pay-*"]}
            - any:
                - time: {days: [mon, tue, wed, thu, fri], from: "08:00", to: "18:00", zone: Europe/Berlin}
                - time: {days: [mon, tue, wed, thu, fri], from: "08:00", to: "18:00", zone: America/New_York}
  - name: supervised # any enrolled device at any time, if two people agree
    stages:
      - name: europe
        need: 2
        regions: [eu]
        audit: confirmed
        factors:
          all:
            - device: enrolled
            - evidence:
                format: tpm2
                pcrs:
                  - {index: 4, values: [8ab565f5366e0766176fe278e3c9b120cc686565a13ac031aa98332e820fb24d]}
                  - {index: 7, values: [c339b61d085b653331200a9ce5b6799faaaed6aa2f68900d12588037ca772e4c]}
                  - {index: 11, values: [74fea5b981d55c5102161df462ce8f0a354ed720bf71e9c226330bdc980da17e]}
                  - {index: 12, values: ["0000000000000000000000000000000000000000000000000000000000000000"]}
                  - {index: 13, values: ["0000000000000000000000000000000000000000000000000000000000000000"]}
      - name: america
        need: 2
        regions: [us]
        audit: confirmed
        factors:
          all:
            - device: enrolled
            - approvals: {count: 2, of: on-call, text: "Opens a key of the payment system", within_s: 900}
