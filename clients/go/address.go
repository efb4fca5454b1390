package tenure

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"

	"example.com/tenure/clients/go/internal/sidecar"
)

const (
	defaultAddress = "http://127.0.0.1:4040"
	maxNameBytes   = 128
)

// ErrAddress says that no sidecar can ever answer at the address that Run was given.
var ErrAddress = newKind("expected an address such as " + defaultAddress)

func init() { sidecar.ConfiguredAddress = new(Lock).address }

// address is where the sidecar listens. Only host and port count: "127.0.0.1", "localhost:4040" and
// "http://127.0.0.1:4040/" are fine. A URL without a port means 80, as everywhere.
func (l *Lock) address() (string, error) {
	given := strings.TrimSpace(cmp.Or(l.URL, os.Getenv("TENURE_URL"), defaultAddress))
	whole, noPort := given, "80"
	if !strings.Contains(given, ":/") {
		whole, noPort = "http://"+given, "4040"
	}
	parsed, err := url.Parse(whole)
	if err != nil {
		return "", fmt.Errorf("tenure: %q: %v; %w", given, sidecar.RootCause(err), ErrAddress)
	}
	port, err := strconv.Atoi(cmp.Or(parsed.Port(), noPort))
	switch {
	case parsed.Scheme != "http":
		return "", fmt.Errorf("tenure: %q does not use the http scheme; %w", given, ErrAddress)
	case parsed.Hostname() == "":
		return "", fmt.Errorf("tenure: %q has no host; %w", given, ErrAddress)
	case err != nil || port < 1 || port > 65535:
		return "", fmt.Errorf("tenure: %q has no port from 1 to 65535; %w", given, ErrAddress)
	}
	return "http://" + net.JoinHostPort(parsed.Hostname(), strconv.Itoa(port)), nil
}
