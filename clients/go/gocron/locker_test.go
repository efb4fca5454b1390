package gocron

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	tenure "example.com/tenure/clients/go"
)

func TestAnUnknownResultIsNotLoggedAsASkip(t *testing.T) {
	sidecar := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadGateway)
	}))
	defer sidecar.Close()
	t.Setenv("TENURE_URL", sidecar.URL)
	var logged strings.Builder
	log.SetOutput(&logged)
	_, err := Locker{Keep: 1e9}.Lock(context.Background(), "report")
	log.SetOutput(os.Stderr)
	if !errors.Is(err, tenure.ErrUnknown) {
		t.Fatalf("want ErrUnknown, got %v", err)
	}
	if text := logged.String(); !strings.Contains(text, `ERROR tenure: job "report" may not run in any pod: `) {
		t.Errorf("want an error about the job, got:\n%s", text)
	}
}

// gocron cannot fail a Kubernetes Job, so waiting for the result of another process would only delay the scheduler.
func TestARunningJobIsSkippedInThePodOfAJob(t *testing.T) {
	sidecar := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		socket, stream, _ := http.NewResponseController(w).Hijack()
		defer socket.Close()
		fmt.Fprint(socket, "HTTP/1.1 101 Switching Protocols\r\n\r\n")
		_, _ = stream.ReadString('\n')
		fmt.Fprintln(socket, `{"event":"denied","id":1,"reason":"already-ran","isJobPod":true,"outcome":"running"}`)
	}))
	defer sidecar.Close()
	t.Setenv("TENURE_URL", sidecar.URL)

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := (Locker{}).Lock(ctx, "report"); !errors.Is(err, errHeld) {
		t.Fatalf("want a skip, got %v", err)
	}
}
