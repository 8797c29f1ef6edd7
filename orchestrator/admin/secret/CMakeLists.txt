# enfilade secret.
target_sources(enfilade PRIVATE edit.c edit_publish.c fence.c listing.c members.c named.c put.c put_plan.c restore.c secret.c
    status_withdrawal.c value.c withdraw.c)
target_sources(enfilade PRIVATE ../change/change_record.c ../change/change_record_command.c)
