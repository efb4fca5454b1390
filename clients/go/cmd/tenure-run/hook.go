package main

// The kubelet runs a container's lifecycle hooks once in every pod. This file runs them around each run of the program.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	// minStopTime is what the kubelet leaves a program whose preStop hook has used up the grace period.
	minStopTime = 2 * time.Second
	// defaultGracePeriod is that of a pod.
	defaultGracePeriod = 30 * time.Second
)

// hook is a LifecycleHandler of the Kubernetes API, with the grace period of its pod.
type hook struct {
	Exec    *execAction
	HTTPGet *httpAction
	Sleep   *struct{ Seconds int32 }

	TerminationGracePeriodSeconds int32
}

func parseHook(text string, namedPorts map[string]string) (*hook, error) {
	h := new(hook)
	decoder := json.NewDecoder(strings.NewReader(normalizeJSON(text)))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(h); err != nil {
		return nil, fmt.Errorf(`expected JSON with exec, httpGet or sleep, such as {"sleep":{"seconds":5}}: %w`, err)
	}
	isSet := []bool{h.Exec != nil, h.HTTPGet != nil, h.Sleep != nil}
	if first := slices.Index(isSet, true); first < 0 || slices.Contains(isSet[first+1:], true) {
		return nil, errors.New("expected exactly one of exec, httpGet and sleep")
	}
	if h.TerminationGracePeriodSeconds < 0 || h.Sleep != nil && h.Sleep.Seconds < 0 {
		return nil, errors.New("times must not be negative")
	}
	if h.Sleep != nil {
		return h, nil
	}
	err := (&probe{Exec: h.Exec, HTTPGet: h.HTTPGet}).validateHandler(namedPorts)
	if h.HTTPGet != nil {
		h.HTTPGet.Protocol = "" // The kubelet applies this field only to probes.
	}
	return h, err
}

func (h *hook) gracePeriod() time.Duration {
	return cmp.Or(seconds(h.TerminationGracePeriodSeconds), defaultGracePeriod)
}

// run returns when the hook has finished. The hook ends with the program, as it would with the container. Like the
// kubelet, it expands no variables, and accepts any HTTP status.
func (h *hook) run(ctx context.Context, p *program) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result := make(chan error, 1)
	switch {
	case h.Exec != nil:
		go func() { result <- runCommand(ctx, p, h.Exec.Command) }()
	case h.HTTPGet != nil:
		go func() { result <- h.HTTPGet.check(ctx) }()
	default:
		defer time.AfterFunc(seconds(h.Sleep.Seconds), func() { result <- nil }).Stop()
	}
	select {
	case err := <-result:
		if errors.As(err, new(statusError)) || p.hasEnded() {
			return nil
		}
		return err
	case <-p.ended:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// runPostStart returns nil if there is no hook or it has succeeded.
func (s *supervisor) runPostStart(p *program) *probeFailure {
	if s.postStart == nil {
		return nil
	}
	for startedAt := time.Now(); ; time.Sleep(minEagerPause) {
		err := s.postStart.run(context.Background(), p)
		if err == nil {
			return nil
		}
		// The kubelet's own delay often lets a program open its port first.
		if !errors.Is(err, syscall.ECONNREFUSED) || time.Since(startedAt) > s.postStart.gracePeriod() {
			return &probeFailure{"its postStart hook failed: " + err.Error(), s.postStart.gracePeriod()}
		}
	}
}

// runPreStop ends the probes, and starts the hook unless it has already been started for this run of the program. The
// channel is closed when the program may be signalled. The relay delivers connections until then, as a Service would.
func (s *supervisor) runPreStop(p *program) <-chan struct{} {
	p.preStopOnce.Do(func() {
		if s.preStop == nil {
			close(p.preStopped)
			return
		}
		p.endProbes()
		go func() {
			defer close(p.preStopped)
			ctx := context.Background()
			if grace := seconds(s.preStop.TerminationGracePeriodSeconds); grace > 0 {
				// The kubelet does not know of the hook, so the program's time must come out of the grace period.
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeoutCause(ctx, max(grace-minStopTime, grace/2),
					errors.New("the grace period is nearly over"))
				defer cancel()
			}
			if err := s.preStop.run(ctx, p); err != nil {
				say("warning: the preStop hook failed: %v", err)
			}
		}()
	})
	return p.preStopped
}
