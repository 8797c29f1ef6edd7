// Runs one request. Go's poller waits on its descriptor and we fetch its events, so no thread blocks and C never calls Go code.
// A panic in a callback therefore propagates like any other.

package enfilade

/*
#include <enfilade.h>
#include <fcntl.h>
#include <stdlib.h>

static int duplicate(int fd) { return fcntl(fd, F_DUPFD_CLOEXEC, 3); }
*/
import "C"

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"
	"unsafe"
)

// How long after its deadline the library may take to say who did not answer.
const grace = 500 * time.Millisecond

// cStrings are strings in C's memory; err is set if one contains a NUL, where C would silently truncate it.
type cStrings struct {
	made []*C.char
	err  error
}

func (s *cStrings) of(value string) *C.char {
	if strings.IndexByte(value, 0) >= 0 {
		s.err = newError(C.ENF_ERR_USAGE, fmt.Sprintf("%q has a NUL in it", value))
	}
	s.made = append(s.made, C.CString(value))
	return s.made[len(s.made)-1]
}

// checkList returns an error unless the strings can be passed as a list of names.
func (s *cStrings) checkList() error {
	if len(s.made) == 0 {
		return newError(C.ENF_ERR_USAGE, "give at least one name")
	}
	return s.err
}

func (s *cStrings) free() {
	for _, made := range s.made {
		C.free(unsafe.Pointer(made))
	}
}

type request struct {
	pointer         *C.struct_enf_request
	strings         cStrings
	waits           bool // it retries, so the library's deadline covers only one attempt
	hasDeadline     bool // the library has the context's deadline
	onVisit         func(Visit)
	onNotice        func(Notice)
	visits, notices C.size_t // delivered so far
}

type maker func(handle *C.struct_enf, name *C.char, made **C.struct_enf_request) C.int

// perform calls take when the request has succeeded, before it is freed.
func (c *Client) perform(ctx context.Context, name string, options []Option, create maker, take func(*request) error) error {
	if err := ctx.Err(); err != nil {
		return because(newError(C.ENF_ERR_CANCELLED, err.Error()), err)
	}
	defer runtime.KeepAlive(c) // its finalizer would cancel the request
	r := &request{}
	defer r.free()
	if err := c.start(ctx, r, name, options, create); err != nil {
		return err
	}
	defer r.cancelWith(ctx)()
	if err := r.finish(); err != nil {
		return err
	}
	if C.enf_result_of(r.pointer).code != 0 {
		return r.failure(ctx)
	}
	return take(r)
}

func (r *request) failure(ctx context.Context) error {
	result := C.enf_result_of(r.pointer)
	e := errorFrom(result)
	if result.is_missing != 0 {
		missing := r.missing()
		e.missing = &missing
	}

	// The library has its own timer for the context's deadline. It may fire first, or give up when too little time is left.
	cause := endOf(ctx)
	if cause == nil && r.hasDeadline && result.code == C.ENF_ERR_DEADLINE {
		cause = context.DeadlineExceeded
	}
	return because(e, cause)
}

func (r *request) missing() []string {
	if C.enf_result_at(r.pointer, 0) == nil {
		return []string{C.GoString(C.enf_result_of(r.pointer).name)}
	}

	var names []string
	for i := C.size_t(0); C.enf_result_at(r.pointer, i) != nil; i++ {
		if part := C.enf_result_at(r.pointer, i); part.is_missing != 0 {
			names = append(names, C.GoString(part.name))
		}
	}
	return names
}

func (c *Client) start(ctx context.Context, r *request, name string, options []Option, create maker) error {
	c.mutex.RLock()
	defer c.mutex.RUnlock()
	if c.handle == nil {
		return newError(C.ENF_ERR_USAGE, "this client is closed")
	}
	var made *C.struct_enf_request
	if err := onOneThread(func() C.int { return create(c.handle, r.strings.of(name), &made) }); err != nil {
		return err
	}
	r.pointer = made
	for _, option := range options {
		if err := option(r); err != nil {
			return err
		}
	}
	if r.strings.err != nil {
		return r.strings.err
	}
	if deadline, ok := ctx.Deadline(); ok && !r.waits {
		r.hasDeadline = true
		C.enf_set_deadline(r.pointer, milliseconds(time.Until(deadline))+1)
	}
	C.enf_start(r.pointer)
	return nil
}

// endOf is like ctx.Err(), but also reports a deadline that has passed before the context's timer has fired.
func endOf(ctx context.Context) error {
	if deadline, ok := ctx.Deadline(); ok && ctx.Err() == nil && time.Until(deadline) <= 0 {
		return context.DeadlineExceeded
	}
	return ctx.Err()
}

// cancelWith cancels the request when ctx ends, until stop has returned.
func (r *request) cancelWith(ctx context.Context) (stop func()) {
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		select {
		case <-ctx.Done():
		case <-stopping:
			return
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) && !r.waits {
			select {
			case <-time.After(grace):
			case <-stopping:
			}
		}
		C.enf_cancel(r.pointer)
	}()
	return func() {
		close(stopping)
		<-stopped
	}
}

func (r *request) finish() error {
	fd, err := C.duplicate(C.enf_fd(r.pointer)) // a File closes its descriptor
	if fd < 0 {
		return because(newError(C.ENF_ERR_IO, "no descriptor to wait on: "+err.Error()), err)
	}
	file := os.NewFile(uintptr(fd), "enfilade request")
	defer file.Close()
	raw, err := file.SyscallConn()
	if err == nil {
		err = raw.Read(func(uintptr) bool { return r.step() })
	}
	if err != nil {
		return because(newError(C.ENF_ERR_IO, "waiting for the request: "+err.Error()), err)
	}
	return nil
}

// step calls the callbacks, and reports whether the request has ended.
func (r *request) step() bool {
	code := C.enf_step(r.pointer)
	for r.onNotice != nil {
		notice := C.enf_notice_at(r.pointer, r.notices)
		if notice == nil {
			break
		}
		r.notices++
		r.onNotice(noticeFrom(notice))
	}
	for r.onVisit != nil {
		visit := C.enf_visit_at(r.pointer, r.visits)
		if visit == nil {
			break
		}
		r.visits++
		r.onVisit(visitFrom(visit))
	}
	return code != C.ENF_PENDING
}

func (r *request) result() Result {
	return resultFrom(C.enf_result_of(r.pointer))
}

func (r *request) free() {
	C.enf_request_free(r.pointer)
	r.strings.free()
}
