target_sources(enfilade-admin PRIVATE
  edit.c
  edit_publish.c
  fence.c
  listing.c
  named.c
  put.c
  put_plan.c
  restore.c
  show.c
  status_withdrawal.c
  value.c
  withdraw.c
)
add_subdirectory(recover)
add_subdirectory(repair)
add_subdirectory(reseal)
add_subdirectory(seal)
