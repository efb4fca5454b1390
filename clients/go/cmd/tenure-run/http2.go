//go:build go1.24

package main

import "net/http"

func cleartextHTTP2() (*http.Transport, error) {
	transport := &http.Transport{DisableKeepAlives: true, DisableCompression: true, Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	return transport, nil
}
