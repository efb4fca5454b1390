package main

import (
	"context"
	"io"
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
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := io.ReadAll(r.Body)
		if response, isKnown := responses[string(request)]; isKnown && r.URL.Path == "/grpc.health.v1.Health/Check" {
			_, _ = io.WriteString(w, response)
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
			return
		}
		w.Header().Set("Grpc-Status", "5")
		w.Header().Set("Grpc-Message", "unknown%20service")
	}))
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	defer server.Close()
	for service, want := range map[string]string{
		"": "", "up": "", "down": "not SERVING", "new": "not SERVING", "other": "gRPC status 5 unknown service",
	} {
		p := mustParseProbe(t, `{"grpc":{"port":%d,"service":%q},"timeoutSeconds":60}`, portOf(server.Listener), service)
		expectError(t, service, p.check(context.Background(), nil), want)
	}
}
