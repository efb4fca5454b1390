package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// healthCase describes a program in seconds since its start.
type healthCase struct {
	// probes contains the timing fields of each probe.
	probes map[string]string
	// isEarly stands for --probe-early.
	isEarly bool
	// isReported stands for the default lock.
	isReported bool
	// healthy contains the intervals during which every attempt passes.
	healthy [][2]float64
	// backlog is the interval during which the relay delivers held connections.
	backlog [2]float64
	// duration is how long each attempt takes.
	duration time.Duration
	// err is the result of the other attempts.
	err  error
	want string
}

// run returns the changes of readiness and the failure within five minutes of virtual time.
func (c healthCase) run(t *testing.T) string {
	var mu sync.Mutex
	var events []string
	h := &health{probes: map[string]*probe{}, isEarly: c.isEarly, startedAt: time.Now(), log: t.Logf}
	elapsed := func() float64 { return time.Since(h.startedAt).Seconds() }
	record := func(event string) {
		mu.Lock()
		defer mu.Unlock()
		events = append(events, fmt.Sprintf("%s at %.0f", event, elapsed()))
	}
	for kind, fields := range c.probes {
		h.probes[kind] = mustParseProbe(t, `{"tcpSocket":{"port":1},%s}`, fields)
	}
	h.check = func(context.Context, *probe) error {
		time.Sleep(c.duration)
		for _, interval := range c.healthy {
			if interval[0] <= elapsed() && elapsed() < interval[1] {
				return nil
			}
		}
		return errors.Join(errors.New("down"), c.err)
	}
	h.setReady = func(isReady bool) { record(map[bool]string{true: "ready", false: "unready"}[isReady]) }
	if c.isReported {
		h.setAlive = sync.OnceFunc(func() { record("alive") })
	}
	h.lastBacklog = func() time.Time {
		if c.backlog[1] == 0 || elapsed() < c.backlog[0] {
			return time.Time{}
		}
		return h.startedAt.Add(time.Duration(min(elapsed(), c.backlog[1]) * float64(time.Second)))
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	if failure := h.watch(ctx); failure != nil {
		record(strings.Fields(failure.reason)[1] + " fails")
	}
	mu.Lock()
	defer mu.Unlock()
	return strings.Join(events, ", ")
}

func TestProbeTiming(t *testing.T) {
	const regular = `"periodSeconds":10`
	type probes = map[string]string
	type intervals = [][2]float64
	for name, c := range map[string]healthCase{
		"no probes": {want: "ready at 0"},
		"a startup probe allows the delay and whole periods": {
			probes: probes{startup: `"initialDelaySeconds":7,"failureThreshold":4`}, want: "startup fails at 47",
		},
		"a startup probe passes without waiting for its period, and then ends": {
			probes: probes{startup: regular}, healthy: intervals{{2, 5}}, want: "ready at 2",
		},
		"a startup probe suspends the others": {
			probes:  probes{startup: `"failureThreshold":9`, liveness: `"periodSeconds":1`, readiness: regular},
			healthy: intervals{{60, 999}}, want: "ready at 60",
		},
		"the initial delay applies to a healthy program": {
			probes: probes{readiness: `"initialDelaySeconds":5`}, healthy: intervals{{0, 999}}, want: "ready at 5",
		},
		"early attempts wait for neither delays nor periods": {
			probes:  probes{startup: `"initialDelaySeconds":20`, readiness: `"initialDelaySeconds":30,"successThreshold":4`},
			isEarly: true, healthy: intervals{{1.9, 999}}, want: "ready at 2",
		},
		"early attempts leave a slow program all of its time": {
			probes:  probes{startup: `"initialDelaySeconds":60`, liveness: `"periodSeconds":1`},
			isEarly: true, want: "startup fails at 90",
		},
		"early attempts must pass consecutively, and do not advance the regular ones": {
			probes:  probes{readiness: `"initialDelaySeconds":60,"successThreshold":3,"failureThreshold":1`},
			isEarly: true, healthy: intervals{{0, 0.15}, {0.95, 1.15}, {20, 999}}, want: "ready at 23",
		},
		"the period applies after early attempts, and the liveness probe keeps its delay": {
			probes:  probes{readiness: `"initialDelaySeconds":60`, liveness: `"initialDelaySeconds":100`},
			isEarly: true, healthy: intervals{{0, 5}}, want: "ready at 0, unready at 30, liveness fails at 130",
		},
		"a program that never passes its liveness probe is never alive": {
			probes: probes{liveness: regular}, isReported: true, want: "ready at 0, liveness fails at 30",
		},
		"the first pass of a liveness probe neither waits for its delay nor shortens it": {
			probes: probes{liveness: `"initialDelaySeconds":100`}, isReported: true, healthy: intervals{{2, 5}},
			want: "ready at 0, alive at 2, liveness fails at 130",
		},
		"a liveness probe that passes late does not stall a trial": {
			probes: probes{liveness: `"initialDelaySeconds":1200`}, isReported: true, want: "ready at 0, alive at 90",
		},
		"early attempts of a liveness probe do not use up the time for a backlog": {
			probes: probes{liveness: `"initialDelaySeconds":40,"failureThreshold":1`}, isReported: true,
			backlog: [2]float64{35, 36}, healthy: intervals{{69, 999}}, want: "ready at 0, alive at 69",
		},
		"only consecutive failures count": {
			probes: probes{liveness: regular}, healthy: intervals{{25, 35}, {55, 65}},
			want: "ready at 0, liveness fails at 90",
		},
		"readiness has both thresholds, and never stops the program": {
			probes:  probes{readiness: `"successThreshold":2,"failureThreshold":2`},
			healthy: intervals{{0, 25}, {35, 45}, {75, 85}, {95, 999}}, want: "ready at 10, unready at 60, ready at 110",
		},
		"a command that cannot be run does not count": {
			probes: probes{liveness: regular}, err: errNotRun, want: "ready at 0",
		},
		"a backlog excuses a busy program": {
			probes: probes{liveness: `"periodSeconds":2`}, healthy: intervals{{0, 3}, {25, 999}},
			backlog: [2]float64{1, 3}, want: "ready at 0",
		},
		"a pass after the backlog ends the excuse": {
			probes: probes{liveness: `"periodSeconds":2`}, healthy: intervals{{0, 5}},
			backlog: [2]float64{1, 3}, want: "ready at 0, liveness fails at 10",
		},
		"a pass that began during the backlog does not end the excuse": {
			probes: probes{liveness: `"periodSeconds":2`}, healthy: intervals{{0, 4}, {25, 999}},
			backlog: [2]float64{1, 3}, duration: 1500 * time.Millisecond, want: "ready at 0",
		},
		"an old backlog excuses nothing": {
			probes: probes{liveness: `"periodSeconds":40,"failureThreshold":1`}, backlog: [2]float64{1, 3},
			want: "ready at 0, liveness fails at 40",
		},
		"an endless backlog only delays the failure": {
			probes: probes{liveness: `"periodSeconds":2`}, backlog: [2]float64{1, 999},
			want: "ready at 0, liveness fails at 36",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := c.run(t); got != c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}
