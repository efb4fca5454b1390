package relay

import (
	"testing"
	"time"
)

func TestRefusalsCountOnlyWhileTheyAreLongRecentAndOnEveryPort(t *testing.T) {
	r, start := refusals{open: map[uint16]bool{}}, time.Now()
	after := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	expect := func(what string, seconds int, expected bool) {
		t.Helper()
		if r.haveLasted(30*time.Second, after(seconds)) != expected {
			t.Errorf("%s: expected %v", what, expected)
		}
	}
	expect("without attempts", 0, false)
	r.record(80, false, after(0))
	r.record(80, false, after(29))
	expect("during the start", 29, false)
	expect("after the limit", 30, true)
	expect("without recent attempts", 45, false)
	r.record(80, true, after(50))
	r.record(90, false, after(51))
	r.record(90, false, after(90))
	expect("while another port is open", 90, false)
	r.record(80, false, after(91))
	expect("after that port has closed", 91, true)
}
