module enfilade

go 1.19
