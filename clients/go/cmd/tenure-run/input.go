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

// The events of poll(2) that show that no more data can arrive.
const pollHangUp = 0x10 | 0x2000

// input is the state of a descriptor that the program inherits.
type input struct {
	descriptor int
	// offset is the position in a file, or -1 for a stream.
	offset int64
	// unread is the number of bytes in a stream, or -1 if more can arrive, which hides whether any have been read.
	unread int
	// mirror stands in for an open stream during the attempt, and isIntact is true if it has found that no byte was read.
	mirror   *mirror
	isIntact bool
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
	return input{descriptor: descriptor, offset: -1, unread: unreadBytes(descriptor)}
}

// unreadBytes returns -1 unless the stream's writer has closed it, as cron daemons do before they run a job.
func unreadBytes(descriptor int) int {
	entries := []pollEntry{{descriptor: int32(descriptor), events: pollHangUp}}
	pollStreams(entries, &syscall.Timespec{})
	if entries[0].results&pollHangUp == 0 {
		return -1
	}
	return queuedBytes(descriptor)
}

// mirrorOpenStreams skips a stream that is inherited twice, because two copies would deliver its bytes twice.
func mirrorOpenStreams(inputs []input) {
	streamOf := func(each input) string { return process{pid: os.Getpid()}.file(strconv.Itoa(each.descriptor)) }
	uses := map[string]int{}
	for _, each := range inputs {
		uses[streamOf(each)]++
	}

	for at, each := range inputs {
		if each.unread < 0 && uses[streamOf(each)] == 1 {
			inputs[at].mirror = startMirror(each.descriptor)
		}
	}
}

func attachLifelines(inputs []input, group int) {
	for _, each := range inputs {
		if each.mirror != nil {
			each.mirror.lifeline.attach(group)
		}
	}
}

func stopMirrors(inputs []input) {
	for at, each := range inputs {
		if each.mirror != nil {
			inputs[at].isIntact = each.mirror.stop()
			inputs[at].mirror = nil
		}
	}
}

// restoreInputs returns an error if the next attempt might not read what the previous one could.
func restoreInputs(inputs []input) error {
	for _, each := range inputs {
		name := "the standard input"
		if each.descriptor != 0 {
			name = "descriptor " + strconv.Itoa(each.descriptor)
		}
		if each.offset >= 0 {
			if _, err := syscall.Seek(each.descriptor, each.offset, io.SeekStart); err != nil {
				return fmt.Errorf("%s cannot be rewound: %w", name, err)
			}
		} else if !each.isIntact && (each.unread < 0 || markInput(each.descriptor) != each) {
			return fmt.Errorf("%s is a pipe, which the last attempt may have consumed", name)
		}
	}
	return nil
}
