enfilade: cases/v1
usual:
  device: pay-1
  time: tue 09:30 Europe/Berlin
  shows:
    - evidence:
        format: tpm2
        pcrs:
          - {index: 4, values: [8ab565f5366e0766176fe278e3c9b120cc686565a13ac031aa98332e820fb24d]}
          - {index: 7, values: [c339b61d085b653331200a9ce5b6799faaaed6aa2f68900d12588037ca772e4c]}
          - {index: 11, values: [74fea5b981d55c5102161df462ce8f0a354ed720bf71e9c226330bdc980da17e]}
          - {index: 12, values: ["0000000000000000000000000000000000000000000000000000000000000000"]}
          - {index: 13, values: ["0000000000000000000000000000000000000000000000000000000000000000"]}
cases:
  - {name: a server in the German morning, template: routine, expect: released}
  - {name: in the American afternoon, time: tue 17:59 America/New_York, template: routine, expect: released}
  - {name: when both offices are shut, time: tue 18:00 America/New_York, expect: refused, stage: america, reason: time}
  - {name: on a Sunday, time: sun 12:00 Europe/Berlin, expect: refused}
  - {name: on a Sunday with two approvals, time: sun 12:00 Europe/Berlin, approvers: [alice, carol], expect: released}
  - {name: a critical secret without approval, class: critical, expect: refused, reason: approvals}
  - {name: one approval is too few, class: critical, approvers: [bob], expect: refused, reason: approvals}
  - {name: a laptop never opens by routine, device: laptop-alice, template: routine, expect: refused, reason: device}
  - {name: nobody approves their own request, device: laptop-alice, approvers: [alice, bob], expect: refused}
  - {name: but the two others may, device: laptop-alice, approvers: [bob, carol], expect: released}
  - {name: approvals replace no evidence, shows: [], approvers: [alice, bob], expect: refused, reason: evidence}
  - {name: nor enrolment, device: "", approvers: [alice, bob], expect: refused, reason: device}
