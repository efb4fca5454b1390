// Load generates lock traffic through tenure's Go client or etcd's. bench/libraries.ts describes its commands.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	tenure "example.com/tenure/clients/go"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

type command struct {
	Callers int
	Ms      int
	First   int
	Hold    int
}

// An acquirer acquires a lock, and returns the function that releases it.
type acquirer func(name string) (release func() error)

var names atomic.Int64

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func freshName() string { return fmt.Sprintf("go-%d-%d", os.Getpid(), names.Add(1)) }

func tenureAcquirer(url string) acquirer {
	return func(name string) func() error {
		lock := tenure.Lock{Name: name, URL: url}
		return must(lock.Acquire(context.Background())).Release
	}
}

// etcdAcquirer uses one connection and one lease for all of its locks, which is etcd's cheapest arrangement.
func etcdAcquirer(url string) acquirer {
	session := must(concurrency.NewSession(must(clientv3.New(clientv3.Config{Endpoints: []string{url}}))))
	return func(name string) func() error {
		mutex := concurrency.NewMutex(session, name)
		check(mutex.Lock(context.Background()))
		return func() error { return mutex.Unlock(context.Background()) }
	}
}

func cycle(servers []acquirer, c command) []float64 {
	end := time.Now().Add(time.Duration(c.Ms) * time.Millisecond)
	latencies := make([][]float64, c.Callers)
	var callers sync.WaitGroup
	for caller := range c.Callers {
		callers.Go(func() {
			acquire := servers[(c.First+caller)%len(servers)]
			for start := time.Now(); start.Before(end); start = time.Now() {
				release := acquire(freshName())
				latencies[caller] = append(latencies[caller], time.Since(start).Seconds()*1000)
				check(release())
			}
		})
	}
	callers.Wait()
	return slices.Concat(latencies...)
}

func main() {
	connect := map[string]func(string) acquirer{"tenure": tenureAcquirer, "etcd": etcdAcquirer}[os.Args[1]]
	var servers []acquirer
	for _, url := range os.Args[2:] {
		servers = append(servers, connect(url))
	}
	var held []func() error
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for c := (command{}); input.Decode(&c) == nil; c = (command{}) {
		for len(held) < c.Hold {
			held = append(held, servers[c.First](freshName()))
		}
		for ; len(held) > c.Hold; held = held[:len(held)-1] {
			check(held[len(held)-1]())
		}
		check(output.Encode(append([]float64{}, cycle(servers, c)...)))
	}
}
