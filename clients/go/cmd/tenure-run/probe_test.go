package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
)

func mustParseProbe(t *testing.T, format string, values ...any) *probe {
	t.Helper()
	p, err := parseProbe(fmt.Sprintf(format, values...), nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// expectError treats an empty text as success.
func expectError(t *testing.T, subject string, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
		t.Errorf("%s: got the error %v, want %q", subject, err, text)
	}
}

func portOf(listener net.Listener) int { return listener.Addr().(*net.TCPAddr).Port }

func TestProbeDefaults(t *testing.T) {
	want := &probe{
		TCPSocket: &endpoint{Port: "80"}, PeriodSeconds: 10, TimeoutSeconds: 1, SuccessThreshold: 1, FailureThreshold: 3,
		TerminationGracePeriodSeconds: 30,
	}
	for _, text := range []string{
		`{"tcpSocket":{"port":80}}`,
		`{"tcpSocket":{"port":"80","host":""},"exec":null,"periodSeconds":0,"terminationGracePeriodSeconds":null}`,
		`{"tcpSocket":{"port":"web"}}`,
	} {
		o, err := parseOptions([]string{"--liveness-probe", text, "--named-port", "web=80", "true"}, testNow)
		if err != nil || !reflect.DeepEqual(o.probes[liveness], want) || len(o.warnings(testNow)) > 0 {
			t.Errorf("%s: got %+v and %v", text, o, err)
		}
	}
}

func TestInvalidProbes(t *testing.T) {
	for text, want := range map[string]string{
		``:                           "expected JSON such as",
		`httpGet: {port: 80}`:        "expected JSON such as",
		`{"grpc":{"port":80}} x`:     "expected JSON such as",
		`{}`:                         "exactly one of",
		`{"http":{"port":80}}`:       `the field "http" is unknown`,
		`{"exec":{"command":[]}}`:    "exec.command is empty",
		`{"exec":{"command":"ls"}}`:  "cannot be a JSON string",
		`{"httpGet":{"path":"/"}}`:   "the port is missing",
		`{"httpGet":{"port":70000}}`: "between 1 and 65535",
		`{"httpGet":{"port":"web"}}`: "add --named-port web=NUMBER",

		`{"httpGet":{"port":80,"host":"localhost:80"}}`:   `without a scheme, port or path, not "localhost:80"`,
		`{"tcpSocket":{"port":80,"host":"http://app"}}`:   "without a scheme, port or path",
		`{"httpGet":{"port":80,"host":"app/healthz"}}`:    "without a scheme, port or path",
		`{"httpGet":{"port":80,"host":"[::1]:80"}}`:       "without a scheme, port or path",
		`{"httpGet":{"port":80,"scheme":"ftp"}}`:          "HTTP or HTTPS",
		`{"httpGet":{"port":80},"tcpSocket":{"port":80}}`: "exactly one of",
		`{"httpGet":{"port":80},"periodSeconds":-1}`:      "must not be negative",
		`{"httpGet":{"port":80},"successThreshold":2}`:    "--startup-probe: successThreshold must be 1",

		`{"httpGet":{"port":80,"protocol":"h2c"}}`:                    `HTTP1 or HTTP2, not "h2c"`,
		`{"httpGet":{"port":80,"protocol":2}}`:                        "cannot be a JSON number",
		`{"httpGet":{"port":80,"protocol":"HTTP2","scheme":"HTTPS"}}`: "requires the scheme HTTP",
		`{"grpc":{"port":80,"mode":"tls"}}`:                           `Plaintext or TLS, not "tls"`,
	} {
		_, err := parseOptions([]string{"--startup-probe", text, "true"}, testNow)
		expectError(t, text, err, want)
	}
}

func TestValidProbeHosts(t *testing.T) {
	for host, want := range map[string]string{
		"my_app.local": "my_app.local:80", "127.0.0.1": "127.0.0.1:80", "::1": "[::1]:80", "[::1]": "[::1]:80",
	} {
		if got := mustParseProbe(t, `{"httpGet":{"port":80,"host":%q}}`, host).HTTPGet.address(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestUnknownProbeFieldIsReported(t *testing.T) {
	o, err := parseOptions([]string{`--readiness-probe={"tcpSocket":{"port":80},"period":1}`, "true"}, testNow)
	if got := strings.Join(o.warnings(testNow), ""); err != nil || !strings.Contains(got, `unknown field "period"`) {
		t.Errorf("got %q and %v", got, err)
	}
}

func TestProbeAcceptsStringsQuotedByCEL(t *testing.T) {
	p := mustParseProbe(t, "{\n\t\"exec\":{\"command\":[%s]}}", `"\a\v\n", "\\a\"", "`+"\x1b\n"+`"`)
	if want := []string{"\a\v\n", `\a"`, "\x1b\n"}; !reflect.DeepEqual(p.Exec.Command, want) {
		t.Errorf("got %q, want %q", p.Exec.Command, want)
	}
}

func TestExpand(t *testing.T) {
	t.Setenv("SECRET", `a"$(SECRET)`)
	for text, want := range map[string]string{
		"-p$(SECRET)!":        `-pa"$(SECRET)!`,
		"$$(SECRET)":          "$(SECRET)",
		"$(hostname -i) $$$$": "$(hostname -i) $$",
		"$SECRET ${SECRET} $": "$SECRET ${SECRET} $",
		"$(SECRET $$":         "$(SECRET $",
	} {
		if got := expand(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestHTTPProbe(t *testing.T) {
	t.Setenv("TENURE_POD_IP", "")
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, port, _ := net.SplitHostPort(r.Host)
		targets := map[string]string{
			"/to-ok": "/ok?full=1", "/to-error": "/error", "/loop": "/loop", "/away": "//localhost:" + port + "/error",
		}
		switch path := r.URL.Path; {
		case targets[path] != "":
			http.Redirect(w, r, targets[path], http.StatusFound)
		case path == "/hang":
			<-r.Context().Done()
		case path == "/endless":
			for r.Context().Err() == nil {
				fmt.Fprint(w, strings.Repeat("x", 1024))
			}
		case r.RequestURI != "/ok?full=1":
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	for scheme, start := range map[string]func(http.Handler) *httptest.Server{
		"HTTP": httptest.NewServer, "HTTPS": httptest.NewTLSServer,
	} {
		server := start(handler)
		defer server.Close()
		const format = `{"httpGet":{"scheme":%q,"port":%d,"path":%q},"timeoutSeconds":%d}`
		for path, want := range map[string]string{
			"/ok?full=1": "", "ok?full=1": "", "/to-ok": "", "/away": "", "/endless": "",
			"": "503", "/%zz": "503", "/to-error": "503", "/loop": "10 redirects",
		} {
			p := mustParseProbe(t, format, scheme, portOf(server.Listener), path, 60)
			expectError(t, scheme+" "+path, p.check(context.Background(), nil), want)
		}
		if scheme == "HTTP" {
			p := mustParseProbe(t, format, scheme, portOf(server.Listener), "/hang", 1)
			expectError(t, "/hang", p.check(context.Background(), nil), "timed out after 1s")
		}
	}
}

func TestHTTPProbeHeaders(t *testing.T) {
	t.Setenv("TENURE_POD_IP", "")
	received := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		host, _, _ := strings.Cut(r.Host, ":")
		received <- fmt.Sprint(host, r.Header["Accept"], r.Header["User-Agent"], r.Header["X-Key"])
	}))
	defer server.Close()
	for headers, want := range map[string]string{
		``: "127.0.0.1[*/*] [kube-probe/tenure-run] []",
		`{"name":"host","value":"app"},{"name":"accept","value":"a/b"}`:  "app[a/b] [kube-probe/tenure-run] []",
		`{"name":"Accept","value":""},{"name":"User-Agent","value":""}`:  "127.0.0.1[] [] []",
		`{"name":"X-Key","value":"1"},{"name":"x-key","value":"$(PWD)"}`: "127.0.0.1[*/*] [kube-probe/tenure-run] [1 $(PWD)]",
	} {
		p := mustParseProbe(t, `{"httpGet":{"port":%d,"httpHeaders":[%s]},"timeoutSeconds":60}`,
			portOf(server.Listener), headers)
		if err := p.check(context.Background(), nil); err != nil {
			t.Fatal(err)
		}
		if got := <-received; got != want {
			t.Errorf("%s: got %q, want %q", headers, got, want)
		}
	}
}

func TestProbeAddress(t *testing.T) {
	for _, given := range []string{"fd00::7", "[fd00::7]", " fd00::7\n"} {
		t.Setenv("TENURE_POD_IP", given)
		for e, want := range map[endpoint]string{{"", "80"}: "[fd00::7]:80", {"localhost", "80"}: "localhost:80"} {
			if got := e.address(); got != want {
				t.Errorf("%q: got %q, want %q", given, got, want)
			}
		}
	}
}
