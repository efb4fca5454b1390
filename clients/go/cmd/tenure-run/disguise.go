package main

// Programs and probes inspect the container's process table. This file keeps them from mistaking tenure-run for the
// program.

import (
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"
	"unsafe"
)

const (
	// lowPIDs covers the IDs that tenure-run, its threads and an init process have in a new container.
	lowPIDs = 100
	// maxSkippedPIDs makes it unlikely that two containers give their programs nearly the same ID.
	maxSkippedPIDs = 1000
	// maxSkipTime limits the delay on a node where threads are slow to start.
	maxSkipTime = 500 * time.Millisecond
)

// skipPIDs uses up a random number of process IDs in a new container. A program that crashes leaves its ID in a PID
// file on the shared volume. If that ID named a thread of tenure-run in the next pod, PostgreSQL would refuse to start.
func skipPIDs() {
	if os.Getpid() >= lowPIDs {
		return
	}
	startedAt := time.Now()
	for left := lowPIDs + rand.IntN(maxSkippedPIDs); left > 0 && time.Since(startedAt) < maxSkipTime; left-- {
		done := make(chan struct{})
		go func() {
			runtime.LockOSThread() // The thread ends with the goroutine.
			close(done)
		}()
		<-done
	}
}

// copyArguments returns the arguments in memory that hideArguments does not overwrite.
func copyArguments() []string {
	arguments := make([]string, len(os.Args)-1)
	for i, argument := range os.Args[1:] {
		arguments[i] = strings.Clone(argument)
	}
	return arguments
}

// hideArguments erases the arguments from /proc/PID/cmdline if tenure-run runs a command for a probe or a hook, so that
// `pgrep -f` finds only the program. Otherwise they stay, because a probe of the kubelet may rely on them in a standby.
func (o *options) hideArguments() {
	var words []string
	for _, each := range o.probes {
		if each.Exec != nil {
			words = append(words, each.Exec.Command...)
		}
	}
	for _, each := range []*hook{o.postStart, o.preStop} {
		if each != nil && each.Exec != nil {
			words = append(words, each.Exec.Command...)
		}
	}
	hidden := os.Args[1:]
	switch {
	case len(words) == 0:
		return
	case slices.ContainsFunc(words, func(word string) bool { return strings.Contains(word, "/proc/1/") }):
		// The command expects the program's arguments in PID 1.
		hidden = hidden[:len(hidden)-len(o.command)]
	}
	for _, argument := range hidden {
		// The strings of os.Args point to the memory from which the kernel reads the command line.
		clear(unsafe.Slice(unsafe.StringData(argument), len(argument)))
	}
}
