module example.com/tenure/test/clients/pauses

go 1.22

require example.com/tenure/clients/go v0.0.0

replace example.com/tenure/clients/go => ../../../../clients/go
