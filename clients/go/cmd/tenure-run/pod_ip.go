package main

import (
	"net"
	"os"
	"strings"
)

// givenPodIP returns TENURE_POD_IP without the brackets of an IPv6 address.
func givenPodIP() string { return strings.Trim(strings.TrimSpace(os.Getenv("TENURE_POD_IP")), "[]") }

// podIP returns TENURE_POD_IP, or else the only address that the pod can have. It returns "" if there is a choice.
func podIP() string {
	if given := givenPodIP(); given != "" {
		return given
	}
	addresses, _ := net.InterfaceAddrs()
	return soleAddress(addresses)
}

// soleAddress ignores loopback and link-local addresses.
func soleAddress(addresses []net.Addr) string {
	var candidates []string
	for _, address := range addresses {
		if network, isIP := address.(*net.IPNet); isIP && network.IP.IsGlobalUnicast() {
			candidates = append(candidates, network.IP.String())
		}
	}
	if len(candidates) != 1 {
		return ""
	}
	return candidates[0]
}
