// Package enfilade opens secrets that a chain of attesting HSM nodes releases. It is libenfilade for Go.
//
//	client, err := enfilade.Open("/etc/enfilade/client.yaml")
//	…
//	defer client.Close()
//	secret, err := client.Unseal(ctx, "unlock-db")
//	…
//	defer secret.Close()
//	err = secret.Use(func(key []byte) error { … })
//
// Cancelling a call's context stops its walk at once, and the error matches both ErrCancelled and context.Canceled. The context's deadline
// replaces deadline_s of client.yaml. The call returns within half a second of it, with an error that matches context.DeadlineExceeded and
// names the party that did not answer. Calls wait in Go's poller and occupy no thread. If a callback panics, the walk is cancelled and the
// client remains usable.
//
// The first Open disables core dumps and debuggers for the process, unless Setup has allowed them.
package enfilade

/*
#cgo pkg-config: enfilade
#include <enfilade.h>
#include <stdlib.h>
#ifndef ENF_NAMES_MAX
#error "this package needs libenfilade 0.4 or later"
#endif
*/
import "C"

import (
	"context"
	"runtime"
	"sync"
	"syscall"
)

// LibraryVersion is the release of the library that was loaded.
func LibraryVersion() (major, minor, patch int) {
	number := int(C.enf_version())
	return number / 10000, number / 100 % 100, number % 100
}

// Process says what the library may do to the whole process. The zero value is the default.
type Process struct {
	AllowDebuggers bool // do not disable ptrace and /proc/PID
	AllowCoreDumps bool // do not disable core dumps; they omit secrets, but not copies of them
	AllowSwap      bool // continue if memory cannot be locked
	LockedBytes    uint // a power of two from 512 KiB to 1 GiB, or 0 for 4 MiB
}

// Setup is optional. Call it before the first Open.
func Setup(p Process) error {
	var allow C.uint
	if p.AllowDebuggers {
		allow |= C.ENF_ALLOW_DEBUGGERS
	}
	if p.AllowCoreDumps {
		allow |= C.ENF_ALLOW_CORE_DUMPS
	}
	if p.AllowSwap {
		allow |= C.ENF_ALLOW_SWAP
	}
	return onOneThread(func() C.int { return C.enf_setup(allow, C.size_t(p.LockedBytes)) })
}

// A Client opens secrets, and caches documents and connections for later calls. Goroutines may share it. Its walks run in parallel.
type Client struct {
	names  []string
	mutex  sync.RWMutex // keeps a request from starting while the client is being closed
	handle *C.struct_enf
}

// Open reads client.yaml and the documents that it names. It does not use the network.
func Open(config string) (*Client, error) {
	var strings cStrings
	defer strings.free()
	path := strings.of(config)
	if strings.err != nil {
		return nil, strings.err
	}
	var handle *C.struct_enf
	if err := onOneThread(func() C.int { return C.enf_open(path, &handle) }); err != nil {
		return nil, err
	}
	c := &Client{handle: handle}
	for name := C.enf_name(handle, 0); name != nil; name = C.enf_name(handle, C.size_t(len(c.names))) {
		c.names = append(c.names, C.GoString(name))
	}
	// Closing may take half a second, which would delay other finalizers.
	runtime.SetFinalizer(c, func(c *Client) { go c.Close() })
	return c, nil
}

// Close ends running calls with ErrCancelled. Secrets that were already opened stay valid. Close may be called again, and never fails.
func (c *Client) Close() error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	C.enf_close(c.handle)
	c.handle = nil
	return nil
}

// Names returns the names under "operations" in client.yaml.
func (c *Client) Names() []string {
	return append([]string(nil), c.names...)
}

// Unseal opens the secret with this name, such as "shop/db". The secret may have up to 256 KiB.
func (c *Client) Unseal(ctx context.Context, name string, options ...Option) (*Secret, error) {
	return c.secret(ctx, name, options, makeUnseal)
}

// UnsealMany opens 1 to 1024 secrets, of which up to 32 share a walk. It returns all of them, or an Error whose Secret names one.
func (c *Client) UnsealMany(ctx context.Context, names []string, options ...Option) (Secrets, error) {
	var strings cStrings
	defer strings.free()
	var distinct []string
	secrets := Secrets{}
	for _, name := range names {
		if _, isListed := secrets[name]; !isListed {
			secrets[name] = nil
			distinct = append(distinct, name)
			strings.of(name)
		}
	}
	if strings.err != nil {
		return nil, strings.err
	}
	if len(distinct) == 0 {
		return nil, newError(C.ENF_ERR_USAGE, "UnsealMany needs at least one name")
	}
	create := func(handle *C.struct_enf, _ *C.char, made **C.struct_enf_request) C.int {
		return C.enf_request_unseal_many(handle, &strings.made[0], C.size_t(len(distinct)), made)
	}
	err := c.perform(ctx, "", options, create, func(r *request) {
		for i, name := range distinct {
			secrets[name] = takeSecretAt(r, i)
		}
	})
	if err != nil {
		return nil, err
	}
	return secrets, nil
}

func (c *Client) secret(ctx context.Context, name string, options []Option, create maker) (*Secret, error) {
	var secret *Secret
	err := c.perform(ctx, name, options, create, func(r *request) { secret = takeSecret(r) })
	return secret, err
}

// UnsealTo writes a secret of any length to a file, pipe or socket, without copying it into Go's memory.
// After an error, part of it may have been written.
func (c *Client) UnsealTo(ctx context.Context, name string, output syscall.Conn, options ...Option) (Result, error) {
	var result Result
	options = append([]Option{withOutput(output)}, options...)
	err := c.perform(ctx, name, options, makeUnseal, func(r *request) { result = r.result() })
	return result, err
}

// Watch waits until the secret, its policy or the device's certificate has changed since the last call for this secret.
func (c *Client) Watch(ctx context.Context, name string, options ...Option) (Changed, error) {
	var changed Changed
	err := c.perform(ctx, name, options, makeWatch, func(r *request) { changed = r.result().Changed })
	return changed, err
}

func makeUnseal(handle *C.struct_enf, name *C.char, made **C.struct_enf_request) C.int {
	return C.enf_request_unseal(handle, name, made)
}

func makeWatch(handle *C.struct_enf, name *C.char, made **C.struct_enf_request) C.int {
	return C.enf_request_watch(handle, name, made)
}
