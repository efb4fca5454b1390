package main

// The lock is released only after the kernel has confirmed that no child is left. Without that confirmation, tenure-run
// exits, so that the end of the container ends the program.

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe"
)

const (
	// survivorTime is how long a process that cannot be killed has to exit by itself, if the lock lasts that long.
	survivorTime = 5 * time.Second
	// teardownTime is how long after the deadline the kernel may take to remove killed processes. They run no more code,
	// and after a freeze they cannot be killed any earlier.
	teardownTime = 2 * time.Second
	teardownStep = 100 * time.Millisecond
	// abortFlushTime is short, because the program runs until tenure-run has exited.
	abortFlushTime = 20 * time.Millisecond
)

// killAll returns when nothing is left. If a process cannot be killed, it exits while killTime is still left.
func (p *program) killAll() {
	p.killGroup()
	startedAt, hasFailed, hasWarned := time.Now(), false, false
	for {
		err := p.killEach()
		// A single failure may concern a process that was just starting or ending.
		if err != nil && hasFailed {
			isOverdue := time.Since(startedAt) > survivorTime
			if time.Until(p.deadline()) <= p.killTime || isOverdue && isInit() {
				abort(err.Error())
			}
			if isOverdue && !hasWarned {
				hasWarned = true
				say("warning: %v. Keeping the lock for as long as possible, because tenure-run is not PID 1, "+
					"so its exit might not end that process", err)
			}
		}
		hasFailed = err != nil
		select {
		case <-p.gone:
			return
		case <-time.After(killEvery):
		}
	}
}

// killEach sends SIGKILL to every known process. It returns an error if a process may continue to run.
func (p *program) killEach() (failure error) {
	processes := p.processes()
	if len(processes) == 0 && hasChildren() {
		return errors.New("cannot find the program's remaining processes in /proc")
	}
	for _, each := range processes {
		if err := deliver(each.pid, syscall.SIGKILL); err != nil {
			failure = fmt.Errorf("cannot kill process %d: %w. %s", each.pid, err, permissionRemedy)
		}
	}
	return failure
}

// processes returns the descendants, including the children that /proc hides when it is mounted with hidepid. Every
// other hidden process becomes a child once its ancestors have ended.
func (p *program) processes() []process {
	all := descendants()
	add := func(pid int) {
		if !slices.ContainsFunc(all, func(each process) bool { return each.pid == pid }) {
			all = append(all, process{pid: pid, parent: os.Getpid()})
		}
	}
	if !p.hasEnded() {
		add(p.pid)
	}
	// The main thread starts the program and adopts the orphans. Some kernels lack this file.
	children, _ := os.ReadFile("/proc/self/task/" + strconv.Itoa(os.Getpid()) + "/children")
	for _, child := range strings.Fields(string(children)) {
		if pid, err := strconv.Atoi(child); err == nil {
			add(pid)
		}
	}
	return all
}

// hasChildren does not depend on /proc, and reaps nothing.
func hasChildren() bool {
	const anyChild, options = 0, syscall.WEXITED | syscall.WNOHANG | syscall.WNOWAIT | syscall.WALL
	var info [16]uint64 // siginfo_t
	_, _, errno := syscall.Syscall6(syscall.SYS_WAITID, anyChild, 0, uintptr(unsafe.Pointer(&info)), options, 0, 0)
	return errno != syscall.ECHILD
}

// abortOnOverrun exits if anything outlasts the deadline of a lost lock, even if the code that stops it is blocked.
func (p *program) abortOnOverrun() {
	// Steps are counted instead of reading the clock, so that a freeze does not use up the time.
	for range teardownTime / teardownStep {
		if awaitUntil(p.gone, p.deadline) {
			return
		}
		select {
		case <-p.gone:
			return
		case <-time.After(teardownStep):
		}
	}
	abort("the program is still running, although another pod may now acquire the lock. It may be blocked in the kernel")
}

// isInit reports whether the kernel kills all processes of the container when this one exits.
func isInit() bool { return os.Getpid() == 1 }

// abort exits without releasing the lock, which the sidecar then keeps until the deadline.
func abort(problem string) {
	effect := "which ends the container"
	if !isInit() {
		effect = "but tenure-run is not PID 1: unless the container ends too, the program may run beside its successor"
	}
	say("%s. Exiting without releasing the lock, %s", problem, effect)
	awaitLog(abortFlushTime)
	os.Exit(fault)
}
