package main

import (
	"net"
	"strings"
	"testing"
)

func TestSoleAddress(t *testing.T) {
	for list, want := range map[string]string{
		"127.0.0.1 ::1 10.0.0.7 fe80::1": "10.0.0.7",
		"127.0.0.1 fd00::7 169.254.0.1":  "fd00::7",
		"127.0.0.1 ::1":                  "",
		"10.0.0.7 fd00::7":               "",
		"10.0.0.7 172.17.0.1":            "",
	} {
		var addresses []net.Addr
		for _, text := range strings.Fields(list) {
			addresses = append(addresses, &net.IPNet{IP: net.ParseIP(text)})
		}
		if got := soleAddress(addresses); got != want {
			t.Errorf("%s: got %q, want %q", list, got, want)
		}
	}
}
