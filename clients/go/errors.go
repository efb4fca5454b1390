package tenure

import (
	"fmt"

	"example.com/tenure/clients/go/internal/backend"
)

// Error is implemented by every error that originates in this package. Use [errors.As] to tell these errors from those
// of a context or of the work, which are returned unchanged, and [errors.Is] to find the kind.
type Error interface {
	error
	isTenureError()
}

// ErrLost matches the result of [Hold.Err], the cause of a hold's cancelled context, the error of a step that did not
// start, and the error of a [Hold.Release] after the deadline or after a check has reported the loss.
const ErrLost = lossError("this process has lost the lock")

// ErrSuperseded means that [Fence.Transaction] did not call its function, because the hold has ended or a later holder
// has used the resource. It also matches [ErrLost].
const ErrSuperseded = lossError("tenure: the hold has been superseded")

var (
	// ErrTimeout means that the lock was not acquired in time. The error names the holder or the reason. It also
	// matches [context.DeadlineExceeded] if the context expired.
	ErrTimeout = newKind("tenure: timed out waiting for the lock")
	// ErrUnknown means that the lock's state could not be determined, or that the sidecar rejected the request, for
	// example because it has reached a limit.
	ErrUnknown = newKind("tenure: the state of the lock is unknown")
	// ErrInvalid means that a lock name or an option is invalid.
	ErrInvalid = newKind("tenure: invalid lock name or option")
	// ErrRunning means that Run is already active for this lock in this process.
	ErrRunning = newKind("tenure: Run is already active for this lock")
	// ErrFence means that a [Fence] is set up or used incorrectly, for example without its table. The error says what to
	// do. It is not a loss of the lock.
	ErrFence = newKind("tenure: the transaction cannot be fenced")
)

func newKind(message string) error { return &detailedError{message: message} }

// lossError describes why a hold ended. Every lossError matches ErrLost.
type lossError string

func (e lossError) Error() string        { return string(e) }
func (e lossError) Is(target error) bool { return target == ErrLost }
func (e lossError) isTenureError()       {}

// classifiedLoss is a lossError whose cause backend.CauseOf can read.
type classifiedLoss struct {
	lossError
	cause backend.Cause
}

func (e classifiedLoss) LossCause() backend.Cause { return e.cause }

// detailedError matches its kinds without repeating their text.
type detailedError struct {
	message string
	kinds   []error
}

func (e *detailedError) Error() string   { return e.message }
func (e *detailedError) Unwrap() []error { return e.kinds }
func (e *detailedError) isTenureError()  {}

func errorOf(kind error, format string, values ...any) *detailedError {
	return &detailedError{"tenure: " + fmt.Sprintf(format, values...), []error{kind}}
}

// requestError converts the error with which a backend ended a request.
func requestError(name string, cause error) error {
	kind := ErrUnknown
	if backend.CodeOf(cause) == "lock_invalid" {
		kind = ErrInvalid
	}
	return errorOf(kind, "cannot acquire %s: %v", describeLock(name), cause)
}

func describeLock(name string) string {
	if name == "" {
		return "the default lock"
	}
	return `the lock "` + name + `"`
}
