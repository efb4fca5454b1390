package main

import (
	"testing"

	"example.com/tenure/clients/go/internal/backend"
)

func TestVerdicts(t *testing.T) {
	for _, each := range []struct {
		outcome outcome
		// status applies without --attempts.
		status       int
		withAttempts verdict
	}{
		{outcome{}, 0, verdict{backend.Succeeded, false, 0}},
		{outcome{status: 3}, 3, verdict{backend.JobFailed, true, 3}},
		{outcome{status: noProgram}, 127, verdict{backend.JobFailed, true, 127}},
		{outcome{status: 130}, 130, verdict{backend.JobFailed, false, 130}},
		{outcome{isUnhealthy: true}, 124, verdict{backend.JobFailed, true, 124}},
		{outcome{wasHungUp: true}, 0, verdict{backend.Interrupted, true, 124}},
		{outcome{wasHungUp: true, status: 3}, 3, verdict{backend.JobFailed, true, 3}},
		{outcome{wasSignalled: true}, 0, verdict{backend.Interrupted, false, 124}},
		{outcome{wasSignalled: true, status: 143}, 143, verdict{backend.Interrupted, false, 143}},
		{outcome{wasLost: true}, 0, verdict{backend.Interrupted, true, 124}},
		{outcome{wasLost: true, wasCutOff: true}, 124, verdict{backend.Interrupted, true, 124}},
		{outcome{wasLost: true, wasCutOff: true, status: 137}, 137, verdict{backend.Interrupted, true, 137}},
	} {
		if got := each.outcome.judge(true); got != each.withAttempts {
			t.Errorf("%+v with attempts: got %+v", each.outcome, got)
		}
		if got := each.outcome.judge(false); got != (verdict{each.withAttempts.record, false, each.status}) {
			t.Errorf("%+v without attempts: got %+v", each.outcome, got)
		}
	}
}
