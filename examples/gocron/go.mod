module jobs

go 1.27

require (
	example.com/tenure/clients/go/gocron v0.21.0
	github.com/go-co-op/gocron/v2 v2.23.2
)

require (
	example.com/tenure/clients/go v0.21.0 // indirect
	github.com/google/uuid v1.6.0 // indirect
	github.com/jonboulle/clockwork v0.5.0 // indirect
	github.com/robfig/cron/v3 v3.0.1 // indirect
)

replace (
	example.com/tenure/clients/go => ../../clients/go
	example.com/tenure/clients/go/gocron => ../../clients/go/gocron
)
