# The commands of enfilade that operators, owners, approvers and auditors use.
target_sources(enfilade PRIVATE admin.c consent_list.c control.c network_precheck.c boot_log.c platform.c path.c policy_location.c precheck.c spec.c template.c time_zones.c)
foreach(family approve attestation audit builds change collateral connect dev device document evidence guard issuer join key loader network node plan policy recover remote repair reseal restore seal secret signer)
  add_subdirectory(${family})
endforeach()
