package main

import (
	"os"
	"testing"

	"example.com/tenure/clients/go/tenuretest"
)

// endlessTest is a test that lasts as long as the process.
type endlessTest struct{ testing.TB }

func (endlessTest) Helper()                  {}
func (endlessTest) Cleanup(func())           {}
func (endlessTest) Setenv(key, value string) { _ = os.Setenv(key, value) }

// installFake returns nil unless the scenario runs against the library's fake.
func installFake() *tenuretest.Sidecar {
	if os.Getenv("DRIVER_FAKE") != "1" {
		return nil
	}
	return tenuretest.New(endlessTest{})
}
