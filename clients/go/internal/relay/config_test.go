package relay

import (
	"flag"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"
)

func parse(args string) (Config, error) {
	var config Config
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	config.RegisterFlags(flags, time.ParseDuration)
	err := flags.Parse(strings.Fields(args))
	return config, err
}

func TestParsesOptions(t *testing.T) {
	config, err := parse("--relay 80 --relay 81:82/TCP --relay 80 --relay-wait 1m --relay-max-held 5 --relay-peer-port 9")
	expected := Config{Routes: []Route{{80, 80}, {81, 82}}, Wait: time.Minute, MaxHeld: 5, PeerPort: 9}
	if err != nil || !reflect.DeepEqual(config, expected) || config.Warnings() != nil {
		t.Errorf("got %+v and the error %v", config, err)
	}
	if config, _ = parse("--relay-wait 1s"); len(config.Warnings()) != 1 {
		t.Error("--relay-wait is silently ignored without --relay")
	}
}

func TestRejectsInvalidOptions(t *testing.T) {
	for args, expected := range map[string]string{
		"--relay http":                "TCP port number",
		"--relay 0":                   "TCP port number",
		"--relay 80:65536":            "TCP port number",
		"--relay 53/udp":              "TCP port number",
		"--relay 80,443":              "Repeat --relay",
		"--relay-wait 0s":             "positive duration",
		"--relay-max-held -1":         "positive number",
		"--relay-peer-port 0":         "port number from 1",
		"--relay 7401:80":             "peer port",
		"--relay 80:7401":             "peer port",
		"--relay 80:81 --relay 80:82": "to both 81 and 82",
		"--relay 80:81 --relay 81:80": "also a port of the program",
	} {
		config, err := parse(args)
		if err == nil {
			config.PodIP = newAddress().String()
			_, err = Start(config)
		}
		if err == nil || !strings.Contains(err.Error(), expected) {
			t.Errorf("%s: got the error %v, but expected %q", args, err, expected)
		}
	}
}

func TestRequiresThePodsAddress(t *testing.T) {
	for _, value := range []string{"", "0.0.0.0", "::", "::ffff:0.0.0.0", "localhost", "$(POD_IP)"} {
		if _, err := (Config{PodIP: value}).podAddress(); err == nil || !strings.Contains(err.Error(), "status.podIP") {
			t.Errorf("%q: got the error %v", value, err)
		}
	}
}

func TestReportsAPortInUse(t *testing.T) {
	address := newAddress()
	startServer(t, at(address, frontPort), echo)
	_, err := Start(Config{Routes: []Route{{frontPort, programPort}}, PeerPort: peerPort, PodIP: address.String()})
	if err == nil || !strings.Contains(err.Error(), at(address, frontPort)) {
		t.Errorf("got the error %v", err)
	}
}
