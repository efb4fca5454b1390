//go:build !go1.24

package main

import (
	"errors"
	"net/http"
)

func cleartextHTTP2() (*http.Transport, error) {
	return nil, errors.New("a gRPC probe requires the tenure-run of the sidecar image, or a build with Go 1.24 or later")
}
