package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	// outputDelay bounds the wait for the output of a failed command, whose children may keep the pipe open.
	outputDelay     = 100 * time.Millisecond
	maxLoggedOutput = 200
)

// probeProcesses are the running commands of probes and hooks, each in its own process group. Package os/exec cannot
// run them, because program.reap collects the status of every child.
type probeProcesses struct {
	mu       sync.Mutex
	statuses map[int]chan syscall.WaitStatus
	isClosed bool
}

// close prevents further commands, which could otherwise start after the last child has been reaped.
func (p *probeProcesses) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isClosed = true
}

func (p *probeProcesses) start(path string, command []string, attributes *syscall.ProcAttr) (
	int, <-chan syscall.WaitStatus, error,
) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isClosed {
		return 0, nil, context.Canceled
	}
	pid, err := syscall.ForkExec(path, command, attributes)
	if err != nil {
		return 0, nil, err
	}
	if p.statuses == nil {
		p.statuses = map[int]chan syscall.WaitStatus{}
	}
	p.statuses[pid] = make(chan syscall.WaitStatus, 1)
	return pid, p.statuses[pid], nil
}

// exited delivers the status of a child if it is a probe.
func (p *probeProcesses) exited(pid int, status syscall.WaitStatus) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if result, isProbe := p.statuses[pid]; isProbe {
		result <- status
		delete(p.statuses, pid)
	}
}

// exclude returns the processes that belong to the program itself.
func (p *probeProcesses) exclude(processes []process) []process {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(processes, func(each process) bool { return p.statuses[each.group] != nil })
}

func (a *execAction) check(ctx context.Context, target *program) error {
	command := make([]string, len(a.Command))
	for i, argument := range a.Command {
		command[i] = expand(argument)
	}
	return runCommand(ctx, target, command)
}

func runCommand(ctx context.Context, target *program, command []string) error {
	reader, writer, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("%w: %w", errNotRun, err)
	}
	defer reader.Close()
	pid, exited, err := target.startProbe(ctx, command, writer)
	writer.Close()
	if err != nil {
		return fmt.Errorf("%w: %w", errNotRun, err)
	}
	output := make(chan []byte, 1)
	go func() {
		text, _ := io.ReadAll(io.LimitReader(reader, maxLoggedOutput))
		output <- text
		_, _ = io.Copy(io.Discard, reader)
	}()
	select {
	case <-ctx.Done():
		// A command that survives is a descendant like any other, and ends with the program.
		if errors.Is(syscall.Kill(-pid, syscall.SIGKILL), syscall.EPERM) {
			_ = deliver(pid, syscall.SIGKILL)
		}
		return ctx.Err()
	case status := <-exited:
		if exitStatus(status) == 0 {
			return nil
		}
		_ = reader.SetReadDeadline(time.Now().Add(outputDelay))
		text := strings.Join(strings.Fields(string(<-output)), " ")
		if text != "" {
			text = ": " + text
		}
		return fmt.Errorf("%s exited with status %d%s", command[0], exitStatus(status), text)
	}
}

// startProbe starts a command with the program's environment.
func (p *program) startProbe(ctx context.Context, command []string, output *os.File) (
	int, <-chan syscall.WaitStatus, error,
) {
	path, err := exec.LookPath(command[0])
	if err != nil {
		return 0, nil, err
	}
	input, err := os.Open(os.DevNull)
	if err != nil {
		return 0, nil, err
	}
	defer input.Close()
	if ctx.Err() != nil || !time.Now().Before(p.deadline()) {
		return 0, nil, context.Canceled
	}
	return p.probes.start(path, command, &syscall.ProcAttr{
		Env: p.env, Files: []uintptr{input.Fd(), output.Fd(), output.Fd()}, Sys: &syscall.SysProcAttr{Setpgid: true},
	})
}
