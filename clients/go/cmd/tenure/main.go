// Command tenure runs a command of the sidecar in its image, which has no shell: `kubectl exec app-0 -c tenure -- tenure
// status`. It gives way to Node with the program beside it.
//
// The image's entrypoint is `tenure -- node FLAGS main.js`, which runs that command line unchanged.
package main

import (
	"os"
	"os/exec"
	"path/filepath"
)

func main() {
	if len(os.Args) > 2 && os.Args[1] == "--" {
		path, err := exec.LookPath(os.Args[2])
		if err == nil {
			err = execute(path, os.Args[2:])
		}
		fail(err)
	}
	own, err := os.Executable()
	if err == nil {
		own, err = filepath.EvalSymlinks(own)
	}
	node, missing := exec.LookPath("node")
	if err == nil {
		err = missing
	}
	if err == nil {
		arguments := append([]string{"node", filepath.Join(filepath.Dir(own), "main.js")}, os.Args[1:]...)
		err = execute(node, arguments)
	}
	fail(err)
}

func fail(err error) {
	os.Stderr.WriteString("tenure: " + err.Error() + "\n")
	os.Exit(1)
}
