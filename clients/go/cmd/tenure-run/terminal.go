package main

import (
	"os/signal"
	"syscall"
	"unsafe"
)

// The standard input is a terminal in a container with `tty: true`, and in your shell. Who reads from it has to be in its
// foreground, and is stopped else.
const console = 0

// mindTerminal makes this process, and each program that it starts, ignore two signals of the terminal: one comes when
// the foreground is given away, the other by Ctrl+Z, after which nobody could wake the program.
func mindTerminal() {
	if foreground() != -1 {
		signal.Ignore(syscall.SIGTTOU, syscall.SIGTSTP)
	}
}

// hasTerminal is also true if the standard input has been redirected, as in a script's background job.
func hasTerminal() bool {
	terminal, err := syscall.Open("/dev/tty", syscall.O_RDONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err == nil {
		_ = syscall.Close(terminal)
	}
	return err == nil
}

// isInForeground is false without a terminal, and in a process that a shell has started with "&".
func isInForeground() bool { return foreground() == syscall.Getpgrp() }

// succeedInForeground puts this process where the program was that is over, so that it gets Ctrl+C.
func succeedInForeground(program int) {
	if foreground() == program {
		group := int32(syscall.Getpgrp())
		control(syscall.TIOCSPGRP, &group)
	}
}

// foreground is a process group, or -1.
func foreground() int {
	group := int32(-1)
	control(syscall.TIOCGPGRP, &group)
	return int(group)
}

func control(request uintptr, group *int32) {
	_, _, _ = syscall.Syscall(syscall.SYS_IOCTL, console, request, uintptr(unsafe.Pointer(group)))
}
