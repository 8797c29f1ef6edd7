# The commands of enfilade that operators, owners, approvers and auditors use.
target_sources(enfilade PRIVATE control.c fit.c pile.c places.c sound.c zones.c)
foreach(family approve audit collateral device document evidence network node policy reseal seal)
  add_subdirectory(${family})
endforeach()
