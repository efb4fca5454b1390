package relay

// This file decides whether two pods run the same program.

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// describeWorkload returns the workload's name and a digest of its command, or "" if the name is unknown. The digest has
// only two bytes, because a command may contain a password.
func describeWorkload(name string, command []string) string {
	if name == "" {
		return ""
	}
	suffix := fmt.Sprintf("#%.2x", sha256.Sum256([]byte(strings.Join(command, "\x00"))))
	if len(name)+len(suffix) > maxWorkloadLength {
		name = fmt.Sprintf("%s-%x", name[:40], sha256.Sum256([]byte(name)))
	}
	return name + suffix
}

// splitWorkload takes a result of describeWorkload apart.
func splitWorkload(workload string) (name, digest string) {
	at := max(0, strings.LastIndex(workload, "#"))
	return workload[:at], workload[at:]
}

// compareWorkloads accepts a rollout, which may change the command, and a blue-green deployment, which has two names.
func compareWorkloads(own, other string) error {
	ownName, ownDigest := splitWorkload(own)
	name, digest := splitWorkload(other)
	if own == "" || other == "" || name == ownName || digest == ownDigest {
		return nil
	}
	return fmt.Errorf("%w: %q instead of %q", errOtherWorkload, name, ownName)
}
