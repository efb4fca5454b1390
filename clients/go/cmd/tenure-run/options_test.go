package main

import (
	"strings"
	"testing"
	"time"
)

var testNow = time.Date(2026, 12, 26, 15, 30, 0, 0, time.FixedZone("CET", 3600))

func TestDurationSpellings(t *testing.T) {
	for want, spellings := range map[time.Duration][]string{
		0:                      {"0", "0s", "0d", "0.0"},
		500 * time.Millisecond: {"500ms", "0.5", ".5s", "500 msec", "PT0.5S"},
		90 * time.Minute:       {"1.5h", "+90m", "5400", "90min", "1 hour 30 minutes", "1h, 30m", "01:30:00", "PT1H30M"},
		day:                    {"1d", "1D", "24H", " 1 day\n", "86400", "P1D", "p1d"},
		15 * day:               {"2w1d", "2 weeks 1 day", "P2W1D", "14d24h"},
		-day:                   {"-1d"},
	} {
		for _, text := range spellings {
			if got, err := parseDuration(text); got != want || err != nil {
				t.Errorf("%q: got %v and %v, want %v", text, got, err, want)
			}
		}
	}
	for want, spellings := range map[string][]string{
		"expected a duration": {"", "d", "P", "soon", "1x", "1h30", "1:30", "1,5h", "inf", "NaN", "--1d", "1e3"},
		"no fixed length":     {"1M", "1mo", "2 months", "1y", "P1M"},
		"too long":            {"99999999999999999999", "20000w"},
	} {
		for _, text := range spellings {
			if got, err := parseDuration(text); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: got %v and %v, want the error %q", text, got, err, want)
			}
		}
	}
}

func TestDueSpellings(t *testing.T) {
	for want, spellings := range map[string][]string{
		"2026-12-26T14:00:00Z": {
			"2026-12-26T14:00:00Z", "2026-12-26t14:00:00z", "2026-12-26 15:00:00+01:00", "2026-12-26T15:00+01:00",
			"2026-12-26T15+01:00", "2026-12-26T14:00:00,000000000+00:00", "2026-12-26 09:00:00 -0500",
			"2026-12-26 14:00:00+00", "2026-12-26 14:00:00 UTC", "2026-12-26 14:00:00 +0000 UTC", "2026-12-26 15:00",
			"20261226T140000Z", "2026122615", "202612261500", "20261226150000", "20261226-1500",
			"Sat Dec 26 14:00:00 UTC 2026", "Sat Dec 26 15:00:00 CET 2026", "Sat Dec 26 02:00:00 PM UTC 2026",
			"Sat, 26 Dec 2026 15:00:00 +0100", "Sat, 26 Dec 2026 14:00:00 GMT",
			"1798293600", "@1798293600", "1798293600.0", "1798293600000", "1798293600000000000", " 1798293600\n",
		},
		"2026-12-25T23:00:00Z": {"20261226", "2026-12-26", "2026/12/26"},
		"2026-11-30T23:00:00Z": {"202612", "2026-12"},
		"1970-01-01T00:00:42Z": {"42", "+42", "+042"},
		"1970-01-01T00:00:00Z": {"0", "+0", "-0"},
		"2026-12-27T08:26:40Z": {"+1798360000"},
		"1970-08-23T12:07:06Z": {"@20261226", "+20261226"},
	} {
		for _, text := range spellings {
			if got, err := parseDue(text, testNow); err != nil || got.UTC().Format(time.RFC3339Nano) != want {
				t.Errorf("%q: got %v and %v, want %v", text, got.UTC(), err, want)
			}
		}
	}
	for _, text := range []string{
		"", "yesterday", "-1", "+", "+1798360000000", "2026-02-30", "12/26/2026", "1969-12-30", "Sat Dec 26 09:00:00 EST 2026",
	} {
		if got, err := parseDue(text, testNow); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}

func TestMisusedOptionsAreRejected(t *testing.T) {
	for line, want := range map[string]string{
		"--lock=":                   "--lock is empty",
		"--lock= --try":             "--lock is empty",
		"--lock a --keep 1m":        "--keep requires --try",
		"--period 0":                "--period require --try",
		"--lock a --try --period 0": "--period must be positive",

		"--lock --try --":                           "--lock is followed by --try",
		"--lock --period 1h --try --":               "--lock is followed by --period",
		"--lock a --schedule --":                    "--schedule is followed by --",
		"--lock a --schedule=":                      "--schedule is empty",
		"--schedule 30 2 app bin etc --lock a --":   `--schedule has received only "30"`,
		"--schedule @daily":                         "--schedule requires --lock",
		"--lock a --schedule @daily --time-zone=":   "--time-zone is empty",
		"--lock a --schedule @daily --time-zone --": "--time-zone is followed by --",
		"--lock a --schedule @daily --max-delay 0":  "--max-delay must be positive",
		"--lock a --schedule @daily --try":          "remove --try",
		"--lock a --schedule @daily --period 1d":    "remove --period",
		"--lock a --schedule @daily --then exit":    "remove --then",
		"--lock a --schedule @daily --retry-failed": "use --attempts",
		"--lock a --schedule @daily --relay 80":     "cannot be combined with --schedule",
		"--lock a --try --time-zone Europe/Berlin":  "require --schedule",
		"--lock a --attempts 3":                     "--attempts requires --try or --schedule",
	} {
		_, err := parseOptions(append(strings.Fields(line), "true"), testNow)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want the error %q", line, err, want)
		}
	}
}

func TestOptionsWithoutEffectAreReported(t *testing.T) {
	for line, want := range map[string]string{
		"--stop-time 0":                     "--stop-time 0 has no effect",
		"--lock a --try --keep -1s":         "--keep is negative",
		"--lock a --try --then wait":        "--then wait has no effect",
		"--lock a --try --due 20261399":     "--due is read as 1970-08-23",
		"--lock a --try --due 20261226":     "",
		"--lock a --try --keep 0":           "",
		"--lock a --then wait --max-hold 0": "",
	} {
		o, err := parseOptions(append(strings.Fields(line), "true"), testNow)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if got := strings.Join(o.warnings(testNow), "\n"); !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%s: got the warnings %q, want %q", line, got, want)
		}
	}
}

func TestHooksThatCannotRunAreRejected(t *testing.T) {
	for text, want := range map[string]string{
		`{}`:                          "exactly one of exec, httpGet and sleep",
		`{"tcpSocket":{"port":80}}`:   "expected JSON with exec, httpGet or sleep",
		`{"exec":{}}`:                 "exec.command is empty",
		`{"httpGet":{"port":"http"}}`: "no port is named",
		`{"sleep":{"seconds":-1}}`:    "must not be negative",
	} {
		_, err := parseOptions([]string{"--pre-stop-hook", text, "true"}, testNow)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want the error %q", text, err, want)
		}
	}
}
