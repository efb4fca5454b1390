package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestGRPCProbe(t *testing.T) {
	t.Setenv("TENURE_POD_IP", "")
	responses := map[string]string{
		"\x00\x00\x00\x00\x02\x0a\x00":     "\x00\x00\x00\x00\x02\x08\x01",
		"\x00\x00\x00\x00\x04\x0a\x02up":   "\x00\x00\x00\x00\x02\x08\x01",
		"\x00\x00\x00\x00\x06\x0a\x04down": "\x00\x00\x00\x00\x02\x08\x02",
		"\x00\x00\x00\x00\x05\x0a\x03new":  "\x00\x00\x00\x00\x00",
	}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := io.ReadAll(r.Body)
		if response, isKnown := responses[string(request)]; isKnown && r.URL.Path == "/grpc.health.v1.Health/Check" {
			_, _ = io.WriteString(w, response)
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
			return
		}
		w.Header().Set("Grpc-Status", "5")
		w.Header().Set("Grpc-Message", "unknown%20service")
	})
	plain, secure := startCleartextHTTP2(t, handler), httptest.NewUnstartedServer(handler)
	secure.EnableHTTP2, secure.Config.ErrorLog = true, log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	check := func(server *httptest.Server, mode, service string) error {
		const format = `{"grpc":{"port":%d,"mode":%s,"service":%q},"timeoutSeconds":60}`
		p := mustParseProbe(t, format, portOf(server.Listener), mode, service)
		if p.unknownField != "" {
			t.Errorf("the field %s is unknown", p.unknownField)
		}
		return p.check(context.Background(), nil)
	}

	for mode, server := range map[string]*httptest.Server{`null`: plain, `"Plaintext"`: plain, `"TLS"`: secure} {
		for service, want := range map[string]string{
			"": "", "up": "", "down": "not SERVING", "new": "not SERVING", "other": "gRPC status 5 unknown service",
		} {
			expectError(t, mode+" "+service, check(server, mode, service), want)
		}
	}
	for mode, server := range map[string]*httptest.Server{`"Plaintext"`: secure, `"TLS"`: plain} {
		if check(server, mode, "up") == nil {
			t.Errorf("the mode %s has passed against a server with the other mode", mode)
		}
	}
}

// startCleartextHTTP2 starts a server that does not speak HTTP/1.
func startCleartextHTTP2(t *testing.T, handler http.Handler) *httptest.Server {
	server := httptest.NewUnstartedServer(handler)
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	return server
}

func TestHTTPProbeUsesOnlyItsProtocol(t *testing.T) {
	t.Setenv("TENURE_POD_IP", "")
	mux := http.NewServeMux()
	mux.HandleFunc("/ok", func(http.ResponseWriter, *http.Request) {})
	mux.Handle("/moved", http.RedirectHandler("/ok", http.StatusFound))
	http1, http2 := httptest.NewServer(mux), startCleartextHTTP2(t, mux)
	defer http1.Close()
	check := func(server *httptest.Server, protocol, path string) error {
		const format = `{"httpGet":{"port":%d,"protocol":%s,"path":%q},"timeoutSeconds":60}`
		return mustParseProbe(t, format, portOf(server.Listener), protocol, path).check(context.Background(), nil)
	}

	for protocol, server := range map[string]*httptest.Server{`null`: http1, `"HTTP1"`: http1, `"HTTP2"`: http2} {
		for path, want := range map[string]string{"/ok": "", "/moved": "", "/missing": "404"} {
			expectError(t, protocol+" "+path, check(server, protocol, path), want)
		}
	}
	for protocol, server := range map[string]*httptest.Server{`"HTTP1"`: http2, `"HTTP2"`: http1} {
		if check(server, protocol, "/ok") == nil {
			t.Errorf("the protocol %s has passed against a server with the other protocol", protocol)
		}
	}

	h, err := parseHook(fmt.Sprintf(`{"httpGet":{"port":%d,"protocol":"HTTP2","path":"/ok"}}`, portOf(http1.Listener)), nil)
	if err != nil {
		t.Fatal(err)
	}
	expectError(t, "a hook, which ignores the protocol", h.HTTPGet.check(context.Background()), "")
}
