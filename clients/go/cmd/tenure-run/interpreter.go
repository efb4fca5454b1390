package main

import (
	"bytes"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

const (
	// headerBytes is the part of a file in which the kernel looks for the #! line.
	headerBytes = 256
	// maxInterpreters is the kernel's limit for scripts that interpret other scripts.
	maxInterpreters = 4
)

var errNoInterpreter = errors.New("it is not a binary, and has no #! line that names its interpreter")

// checkInterpreter returns the reason why an executable file is not expected to start, or nil. It is only a prediction,
// because the kernel can be configured for further formats, so it must never keep a granted run from starting.
func checkInterpreter(path string) error {
	for range maxInterpreters {
		names, err := interpretersOf(path)
		if len(names) == 0 {
			return err
		}
		for _, name := range names {
			if path, err = exec.LookPath(name); err != nil {
				return fmt.Errorf("its interpreter %q is missing or not executable", name)
			}
		}
	}
	return nil
}

// interpretersOf returns a binary's dynamic loader, or a script's interpreter and the one that it starts through env.
func interpretersOf(path string) ([]string, error) {
	// Without O_NONBLOCK, opening a named pipe would hang.
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, nil // A binary can be executable without being readable.
	}
	defer file.Close()
	header, _ := io.ReadAll(io.LimitReader(file, headerBytes))
	if bytes.HasPrefix(header, []byte(elf.ELFMAG)) {
		return loaderOf(file), nil
	}
	line, _, _ := strings.Cut(string(header), "\n")
	line, isScript := strings.CutPrefix(line, "#!")
	// The carriage return of a Windows line ending is part of the name.
	names := strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' })
	switch {
	case !isScript || len(names) == 0:
		return nil, errNoInterpreter
	case len(names) == 2 && filepath.Base(names[0]) == "env" && !strings.HasPrefix(names[1], "-"):
		return names, nil
	}
	return names[:1], nil
}

func loaderOf(file io.ReaderAt) []string {
	binary, err := elf.NewFile(file)
	if err != nil {
		return nil
	}
	for _, segment := range binary.Progs {
		if segment.Type == elf.PT_INTERP {
			name, _ := io.ReadAll(io.LimitReader(segment.Open(), syscall.PathMax))
			return []string{strings.TrimRight(string(name), "\x00")}
		}
	}
	return nil
}
