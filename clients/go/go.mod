module example.com/tenure/clients/go

go 1.27
