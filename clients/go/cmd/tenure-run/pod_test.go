package main

import (
	"testing"
	"time"
)

func TestTheStartTimeFollowsTheProbes(t *testing.T) {
	starting := &probe{InitialDelaySeconds: 5, PeriodSeconds: 10, FailureThreshold: 30}
	ready := &probe{InitialDelaySeconds: 60, PeriodSeconds: 2, SuccessThreshold: 3}
	for expected, probes := range map[int32]map[string]*probe{
		0:   {liveness: starting},
		66:  {readiness: ready},
		305: {startup: starting},
		311: {startup: starting, readiness: ready},
	} {
		if actual := startTime(probes); actual != seconds(expected) {
			t.Errorf("the start time is %v, but expected %d s", actual, expected)
		}
	}
}

func TestOnlyPatientProbesChangeTheTrialTimeout(t *testing.T) {
	regular := &probe{PeriodSeconds: 10, FailureThreshold: 3}
	frequent := &probe{PeriodSeconds: 1, FailureThreshold: 1, SuccessThreshold: 2}
	patient := &probe{InitialDelaySeconds: 600, PeriodSeconds: 10, FailureThreshold: 5}
	hanging := &probe{PeriodSeconds: 1, TimeoutSeconds: 10, FailureThreshold: 90}
	type probes = map[string]*probe
	for expected, cases := range map[int32][]probes{
		600: {{}, {readiness: regular}, {liveness: regular, readiness: regular}, {startup: regular, readiness: frequent}},
		650: {{liveness: patient}, {readiness: patient}},
		682: {{startup: regular, liveness: patient, readiness: frequent}},
		900: {{startup: hanging}},
	} {
		for index, each := range cases {
			if actual := trialTimeout(each); actual != seconds(expected) {
				t.Errorf("case %d: the trial timeout is %v, but expected %d s", index, actual, expected)
			}
		}
	}
}

func TestAnInvalidGracePeriodIsUnknown(t *testing.T) {
	for text, expected := range map[string]time.Duration{"": 0, "soon": 0, "-1s": 0, "45": 45 * time.Second} {
		t.Setenv("TENURE_GRACE_PERIOD", text)
		if actual := podGracePeriod(); actual != expected {
			t.Errorf("%q is read as %v", text, actual)
		}
	}
}
