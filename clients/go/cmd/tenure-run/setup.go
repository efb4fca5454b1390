package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"time"

	"example.com/tenure/clients/go/internal/relay"
	"example.com/tenure/clients/go/internal/sidecar"
)

func run(args []string) int {
	o, err := parseOptions(args, time.Now())
	switch {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprint(os.Stderr, usage)
		return 0
	case errors.Is(err, errVersion):
		fmt.Println("tenure-run", version)
		return 0
	case errors.Is(err, errNoProgram):
		fmt.Fprint(os.Stderr, usage)
		return fault
	case err != nil:
		say("%v", err)
		return fault
	}
	for _, warning := range o.warnings(time.Now()) {
		say("warning: %s", warning)
	}
	path, status := findProgram(o.command[0])
	// With --try and attempts, the group must record the failure, or no alert would fire.
	if status != 0 && (o.attempts == 0 || o.isScheduled) {
		return status
	}
	if err := adopt(); err != nil {
		say("cannot supervise the program's child processes: %v", err)
		return fault
	}
	// A stop signal that arrives during the setup must not be lost.
	signals := make(chan os.Signal, 256)
	signal.Notify(signals)
	o.hideArguments()
	skipPIDs()
	warnOfPermissions(path)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	s := &supervisor{path: path, command: o.command, isJob: o.isTry || o.isScheduled, end: cancel}
	s.once, s.alwaysRestarts = o.then == "exit" || s.isJob, o.then == "wait" && o.given["then"]
	s.doesJobsWork = s.isJob || s.once && os.Getenv("TENURE_DUE") != ""
	s.stopTime, s.maxHold, s.probes, s.probesEarly = o.stopTime, o.maxHold, o.probes, o.probesEarly
	s.stopSignal, s.postStart, s.preStop = o.stopSignal, o.postStart, o.preStop
	if o.isScheduled {
		s.isScheduled = true
		isExpectedToStart(path) // The warning must not wait for the first occurrence.
	} else if o.attempts > 0 {
		s.hasAttempts, s.dismissed = true, make(chan struct{})
		s.isUnrunnable = path == "" || !isExpectedToStart(path)
	}
	if o.relay.SidecarURL, err = sidecar.ConfiguredAddress(); err != nil {
		say("TENURE_URL: %s", words(err.Error()))
		return fault
	}
	o.relay.Logf, o.relay.PodIP = say, podIP()
	o.relay.GracePeriod, o.relay.StartTime = podGracePeriod(), startTime(o.probes)
	if s.relay, err = relay.Start(o.relay); err != nil {
		say("%v", err)
		return fault
	}
	if o.lock == "" {
		s.reporter = startReporter(o.relay.SidecarURL, s.relay)
	}
	lingering, stopLingering := context.WithCancel(context.Background())
	defer stopLingering()
	mindTerminal()
	go s.pass(signals, stopLingering)
	status = s.supervise(ctx, o)
	if o.isTry && !s.hasRun {
		warnOfPipeline(o.lock)
	}
	// The lock is released, so the connections that this pod holds can reach the successor.
	s.mu.Lock()
	isTerminating := s.wasSignalled
	s.mu.Unlock()
	s.relay.Shutdown(lingering, isTerminating)
	return status
}

// findProgram returns the program's path, or else "" and the status with which a shell would fail.
func findProgram(name string) (string, int) {
	path, err := exec.LookPath(name)
	if err == nil {
		return path, 0
	}
	say("%v", err)
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, os.ErrNotExist) {
		return "", noProgram
	}
	return "", cannotRun
}

func isExpectedToStart(path string) bool {
	err := checkInterpreter(path)
	if err != nil {
		say("warning: %s is unlikely to start: %v", path, err)
	}
	return err == nil
}
