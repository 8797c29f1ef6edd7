// What a call may be told beyond the secret's name.

package enfilade

// #include <enfilade.h>
import "C"

import (
	"math"
	"strings"
	"syscall"
	"time"
)

// An Option changes one call. One that the library refuses makes the call fail with its words.
type Option func(*request) error

// Forever is a time that does not end.
const Forever = time.Duration(math.MaxInt64)

// Need says what the chain must be like, beyond the policy: Need("avoid_regions", "eu-west", "us-east"), Need("min_vendors", "2").
func Need(key string, values ...string) Option {
	return func(r *request) error {
		C.enf_set_need(r.pointer, r.strings.of(key), r.strings.of(strings.Join(values, ",")))
		return nil
	}
}

// Chain names a file with the chain to walk.
func Chain(path string) Option {
	return func(r *request) error {
		C.enf_set_chain(r.pointer, r.strings.of(path))
		return nil
	}
}

// Wait tries again after failures that may pass, for so long or until the context ends. Each try has client.yaml's deadline_s.
func Wait(span time.Duration) Option {
	return func(r *request) error {
		r.waits = true
		C.enf_set_wait(r.pointer, milliseconds(span))
		return nil
	}
}

// Reason is what people read whom the policy asks to approve.
func Reason(text string) Option {
	return func(r *request) error {
		C.enf_set_reason(r.pointer, r.strings.of(text))
		return nil
	}
}

// ApprovalWait is how long each stage waits for its approvers: 0 asks nobody, Forever is as long as the policy allows.
func ApprovalWait(span time.Duration) Option {
	return func(r *request) error {
		C.enf_set_approval_wait(r.pointer, milliseconds(span))
		return nil
	}
}

// Warm has a Watch keep the connections of the next walk open.
func Warm() Option {
	return func(r *request) error {
		C.enf_set_warm(r.pointer)
		return nil
	}
}

// OnVisit has each visit told to f, on the goroutine that made the call.
func OnVisit(f func(Visit)) Option {
	return func(r *request) error {
		r.onVisit = f
		return nil
	}
}

// OnNotice has each notice told to f, on the goroutine that made the call.
func OnNotice(f func(Notice)) Option {
	return func(r *request) error {
		r.onNotice = f
		return nil
	}
}

// Not by File.Fd, which would make the file a blocking one.
func withOutput(output syscall.Conn) Option {
	return func(r *request) error {
		raw, err := output.SyscallConn()
		if err == nil {
			err = raw.Control(func(fd uintptr) { C.enf_set_output(r.pointer, C.int(fd)) })
		}
		if err != nil {
			return because(newError(C.ENF_ERR_USAGE, "the output: "+err.Error()), err)
		}
		return nil
	}
}

func milliseconds(span time.Duration) C.uint64_t {
	switch {
	case span == Forever:
		return C.ENF_FOREVER
	case span < 0:
		return 0
	}
	return C.uint64_t(span.Milliseconds())
}
