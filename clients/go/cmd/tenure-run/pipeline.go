package main

// This file warns of a job that is part of a shell's pipeline.

import (
	"os"
	"strings"
	"syscall"
)

// pipelineReader returns the name of the command that follows this one in a shell's pipeline, or "". A pipe alone proves
// nothing, because cron daemons and container runtimes collect logs through one. In a pipeline, the reader has the same
// parent and process group. A pipe that also takes the standard error leads to a log.
func pipelineReader() string {
	self := process{pid: os.Getpid()}
	output := self.file("1")
	if !strings.HasPrefix(output, "pipe:") || output == self.file("2") {
		return ""
	}
	for _, each := range processesByParent()[os.Getppid()] {
		if each.pid != self.pid && each.group == syscall.Getpgrp() && each.file("0") == output {
			return each.name
		}
	}
	return ""
}

// warnOfPipeline is for a call that has not run the job, because its empty output can overwrite the real one.
func warnOfPipeline(job string) {
	if reader := pipelineReader(); reader != "" {
		say("warning: this process has not run job %q, so %s receives empty input from it. "+
			"A pipeline runs in every pod; move it into the job's script", job, reader)
	}
}
