// This file defines the relay's options and validates them.

package relay

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Usage describes the options for tenure-run's help.
const Usage = `  --relay [FROM:]PORT
                    accept TCP connections on FROM in every pod, and forward them to PORT of the running program.
                    Without FROM, standby pods listen on PORT itself. May be repeated
  --relay-wait 30s  how long the relay holds a connection while no program is ready (default: the pod's grace period
                    plus the time that the probes allow for the program's start, and at least 30s)
  --relay-max-held 1024
                    how many connections the relay holds in each pod. Further connections are reset at once
  --relay-isolate   forward no connection to a pod with another TENURE_WORKLOAD
  --relay-peer-port 7401
                    the port on which the relays of a group connect to each other. It must be the same in all pods
`

const (
	// minDefaultWait covers the startup of most programs. Few clients wait longer.
	minDefaultWait = 30 * time.Second
	// defaultGracePeriod is that of Kubernetes.
	defaultGracePeriod = 30 * time.Second
	// defaultMaxHeld keeps the held connections within a few megabytes.
	defaultMaxHeld  = 1024
	defaultPeerPort = 7401
)

var errPort = errors.New("expected a port number from 1 to 65535")

// Route forwards the connections that arrive on port From of any pod to port To of the program.
type Route struct{ From, To uint16 }

// isShared reports whether the relay and the program take turns to listen on one port.
func (r Route) isShared() bool { return r.From == r.To }

// Config configures a relay. A zero limit or port selects the default.
type Config struct {
	Routes   []Route
	PeerPort uint16
	Wait     time.Duration
	MaxHeld  int
	// GracePeriod is the pod's termination grace period, and StartTime the time that the probes allow for a start.
	GracePeriod, StartTime time.Duration
	// Workload identifies the program. A pod without one exchanges connections with every pod.
	Workload string
	// IsIsolated keeps connections within the workload. It is optional because a blue-green deployment has two.
	IsIsolated bool
	// PodIP is the only address at which the relay connects to the program.
	PodIP string
	// SidecarURL has the form http://HOST:PORT.
	SidecarURL string
	Logf       func(format string, values ...any)

	// isWaitDerived means that Wait was not given.
	isWaitDerived bool
}

// RegisterFlags defines the options that Usage describes.
func (c *Config) RegisterFlags(flags *flag.FlagSet, parseDuration func(string) (time.Duration, error)) {
	flags.Func("relay", "", func(text string) error {
		route, err := parseRoute(text)
		if err == nil && !slices.Contains(c.Routes, route) {
			c.Routes = append(c.Routes, route)
		}
		return err
	})
	flags.Func("relay-peer-port", "", func(text string) (err error) {
		c.PeerPort, err = parsePort(text)
		return err
	})
	flags.Func("relay-wait", "", func(text string) (err error) {
		if c.Wait, err = parseDuration(text); err == nil && c.Wait <= 0 {
			return errors.New("expected a positive duration")
		}
		return err
	})
	flags.BoolVar(&c.IsIsolated, "relay-isolate", false, "")
	flags.Func("relay-max-held", "", func(text string) (err error) {
		if c.MaxHeld, err = strconv.Atoi(strings.TrimSpace(text)); err != nil || c.MaxHeld <= 0 {
			return errors.New("expected a positive number of connections")
		}
		return nil
	})
}

// IsEnabled reports whether any port is relayed.
func (c *Config) IsEnabled() bool { return len(c.Routes) > 0 }

// Warnings describes the options that have no effect.
func (c *Config) Warnings() []string {
	if c.IsIsolated && (!c.IsEnabled() || c.Workload == "") {
		return []string{"--relay-isolate has no effect without --relay and TENURE_WORKLOAD"}
	}
	if c.IsEnabled() || c.PeerPort == 0 && c.Wait == 0 && c.MaxHeld == 0 {
		return nil
	}
	return []string{"--relay-wait, --relay-max-held and --relay-peer-port have no effect without --relay"}
}

func parseRoute(text string) (Route, error) {
	fromText, toText, hasBoth := strings.Cut(strings.TrimSuffix(strings.ToLower(text), "/tcp"), ":")
	if !hasBoth {
		toText = fromText
	}
	from, fromErr := parsePort(fromText)
	to, toErr := parsePort(toText)
	if fromErr != nil || toErr != nil {
		return Route{}, errors.New("expected one TCP port number, or two as in 17400:8080. Repeat --relay for more ports")
	}
	return Route{From: from, To: to}, nil
}

func parsePort(text string) (uint16, error) {
	port, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16)
	if err != nil || port == 0 {
		return 0, errPort
	}
	return uint16(port), nil
}

func (c Config) withDefaults() Config {
	c.PeerPort = cmp.Or(c.PeerPort, defaultPeerPort)
	c.GracePeriod = cmp.Or(c.GracePeriod, defaultGracePeriod)
	if c.isWaitDerived = c.Wait == 0; c.isWaitDerived {
		c.Wait = max(minDefaultWait, c.GracePeriod+c.StartTime)
	}
	if len(c.Workload) > maxWorkloadLength {
		digest := fmt.Sprintf("-%x", sha256.Sum256([]byte(c.Workload)))
		c.Workload = c.Workload[:maxWorkloadLength-len(digest)] + digest
	}
	c.MaxHeld = cmp.Or(c.MaxHeld, defaultMaxHeld)
	return c
}

// validateRoutes rejects every configuration in which the relay could deliver a connection to one of its own listeners.
func (c Config) validateRoutes() error {
	for i, route := range c.Routes {
		if route.From == c.PeerPort || route.To == c.PeerPort {
			return fmt.Errorf("--relay uses port %d, which is the relay's peer port. Change --relay-peer-port", c.PeerPort)
		}
		for j, other := range c.Routes {
			if i != j && route.From == other.From {
				return fmt.Errorf("--relay forwards port %d to both %d and %d", route.From, route.To, other.To)
			}
			if !route.isShared() && route.From == other.To {
				return fmt.Errorf("--relay listens on port %d, which is also a port of the program", route.From)
			}
		}
	}
	return nil
}

// podAddress rejects the unspecified address, because the kernel would connect to loopback instead.
func (c Config) podAddress() (netip.Addr, error) {
	address, err := netip.ParseAddr(c.PodIP)
	if address = address.Unmap(); err != nil || address.IsUnspecified() || address.IsMulticast() {
		return address, fmt.Errorf("--relay requires the pod's IP address in TENURE_POD_IP, but its value is %q. "+
			"In Kubernetes, set it from the field status.podIP", c.PodIP)
	}
	return address, nil
}
