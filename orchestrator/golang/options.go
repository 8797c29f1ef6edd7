// The options of a call.

package enfilade

// #include <enfilade.h>
import "C"

import (
	"math"
	"strings"
	"syscall"
	"time"
)

// An Option changes one call. If the library refuses it, the call fails with the library's message.
type Option func(*request) error

// Forever is an unlimited duration.
const Forever = time.Duration(math.MaxInt64)

// Need adds a requirement for the chain to those of the policy: Need("avoid_regions", "eu-west", "us-east"), Need("min_vendors", "2").
func Need(key string, values ...string) Option {
	return func(r *request) error {
		C.enf_set_need(r.pointer, r.strings.of(key), r.strings.of(strings.Join(values, ",")))
		return nil
	}
}

// Version uses this version of one secret or key in place of the current one.
func Version(version uint64) Option {
	return func(r *request) error {
		C.enf_set_version(r.pointer, C.uint64_t(version))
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

// Wait retries temporary failures for this long, or until the context ends. Each attempt is limited by deadline_s in client.yaml.
func Wait(span time.Duration) Option {
	return func(r *request) error {
		r.waits = true
		C.enf_set_wait(r.pointer, milliseconds(span))
		return nil
	}
}

// Reason sets the text that approvers see.
func Reason(text string) Option {
	return func(r *request) error {
		C.enf_set_reason(r.pointer, r.strings.of(text))
		return nil
	}
}

// ApprovalWait sets how long each stage waits for approvers. With 0 none is asked, and Forever waits as long as the policy allows.
func ApprovalWait(span time.Duration) Option {
	return func(r *request) error {
		C.enf_set_approval_wait(r.pointer, milliseconds(span))
		return nil
	}
}

// Warm makes Watch keep connections open for the next walk.
func Warm() Option {
	return func(r *request) error {
		C.enf_set_warm(r.pointer)
		return nil
	}
}

// OnVisit calls f for each visit, on the goroutine that made the call.
func OnVisit(f func(Visit)) Option {
	return func(r *request) error {
		r.onVisit = f
		return nil
	}
}

// OnNotice calls f for each notice, on the goroutine that made the call.
func OnNotice(f func(Notice)) Option {
	return func(r *request) error {
		r.onNotice = f
		return nil
	}
}

func allNeeded(r *request) error {
	C.enf_set_all_needed(r.pointer)
	return nil
}

// withOutput avoids File.Fd, which would put the file into blocking mode.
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
