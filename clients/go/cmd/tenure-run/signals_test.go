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
