// The Go counterpart of test/cluster/support/mutex-load.ts, with the same settings and records. It campaigns for
// leadership, and acquires a lock that all pods share and a lock of its own, up to four times a second.
package main

import (
	"context"
	"encoding/json"
	"log"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"
	"unsafe"

	tenure "example.com/tenure/clients/go"
)

const (
	pause          = 250 * time.Millisecond
	holdTime       = 5 * time.Millisecond
	clockMonotonic = 1
)

type record map[string]any

// nowMs reads CLOCK_MONOTONIC, which all nodes of the test cluster share. Package time does not expose its value.
func nowMs() float64 {
	var now syscall.Timespec
	syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockMonotonic, uintptr(unsafe.Pointer(&now)), 0)
	return float64(now.Nano()) / 1e6
}

func call(lock string, timeout time.Duration) record {
	result := record{"lock": lock, "calledMs": nowMs()}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	hold, err := tenure.Acquire(ctx, lock)
	if err == nil {
		fromMs := nowMs()
		time.Sleep(holdTime)
		untilMs := nowMs()
		if err = hold.Release(); err == nil {
			result["token"], result["fromMs"], result["untilMs"] = hold.Token(), fromMs, untilMs
			return result
		}
	}
	result["error"] = err.Error()
	return result
}

func main() {
	name := os.Getenv("POD")
	timeout, err := time.ParseDuration(os.Getenv("TIMEOUT_MS") + "ms")
	if err != nil {
		log.Fatal(err)
	}
	journal, err := net.Dial("udp4", net.JoinHostPort(os.Getenv("JOURNAL"), "9999"))
	if err != nil {
		log.Fatal(err)
	}
	report := func(fields record) {
		fields["name"] = name
		line, err := json.Marshal(fields)
		if err == nil {
			_, err = journal.Write(line)
		}
		if err != nil {
			log.Fatal(err)
		}
	}

	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	ended := make(chan error)
	go func() {
		ended <- tenure.Run(stopping, func(ctx context.Context, hold *tenure.Hold) error {
			report(record{"elected": hold.Token(), "atMs": nowMs()})
			<-ctx.Done()
			return nil
		})
	}()
	for stopping.Err() == nil {
		report(call("orders/42", timeout))
		report(call("pods/"+name, timeout))
		time.Sleep(pause)
	}
	log.Print("the election ended: ", <-ended)
}
