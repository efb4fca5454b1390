package tenure

import (
	"errors"
	"fmt"

	"example.com/tenure/clients/go/internal/backend"
)

// ErrLost matches the cause of a hold's cancelled context, the error of a step that did not start, and the error of a
// [Hold.Release] after the deadline.
const ErrLost = lossError("this process has lost the lock")

var (
	// ErrTimeout means that the lock was not acquired in time. The error names the holder or the reason. It also
	// matches [context.DeadlineExceeded] if the context expired.
	ErrTimeout = errors.New("tenure: timed out waiting for the lock")
	// ErrUnknown means that the lock's state could not be determined, or that the sidecar rejected the request, for
	// example because it has reached a limit.
	ErrUnknown = errors.New("tenure: the state of the lock is unknown")
	// ErrInvalid means that a lock name or an option is invalid.
	ErrInvalid = errors.New("tenure: invalid lock name or option")
	// ErrRunning means that Run is already active for this lock in this process.
	ErrRunning = errors.New("tenure: Run is already active for this lock")
)

// lossError describes why a hold ended. Every lossError matches ErrLost.
type lossError string

func (e lossError) Error() string        { return string(e) }
func (e lossError) Is(target error) bool { return target == ErrLost }

// detailedError matches its kinds without repeating their text.
type detailedError struct {
	message string
	kinds   []error
}

func (e *detailedError) Error() string   { return e.message }
func (e *detailedError) Unwrap() []error { return e.kinds }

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
