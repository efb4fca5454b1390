package main

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// binaryWithLoader returns the headers of a dynamically linked program.
func binaryWithLoader(loader string) string {
	const headerSize, segmentSize = 64, 56
	header := elf.Header64{Version: 1, Phoff: headerSize, Phentsize: segmentSize, Phnum: 1}
	copy(header.Ident[:], elf.ELFMAG+"\x02\x01\x01")
	segment := elf.Prog64{Type: uint32(elf.PT_INTERP), Off: headerSize + segmentSize, Filesz: uint64(len(loader) + 1)}
	var file bytes.Buffer
	_ = binary.Write(&file, binary.LittleEndian, header)
	_ = binary.Write(&file, binary.LittleEndian, segment)
	return file.String() + loader + "\x00"
}

func TestCheckInterpreter(t *testing.T) {
	path := filepath.Join(t.TempDir(), "job")
	for content, want := range map[string]string{
		"#!/bin/sh\n":                        "",
		"#! /bin/sh -e\n":                    "",
		"#!/usr/bin/env sh\n":                "",
		"#!/usr/bin/env -S sh -e\n":          "",
		"#!" + path + "\n":                   "",
		"#!/bin/bash5\n":                     `"/bin/bash5"`,
		"#!/usr/bin/env bash5\n":             `"bash5"`,
		"#!/bin/sh\r\n":                      `"/bin/sh\r"`,
		"echo report\n":                      "#! line",
		binaryWithLoader("/lib/ld-other.so"): `"/lib/ld-other.so"`,
	} {
		if err := os.WriteFile(path, []byte(content), 0o755); err != nil {
			t.Fatal(err)
		}
		err := checkInterpreter(path)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", content, err, want)
		}
	}
}
