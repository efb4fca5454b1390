module worker

go 1.26.0

require (
	example.com/tenure/clients/go v0.0.0
	k8s.io/client-go v0.37.1
)

replace example.com/tenure/clients/go => ../../../clients/go
