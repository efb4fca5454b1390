package gocron

import (
	"context"
	"errors"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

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
