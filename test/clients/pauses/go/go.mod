module example.com/tenure/test/clients/pauses

go 1.27

require example.com/tenure/clients/go v0.0.0

replace example.com/tenure/clients/go => ../../../../clients/go
