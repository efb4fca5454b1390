module example.com/tenure/clients/go/gocron

go 1.27

require (
	example.com/tenure/clients/go v0.21.0
	github.com/go-co-op/gocron/v2 v2.23.2
	github.com/google/uuid v1.6.0
	github.com/jonboulle/clockwork v0.5.0
	github.com/robfig/cron/v3 v3.0.1
)

replace example.com/tenure/clients/go => ../
