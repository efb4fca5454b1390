package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
)

// A limit bounds the commands that run at once in a pod. Each command is a Node.js process within the sidecar's memory
// limit, and Kubernetes kills the whole container if they exceed it.
//
// A command beyond a limit is refused. It must not wait, because an interrupted `kubectl exec` leaves its process
// behind, and a cancelled rerun could then start hours later.
type limit struct {
	id       string
	size     int
	subject  string
	commands []string // Nil for all commands.
}

// A command takes 14 MiB, so all of them fit into the chart's 256 MiB beside a sidecar that holds a full lock table.
// The commands that can wait for hours leave room for those that show or stop a run.
var limits = []limit{
	{"run", 8, "`jobs run` commands", []string{"jobs run"}},
	{"wait", 9, "`jobs run` and `jobs pause` commands", []string{"jobs run", "jobs pause"}},
	{"all", 11, "commands", nil},
}

// admit counts this process against each limit of its command until the process exits.
func admit(arguments []string) error {
	command := commandOf(arguments)
	for _, each := range limits {
		if (each.commands == nil || slices.Contains(each.commands, command)) && !each.takePlace() {
			return fmt.Errorf("too_many_commands: %d %s are already running in this pod, and more could exhaust "+
				"the sidecar's memory; nothing was started, so retry when one has ended, or use another pod",
				each.size, each.subject)
		}
	}
	return nil
}

// commandOf returns the first two words that are neither an option nor its value.
func commandOf(arguments []string) string {
	var words []string
	for at := 0; at < len(arguments) && len(words) < 2; at++ {
		switch argument := arguments[at]; {
		case slices.Contains([]string{"--to", "--token", "--confirm", "--due"}, argument):
			at++
		case !strings.HasPrefix(argument, "-"):
			words = append(words, argument)
		}
	}
	return strings.Join(words, " ")
}

// takePlace returns false if all places are taken. A place is the name of an abstract socket, which needs no writable
// directory. Node.js inherits the socket, and the kernel frees the name however that process exits. Where such sockets
// are not available, no limit applies.
func (l limit) takePlace() bool {
	socket, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return true
	}

	// Two sidecars in one pod share these names, but differ in their ports.
	prefix := fmt.Sprintf("@tenure-command-%s-%s", os.Getenv("TENURE_HTTP_PORT"), l.id)
	for place := range l.size {
		err := syscall.Bind(socket, &syscall.SockaddrUnix{Name: fmt.Sprintf("%s-%d", prefix, place)})
		if !errors.Is(err, syscall.EADDRINUSE) {
			return true
		}
	}
	return false
}
