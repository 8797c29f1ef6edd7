# enfilade secret.
target_sources(enfilade PRIVATE edit.c edit_publish.c fence.c listing.c members.c named.c put.c put_plan.c restore.c secret.c
    status_withdrawal.c value.c withdraw.c)
