package main

import (
	"os"
	"syscall"
	"testing"
)

func TestOnlyASecondRequestToTerminateEndsTheRelay(t *testing.T) {
	for _, each := range []struct {
		signals  []os.Signal
		isRepeat bool
	}{
		{[]os.Signal{syscall.SIGTERM}, false},
		{[]os.Signal{syscall.SIGTERM, syscall.SIGTERM}, true},
		{[]os.Signal{syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM}, true},
		// An operator requests the threads of a JVM, whose pod is deleted later.
		{[]os.Signal{syscall.SIGQUIT, syscall.SIGTERM}, false},
		{[]os.Signal{syscall.SIGTERM, syscall.SIGQUIT}, false},
	} {
		signals := make(chan os.Signal, len(each.signals))
		for _, signal := range each.signals {
			signals <- signal
		}
		close(signals)
		isRepeat := false
		(&supervisor{end: func() {}}).pass(signals, func() { isRepeat = true })
		if isRepeat != each.isRepeat {
			t.Errorf("%v: got %v, want %v", each.signals, isRepeat, each.isRepeat)
		}
	}
}

func TestStopSignalSpellings(t *testing.T) {
	for text, want := range map[string]syscall.Signal{
		"SIGQUIT": syscall.SIGQUIT, "winch": syscall.SIGWINCH, "2": syscall.SIGINT, "SIGRTMIN+3": 37, "37": 37,
		"": 0, "0": 0, "9": 0, "SIGKILL": 0, "STOP": 0, "CHLD": 0, "SIGRTMIN+31": 0, "QUIT,TERM": 0,
	} {
		if got, err := parseStopSignal(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: got %d and %v, want %d", text, got, err, want)
		}
	}
}

func TestOnlyAStopSignalEndsAStandby(t *testing.T) {
	for signal, want := range map[syscall.Signal]bool{
		syscall.SIGUSR1: true, syscall.SIGTERM: true, syscall.SIGHUP: false,
	} {
		signals := make(chan os.Signal, 1)
		signals <- signal
		close(signals)
		hasEnded := false
		(&supervisor{stopSignal: syscall.SIGUSR1, end: func() { hasEnded = true }}).pass(signals, func() {})
		if hasEnded != want {
			t.Errorf("%v: got %v, want %v", signal, hasEnded, want)
		}
	}
}
