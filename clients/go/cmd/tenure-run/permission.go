package main

// The kernel lets a process signal the processes of another user only with CAP_KILL. A container runtime has that
// capability, but tenure-run has only those of its container.

import (
	"errors"
	"os"
	"runtime"
	"strconv"
	"strings"
	"syscall"
)

const (
	capKill   = 1 << 5
	capSetuid = 1 << 7

	permissionRemedy = "Run the container as the program's user, or as root with KILL in " +
		"securityContext.capabilities.add"
)

// deliver sends a signal to one process. It is not an error if the process has already gone.
func deliver(pid int, signal syscall.Signal) error {
	err := syscall.Kill(pid, signal)
	if errors.Is(err, syscall.EPERM) {
		err = killAsOwner(pid, signal)
	}
	if errors.Is(err, syscall.ESRCH) {
		return nil
	}
	return err
}

// killAsOwner sends a signal as the user of the target. That needs CAP_SETUID, as the program did to become that user.
func killAsOwner(pid int, signal syscall.Signal) error {
	result := make(chan error)
	go func() {
		// The raw system call changes only this thread, which stays locked and therefore ends with the goroutine.
		runtime.LockOSThread()
		if user, err := strconv.ParseUint(statusField(strconv.Itoa(pid), "Uid"), 10, 32); err == nil {
			const unchanged = ^uintptr(0)
			// If the user cannot be read or assumed, Kill reports the consequence.
			_, _, _ = syscall.RawSyscall(syscall.SYS_SETRESUID, unchanged, uintptr(user), unchanged)
		}
		result <- syscall.Kill(pid, signal)
	}()
	return <-result
}

// statusField returns the first value of a field in /proc/PID/status, or "" if it cannot be read.
func statusField(pid, name string) string {
	status, _ := os.ReadFile("/proc/" + pid + "/status")
	_, rest, _ := strings.Cut(string(status), "\n"+name+":")
	if values := strings.Fields(rest); len(values) > 0 {
		return values[0]
	}
	return ""
}

// warnOfPermissions logs a warning if there is a sign that the program will change to a user that is out of reach.
// Almost any image contains a setuid file such as su, so only the program's own file counts.
func warnOfPermissions(path string) {
	capabilities, err := strconv.ParseUint(statusField("self", "CapEff"), 16, 64)
	if err != nil || capabilities&capKill != 0 {
		return
	}
	if capabilities&capSetuid != 0 || isSetuidToOtherUser(path) && statusField("self", "NoNewPrivs") != "1" {
		say("warning: %s can change its user, and without CAP_KILL, tenure-run may then be unable to signal it. %s",
			path, permissionRemedy)
	}
}

func isSetuidToOtherUser(path string) bool {
	var file syscall.Stat_t
	return syscall.Stat(path, &file) == nil && file.Mode&syscall.S_ISUID != 0 && int(file.Uid) != os.Geteuid()
}
