// The library's errors, for errors.Is and errors.As.

package enfilade

// #include <enfilade.h>
import "C"

import (
	"errors"
	"runtime"
	"time"
)

// The kinds of Error, for errors.Is: one for each exit code of the programs. ErrCancelled is also ErrUnavailable, and ErrNotFound is
// also ErrUsage.
var (
	ErrInternal    = errors.New("something failed on this host")
	ErrUsage       = errors.New("a call or the configuration is wrong")
	ErrDenied      = errors.New("the policy or a node refused the request")
	ErrUnavailable = errors.New("a node, server or attester did not answer")
	ErrIntegrity   = errors.New("something was altered")
	ErrCancelled   = errors.New("the context has ended, or the client was closed")
	ErrNotFound    = errors.New("a secret does not exist, or was removed")
)

var byExitCode = map[int]error{1: ErrInternal, 2: ErrUsage, 3: ErrDenied, 4: ErrUnavailable, 5: ErrIntegrity}

// An Error says why a call failed. If the call's context had ended, it wraps the context's error.
type Error struct {
	Name        string // as in the manual's page "errors": "quota", "deadline"
	Text        string
	ExitCode    int
	Retry       bool          // the same call may succeed later
	RetryAfter  time.Duration // if so, wait this long first
	Secret      string        // the name of the secret that could not be opened
	Stage, Node string        // the member that refused or failed; "" if no node did
	DenialID    string        // for `enfilade audit explain`

	code    C.int
	missing *[]string // a pointer, so that errors stay comparable
	cause   error
}

func (e *Error) Error() string { return "enfilade: " + e.Name + ": " + e.Text }

func (e *Error) Unwrap() error { return e.cause }

// Is reports whether e is of this kind.
func (e *Error) Is(kind error) bool {
	switch kind {
	case ErrCancelled:
		return e.code == C.ENF_ERR_CANCELLED
	case ErrNotFound:
		return e.missing != nil
	}
	return kind == byExitCode[e.ExitCode]
}

// Missing returns the names of all secrets that were not found, if e is ErrNotFound.
func (e *Error) Missing() []string {
	if e.missing == nil {
		return nil
	}
	return append([]string(nil), *e.missing...)
}

func newError(code C.int, text string) *Error {
	return &Error{Name: C.GoString(C.enf_error_name(code)), Text: text, ExitCode: int(C.enf_exit_code(code)), code: code}
}

func because(e *Error, cause error) error {
	e.cause = cause
	return e
}

func errorFrom(r *C.struct_enf_result) *Error {
	e := newError(r.code, C.GoString(r.text))
	e.Retry, e.RetryAfter = r.retry != 0, time.Duration(r.retry_after_ms)*time.Millisecond
	e.Secret = C.GoString(r.name)
	e.Stage, e.Node, e.DenialID = C.GoString(r.stage), C.GoString(r.node), C.GoString(r.denial_id)
	return e
}

// onOneThread calls a function that stores its error message in the calling thread. A goroutine could otherwise change threads
// before the message is read.
func onOneThread(call func() C.int) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if code := call(); code != 0 {
		return newError(code, C.GoString(C.enf_error(nil)))
	}
	return nil
}
