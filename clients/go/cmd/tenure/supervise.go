package main

import (
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
)

// execute replaces this process with the program, unless it is the first process of a container. It returns only if
// the program cannot be started.
//
// The kernel discards a signal for which PID 1 has no handler, and the kubelet sends SIGTERM only once. Node.js needs
// seconds under a CPU limit until the sidecar's handler exists, and it unblocks all signals long before that, so a
// pending signal would be lost too. As a child, Node.js ends on an early SIGTERM like any other process.
func execute(path string, arguments []string) error {
	if os.Getpid() != 1 {
		return syscall.Exec(path, arguments, os.Environ())
	}
	// A stop signal that arrives before this call makes the Go runtime exit. The runtime installs its handlers first
	// of all, which takes less work than a container runtime needs to send a signal.
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2)
	child, err := syscall.ForkExec(path, arguments, &syscall.ProcAttr{
		Env:   os.Environ(),
		Files: []uintptr{0, 1, 2},
		// Otherwise, Ctrl-C would reach the child twice, and the second signal ends the sidecar without a handover.
		Sys: &syscall.SysProcAttr{Setsid: true},
	})
	if err != nil {
		return err
	}
	go forward(signals, child)
	os.Exit(exitStatusOf(child))
	return nil
}

// forward passes on the stop signals, and those for which the child has a handler. Any other would kill the child,
// whereas PID 1 is expected to ignore it.
func forward(signals <-chan os.Signal, child int) {
	for received := range signals {
		number, _ := received.(syscall.Signal)
		if number == syscall.SIGTERM || number == syscall.SIGINT || hasHandler(child, number) {
			_ = syscall.Kill(child, number)
		}
	}
}

func hasHandler(pid int, number syscall.Signal) bool {
	status, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/status")
	_, rest, _ := strings.Cut(string(status), "\nSigCgt:\t")
	field, _, _ := strings.Cut(rest, "\n")
	caught, err := strconv.ParseUint(field, 16, 64)
	return err == nil && caught&(1<<(number-1)) != 0
}

// exitStatusOf waits for the child, and reaps the orphans of `kubectl exec` meanwhile. If a signal has killed the
// child, the status is the one that a container runtime reports, such as 137 after an out-of-memory kill.
func exitStatusOf(child int) int {
	for {
		var status syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &status, 0, nil); {
		case err != nil && err != syscall.EINTR:
			return 1
		case pid != child:
		case status.Signaled():
			return 128 + int(status.Signal())
		default:
			return status.ExitStatus()
		}
	}
}
