package main

// This file decides which signal each process of a stopping program receives, if any.

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// forkedWithoutExec is PF_FORKNOEXEC among the flags in /proc/PID/stat.
const forkedWithoutExec = 0x40

// passiveParents do not stop their forks after SIGTERM. A shell forwards no signal to its subshells, and PostgreSQL and
// Pgpool wait for every client to disconnect.
var passiveParents = []string{
	"sh", "ash", "bash", "dash", "ksh", "mksh", "zsh", "busybox", "postgres", "postmaster", "pgpool",
}

// launched returns the processes that receive SIGTERM in a handover if the program has no --stop-signal. The main
// process may then be a launcher that forwards nothing, so each program that it has started is signalled too. A fork of
// a program is a worker, which that program stops when its task is finished.
func launched(all []process) []process {
	found := orphans(all)
	for next := 0; next < len(found); next++ {
		parent := found[next]
		for _, each := range all {
			if each.parent == parent.pid && (!each.isFork || parent.isPassive()) {
				found = append(found, each)
			}
		}
	}
	return found
}

func (p process) isPassive() bool {
	// The name of a script's process is that of the script, but its first argument is the interpreter.
	arguments, _ := os.ReadFile("/proc/" + strconv.Itoa(p.pid) + "/cmdline")
	first, _, _ := strings.Cut(string(arguments), "\x00")
	return slices.Contains(passiveParents, p.name) || slices.Contains(passiveParents, filepath.Base(first))
}

// signalFor returns the stop signal for the main process, and for a process that handles it, as the program behind a
// shell does. Other processes receive SIGTERM, because they might ignore the stop signal or dump core.
func (p *program) signalFor(pid int) syscall.Signal {
	if p.stopSignal == 0 {
		return syscall.SIGTERM
	}
	if pid == p.pid {
		return p.stopSignal
	}
	if caught, _ := strconv.ParseUint(statusField(strconv.Itoa(pid), "SigCgt"), 16, 64); caught>>(p.stopSignal-1)&1 == 1 {
		return p.stopSignal
	}
	return syscall.SIGTERM
}
