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
	"sync/atomic"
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
	pollInterval := flag.Duration("poll", 0, "with tenure, poll at this interval without the library")
	recovers := flag.Bool("recovery", false, "with client-go, pause during an API server outage instead of exiting")
	flag.Parse()
	if *recovers {
		config.Recovery = &leaderelection.RecoveryConfig{}
	}

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if *ignoresSigterm {
		ctx = context.WithoutCancel(ctx)
	}
	if *name != "" {
		runWithClientGo(ctx, config, *namespace, *name)
	} else if os.Getenv("TENURE_TOKEN") != "" {
		beat(ctx, func() bool { return true }) // Under tenure-run, the program knows nothing of the election.
	} else if *ignoresSigterm || *pollInterval > 0 {
		runWithPolling(ctx, *pollInterval)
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
func runWithPolling(ctx context.Context, interval time.Duration) {
	url := "http://127.0.0.1:4040/leader?client=" + rand.Text()
	var sent, deadline time.Time
	for ; ctx.Err() == nil; time.Sleep(beatInterval) {
		term, end := context.WithCancel(ctx)
		beat(term, func() bool {
			if time.Since(sent) >= interval {
				sent = time.Now()
				deadline = sent.Add(poll(url))
			}
			if !time.Now().Before(deadline) {
				end()
			}
			return term.Err() == nil
		})
		end()
	}
}

// poll returns how long the worker may act as the leader.
func poll(url string) time.Duration {
	response, err := http.Get(url)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	var status struct {
		IsLeader    bool
		RemainingMs float64
	}
	if json.NewDecoder(response.Body).Decode(&status) != nil || !status.IsLeader {
		return 0
	}
	return time.Duration(status.RemainingMs) * time.Millisecond
}

// pause stops the beats while an elector with Recovery does not lead.
type pause struct{ atomic.Bool }

func (p *pause) Pause()  { p.Store(true) }
func (p *pause) Resume() { p.Store(false) }

// Like a typical controller, the worker has a unique identity per process and exits when it loses the Lease.
func runWithClientGo(ctx context.Context, config leaderelection.LeaderElectionConfig, namespace, name string) {
	cluster, err := rest.InClusterConfig()
	check(err)
	cluster.QPS, cluster.Burst = 20, 30
	identity := resourcelock.ResourceLockConfig{Identity: rand.Text()}
	config.Lock, err = resourcelock.NewFromKubeconfig("leases", namespace, name, identity, cluster, config.RenewDeadline)
	check(err)
	var paused pause
	config.Callbacks.OnStartedLeading = func(ctx context.Context) {
		beat(ctx, func() bool { return ctx.Err() == nil && !paused.Load() })
	}
	config.Callbacks.OnStoppedLeading = func() { log.Print("leadership lost") }
	elector, err := leaderelection.NewLeaderElector(config)
	check(err)
	if config.Recovery != nil {
		elector.RegisterPausable(&paused)
	}
	elector.Run(ctx)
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
