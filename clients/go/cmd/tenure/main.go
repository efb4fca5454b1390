// Command tenure runs a command of the sidecar in its image, which has no shell: `kubectl exec app-0 -c tenure -- tenure
// status`. It limits the number of commands, and then replaces itself with Node.js and the program beside it.
//
// The image's entrypoint is `tenure -- node FLAGS main.js`, which runs that command line unchanged.
package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// These flags keep the heap of a command small, also while it waits for hours.
var commandFlags = []string{"--max-opt=0", "--optimize-for-size", "--max-semi-space-size=1"}

func main() {
	err := run(os.Args[1:])
	os.Stderr.WriteString("tenure: " + err.Error() + "\n")
	os.Exit(1)
}

// run returns only if the program cannot be started.
func run(arguments []string) error {
	if len(arguments) > 1 && arguments[0] == "--" {
		return start(arguments[1:])
	}

	own, err := os.Executable()
	if err == nil {
		own, err = filepath.EvalSymlinks(own)
	}
	if err != nil {
		return err
	}
	directory := filepath.Dir(own)
	if len(arguments) == 0 || arguments[0] == "dev" {
		return start(slices.Concat([]string{"node", filepath.Join(directory, "main.js")}, arguments))
	}

	if err := admit(arguments); err != nil {
		return err
	}
	return start(slices.Concat([]string{"node"}, commandFlags, []string{filepath.Join(directory, "commands.js")}, arguments))
}

func start(commandLine []string) error {
	path, err := exec.LookPath(commandLine[0])
	if err != nil {
		return err
	}
	return execute(path, commandLine)
}
