package backend

import (
	"errors"
	"time"
)

// Cause classifies the loss of a hold.
type Cause int

const (
	// OtherCause is any loss that is not listed below.
	OtherCause Cause = iota
	// HandedOver is a planned handover, in which the sidecar waits for the work to stop.
	HandedOver
	// NotRenewed means that no renewal has arrived by the stop time.
	NotRenewed
	// SidecarExited ends a supervised hold whose sidecar refuses connections.
	SidecarExited
	// MaxHoldElapsed means that the maximum hold time is over.
	MaxHoldElapsed
)

// Refused is the reason for the loss of a supervised hold whose sidecar has exited.
const Refused = "it refuses connections"

// CauseOfReason classifies the Reason of a Lost event.
func CauseOfReason(reason string) Cause {
	switch reason {
	case "draining", "ineligible", "revoked":
		return HandedOver
	case Refused:
		return SidecarExited
	}
	return OtherCause
}

// CauseOf classifies the error with which a hold's context has ended.
func CauseOf(err error) Cause {
	var loss interface{ LossCause() Cause }
	if errors.As(err, &loss) {
		return loss.LossCause()
	}
	return OtherCause
}

// PostponedLoss is a loss that has followed a wait for a renewal. Since is the start of that wait.
type PostponedLoss struct {
	Loss  error
	Since time.Time
}

func (e PostponedLoss) Error() string { return e.Loss.Error() }
func (e PostponedLoss) Unwrap() error { return e.Loss }

// ShortLeaseError is wrapped by the error for a stop time that does not fit into the lease.
type ShortLeaseError struct{ Lease time.Duration }

func (e ShortLeaseError) Error() string {
	return "the lease is too short: it lasts " + e.Lease.String()
}
