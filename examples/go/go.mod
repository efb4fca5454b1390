module worker

go 1.27

require example.com/tenure/clients/go v0.21.0

replace example.com/tenure/clients/go => ../../clients/go
