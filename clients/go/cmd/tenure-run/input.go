package main

// This file gives each attempt the same input. An attempt that found its input consumed would do nothing, exit with 0
// and be recorded as a success. Pipes are not buffered: reading ahead would take data from the next command of a script.

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"syscall"
)

// input is the state of a descriptor that the program inherits.
type input struct {
	descriptor int
	// offset is the position in a file, or -1.
	offset int64
	// watch is nil except for a pipe or a socket.
	watch *watch
}

// markInputs notes the state of the standard input, and of the descriptors that redirections such as <(command) add.
func markInputs() []input {
	entries, _ := os.ReadDir("/proc/self/fd")
	var inputs []input
	for _, entry := range entries {
		descriptor, _ := strconv.Atoi(entry.Name())
		if descriptor == 0 || descriptor > 2 && isInheritedInput(descriptor) {
			inputs = append(inputs, markInput(descriptor))
		}
	}
	return inputs
}

func isInheritedInput(descriptor int) bool {
	flags, _, _ := syscall.Syscall(syscall.SYS_FCNTL, uintptr(descriptor), syscall.F_GETFD, 0)
	mode, _, errno := syscall.Syscall(syscall.SYS_FCNTL, uintptr(descriptor), syscall.F_GETFL, 0)
	return errno == 0 && flags&syscall.FD_CLOEXEC == 0 && mode&syscall.O_ACCMODE == syscall.O_RDONLY
}

func markInput(descriptor int) input {
	var info syscall.Stat_t
	if err := syscall.Fstat(descriptor, &info); err != nil || info.Mode&syscall.S_IFMT == syscall.S_IFCHR {
		// An attempt cannot exhaust a terminal or /dev/null.
		return input{descriptor: descriptor, offset: -1}
	}
	if offset, err := syscall.Seek(descriptor, 0, io.SeekCurrent); err == nil {
		return input{descriptor: descriptor, offset: offset}
	}
	isPipe := info.Mode&syscall.S_IFMT == syscall.S_IFIFO
	return input{descriptor: descriptor, offset: -1, watch: watchStream(descriptor, isPipe)}
}

func closeWatches(inputs []input) {
	for _, each := range inputs {
		if each.watch != nil {
			each.watch.close()
		}
	}
}

// restoreInputs returns an error if the next attempt might not read what the previous one could.
func restoreInputs(inputs []input) error {
	for _, each := range inputs {
		name, redirection := "the standard input", "</dev/null"
		if each.descriptor != 0 {
			number := strconv.Itoa(each.descriptor)
			name, redirection = "descriptor "+number, number+redirection
		}
		if each.offset >= 0 {
			if _, err := syscall.Seek(each.descriptor, each.offset, io.SeekStart); err != nil {
				return fmt.Errorf("%s cannot be rewound: %w", name, err)
			}
		} else if each.watch != nil && !each.watch.isIntact() {
			return fmt.Errorf("%s is a pipe or a socket, which the last attempt may have consumed. "+
				"Move the pipe into the job's script, or add %s if the job does not read it", name, redirection)
		}
	}
	return nil
}
