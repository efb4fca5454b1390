package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestAFailedProbeIsReportedBeforeTheExit(t *testing.T) {
	for wasReady, timeout := range map[bool]time.Duration{false: time.Hour, true: 2 * time.Hour} {
		r := &reporter{changed: make(chan struct{}, 1)}
		r.starting(7, 2*time.Hour)
		r.startedAt = r.startedAt.Add(-time.Hour)
		r.setReady(wasReady)
		<-r.changed
		r.failed()
		isWoken := len(r.changed) == 1
		// The readiness probe keeps running during a preStop hook.
		r.setReady(true)

		reported := (time.Duration(r.pending.StartTimeoutMs) * time.Millisecond).Truncate(time.Hour)
		if !isWoken || r.pending.State != "not-ready" || reported != timeout {
			t.Errorf("the report is %+v (sent: %v), want not-ready and %v", r.pending, isWoken, timeout)
		}
	}
}

func TestAProgramIsReportedAsReadyOnlyAfterEachProbeHasPassed(t *testing.T) {
	for events, want := range map[string]string{
		"ready":                     "starting",
		"alive":                     "starting",
		"ready alive":               "ready",
		"alive ready":               "ready",
		"ready unready alive":       "not-ready",
		"ready failed alive":        "not-ready",
		"alive ready restart ready": "starting",
		"restart ready alive":       "starting",
	} {
		r := &reporter{changed: make(chan struct{}, 1)}
		r.starting(7, time.Hour)
		actions := map[string]func(){
			"alive": r.awaitLiveness(), "failed": r.failed,
			"ready": func() { r.setReady(true) }, "unready": func() { r.setReady(false) },
			"restart": func() {
				r.starting(8, time.Hour)
				r.awaitLiveness()
			},
		}
		for event := range strings.FieldsSeq(events) {
			actions[event]()
		}
		if r.pending.State != want {
			t.Errorf("%s: got the state %s, want %s", events, r.pending.State, want)
		}
	}
}

// A sidecar discards a request whose client has given up.
func TestReportsOutlastAStallOfTheSidecar(t *testing.T) {
	arrived, accepted, stall := make(chan string, 16), make(chan string, 16), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		var report struct{ State string }
		if body, _ := io.ReadAll(request.Body); json.Unmarshal(body, &report) != nil || report.State == "" {
			return
		}
		arrived <- report.State
		<-stall
		if request.Context().Err() == nil {
			accepted <- report.State
		} else {
			accepted <- "abandoned"
		}
		_, _ = io.WriteString(w, "{}")
	}))
	defer server.Close()

	r := startReporter(server.URL, nil)
	r.starting(7, time.Minute)
	<-arrived
	// This returns during the stall, because the lock must be released.
	r.exited(programExit{Status: 3, Cause: exitedBySelf})
	<-arrived
	time.Sleep(200 * time.Millisecond)
	close(stall)

	if states := []string{<-accepted, <-accepted}; !slices.Contains(states, "starting") || !slices.Contains(states, "exited") {
		t.Errorf("the sidecar accepted %v, want starting and exited", states)
	}
}
