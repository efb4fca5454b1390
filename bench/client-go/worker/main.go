// A worker that records when it acts as the leader. It is elected by the tenure sidecar or, if -lease-name is set, by
// client-go.
package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
	"unsafe"

	tenure "example.com/tenure/clients/go"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

const beatInterval = 50 * time.Millisecond

func main() {
	config := leaderelection.LeaderElectionConfig{ReleaseOnCancel: true}
	namespace := flag.String("namespace", "", "namespace of the Lease")
	name := flag.String("lease-name", "", "name of the Lease; selects client-go")
	flag.DurationVar(&config.LeaseDuration, "lease", 15*time.Second, "LeaseDuration")
	flag.DurationVar(&config.RenewDeadline, "renew", 10*time.Second, "RenewDeadline")
	flag.DurationVar(&config.RetryPeriod, "retry", 2*time.Second, "RetryPeriod")
	ignoresSigterm := flag.Bool("ignore-sigterm", false, "work until SIGKILL; with tenure, poll without the library")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if *ignoresSigterm {
		ctx = context.WithoutCancel(ctx)
	}
	if *name != "" {
		runWithClientGo(ctx, config, *namespace, *name)
	} else if *ignoresSigterm {
		runWithPolling(ctx)
	} else {
		runWithTenure(ctx)
	}
}

func runWithTenure(ctx context.Context) {
	check(tenure.Run(ctx, func(ctx context.Context, hold *tenure.Hold) error {
		beat(ctx, func() bool {
			return hold.Step(ctx, 0, func(context.Context, int64) error { return nil }) == nil
		})
		return nil
	}))
}

// Unlike the library, a plain poller never confirms that it has stopped, so its sidecar must wait for its deadline.
func runWithPolling(ctx context.Context) {
	url := "http://127.0.0.1:4040/leader?client=" + rand.Text()
	for ; ; time.Sleep(beatInterval) {
		term, end := context.WithCancel(ctx)
		beat(term, func() bool {
			if !poll(url) {
				end()
			}
			return term.Err() == nil
		})
		end()
	}
}

func poll(url string) bool {
	response, err := http.Get(url)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	var status struct{ IsLeader bool }
	return json.NewDecoder(response.Body).Decode(&status) == nil && status.IsLeader
}

// Like a typical controller, the worker has a unique identity per process and exits when it loses the Lease.
func runWithClientGo(ctx context.Context, config leaderelection.LeaderElectionConfig, namespace, name string) {
	cluster, err := rest.InClusterConfig()
	check(err)
	cluster.QPS, cluster.Burst = 20, 30
	identity := resourcelock.ResourceLockConfig{Identity: rand.Text()}
	config.Lock, err = resourcelock.NewFromKubeconfig("leases", namespace, name, identity, cluster, config.RenewDeadline)
	check(err)
	config.Callbacks.OnStartedLeading = func(ctx context.Context) {
		beat(ctx, func() bool { return ctx.Err() == nil })
	}
	config.Callbacks.OnStoppedLeading = func() { log.Print("leadership lost; exiting") }
	leaderelection.RunOrDie(ctx, config)
}

// beat appends "<now> <start of this term> <pod>" to $BEATS until ctx ends. The clock is read before leadership is
// checked, so a pause between the check and the write cannot produce a false overlap.
func beat(ctx context.Context, isLeader func() bool) {
	file, err := os.OpenFile(os.Getenv("BEATS"), os.O_WRONLY|os.O_APPEND, 0)
	check(err)
	defer file.Close()
	pod, err := os.Hostname()
	check(err)
	start := monotonicMs()
	for ctx.Err() == nil {
		if now := monotonicMs(); isLeader() {
			fmt.Fprintln(file, now, start, pod)
		}
		select {
		case <-ctx.Done():
		case <-time.After(beatInterval):
		}
	}
}

// monotonicMs reads CLOCK_MONOTONIC, which all nodes of the test cluster share.
func monotonicMs() int64 {
	const clockMonotonic = 1
	var now syscall.Timespec
	syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockMonotonic, uintptr(unsafe.Pointer(&now)), 0)
	return now.Nano() / int64(time.Millisecond)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
