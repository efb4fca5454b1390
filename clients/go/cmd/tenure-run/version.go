package main

import "errors"

// version is maintained by `npm run set-version`, so that every way of building the program reports it.
const version = "0.21.0"

// errVersion ends the parsing of a command line that requests the version.
var errVersion = errors.New("the version was requested")
