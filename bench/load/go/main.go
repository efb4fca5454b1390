// Load generates lock traffic through the Go client of tenure, etcd or Redis.
// bench/load-program.ts describes its commands.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	tenure "example.com/tenure/clients/go"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

type command struct {
	Callers   int
	Ms        int
	First     int
	Hold      int
	OneServer bool
	OneName   bool
}

// An acquirer acquires a lock, and returns the function that releases it.
type acquirer func(name string) (release func() error)

var (
	caFile = flag.String("ca", "", "the certificate authority of etcd or Redis")
	names  atomic.Int64
)

// redisRetryDelay replaces the library's default of 50 to 250 ms, which would leave a contended lock mostly idle.
const redisRetryDelay = 2 * time.Millisecond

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

func tenureAcquirers(url string) func() acquirer {
	return func() acquirer {
		return func(name string) func() error {
			lock := tenure.Lock{Name: name, URL: url}
			return must(lock.Acquire(context.Background())).Release
		}
	}
}

func tlsConfig() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(*caFile)))
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS13}
}

// etcdAcquirers returns a function that creates the acquirer of one caller. All share one connection. Each has its own
// lease, which it reuses for all of its locks, because mutexes with the same lease do not exclude each other.
func etcdAcquirers(url string) func() acquirer {
	client := must(clientv3.New(clientv3.Config{Endpoints: []string{url}, TLS: tlsConfig()}))
	return func() acquirer {
		session := must(concurrency.NewSession(client))
		return func(name string) func() error {
			mutex := concurrency.NewMutex(session, name)
			check(mutex.Lock(context.Background()))
			return func() error { return mutex.Unlock(context.Background()) }
		}
	}
}

func redisAcquirers(url string) func() acquirer {
	locks := redsync.New(goredis.NewPool(redis.NewClient(&redis.Options{Addr: url, TLSConfig: tlsConfig(), PoolSize: 64})))
	return func() acquirer {
		return func(name string) func() error {
			mutex := locks.NewMutex(name, redsync.WithTries(math.MaxInt), redsync.WithRetryDelay(redisRetryDelay))
			check(mutex.Lock())
			return func() error {
				_, err := mutex.Unlock()
				return err
			}
		}
	}
}

// A server keeps the acquirers of its callers from one command to the next.
type server struct {
	newAcquirer func() acquirer
	acquirers   []acquirer
}

func (s *server) acquirerOf(caller int) acquirer {
	for len(s.acquirers) <= caller {
		s.acquirers = append(s.acquirers, s.newAcquirer())
	}
	return s.acquirers[caller]
}

func cycle(servers []*server, c command) []float64 {
	acquirers := make([]acquirer, c.Callers)
	for caller := range acquirers {
		index := c.First
		if !c.OneServer {
			index += caller
		}
		acquirers[caller] = servers[index%len(servers)].acquirerOf(caller)
	}
	nextName := freshName
	if c.OneName {
		nextName = sync.OnceValue(freshName)
	}
	end := time.Now().Add(time.Duration(c.Ms) * time.Millisecond)
	latencies := make([][]float64, c.Callers)
	var callers sync.WaitGroup
	for caller, acquire := range acquirers {
		callers.Go(func() {
			for start := time.Now(); start.Before(end); start = time.Now() {
				release := acquire(nextName())
				latencies[caller] = append(latencies[caller], time.Since(start).Seconds()*1000)
				check(release())
			}
		})
	}
	callers.Wait()
	return slices.Concat(latencies...)
}

func main() {
	flag.Parse()
	connect := map[string]func(string) func() acquirer{
		"tenure": tenureAcquirers, "etcd": etcdAcquirers, "redis": redisAcquirers,
	}[flag.Arg(0)]
	var servers []*server
	for _, url := range flag.Args()[1:] {
		servers = append(servers, &server{newAcquirer: connect(url)})
	}
	var held []func() error
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for c := (command{}); input.Decode(&c) == nil; c = (command{}) {
		for len(held) < c.Hold {
			held = append(held, servers[c.First].acquirerOf(0)(freshName()))
		}
		for ; len(held) > c.Hold; held = held[:len(held)-1] {
			check(held[len(held)-1]())
		}
		check(output.Encode(append([]float64{}, cycle(servers, c)...)))
	}
}
