// A scheduler in Go, for each pod: every two seconds, one of them writes the report.
package main

import (
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	tenure "example.com/tenure/clients/go/gocron"
	"github.com/go-co-op/gocron/v2"
)

func main() {
	// [readme]
	// Use this in place of gocron.NewScheduler. It accepts the same options.
	scheduler, err := tenure.Locker{}.NewScheduler(gocron.WithStopTimeout(time.Hour)) // by default, Shutdown waits only 10 s
	// [/readme]
	if err != nil {
		log.Fatal(err)
	}
	everyTwoSeconds := gocron.CronJob("*/2 * * * * *", true)
	if _, err := scheduler.NewJob(everyTwoSeconds, gocron.NewTask(report), gocron.WithName("report")); err != nil {
		log.Fatal(err)
	}
	scheduler.Start()

	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM, os.Interrupt)
	<-stop
	if err := scheduler.Shutdown(); err != nil { // waits for the jobs
		log.Fatal(err)
	}
}

func report() {
	fmt.Println(time.Now().UTC().Format(time.RFC3339Nano), "writes the report")
}
