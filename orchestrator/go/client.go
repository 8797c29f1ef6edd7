// Package enfilade opens secrets that a chain of attesting HSM nodes releases. It is libenfilade for Go.
//
//	client, err := enfilade.Open("/etc/enfilade/client.yaml")
//	…
//	defer client.Close()
//	secret, err := client.Unseal(ctx, "unlock-db")
//	…
//	defer secret.Close()
//	err = secret.Use(func(key []byte) error { … })
package enfilade

/*
#cgo pkg-config: enfilade
#include <enfilade.h>
#include <stdlib.h>
#if ENF_VERSION < 200
#error "this package needs libenfilade 0.2 or later"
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

// Process says what the library may do to the whole process. The zero value is what it does without Setup.
type Process struct {
	AllowDebuggers bool // ptrace and /proc/PID stay as they are
	AllowCoreDumps bool // so do core dumps; secrets are left out of them, copies are not
	AllowSwap      bool // go on where memory cannot be locked
	LockedBytes    uint // a power of two from 512 KiB to 1 GiB; 0: 4 MiB
}

// Setup is optional, and comes before the first Open.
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

// A Client keeps documents and connections for later calls. Goroutines may share one; it makes one walk at a time.
type Client struct {
	names  []string
	mutex  sync.RWMutex // no request is begun while it is closed
	handle *C.struct_enf
}

// Open reads client.yaml and the documents that it names. It asks nobody.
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
	// Closing may take half a second, for which other finalizers would wait.
	runtime.SetFinalizer(c, func(c *Client) { go c.Close() })
	return c, nil
}

// Close ends the calls that are under way with ErrCancelled. Secrets stay. It may be called again, and never fails.
func (c *Client) Close() error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	C.enf_close(c.handle)
	c.handle = nil
	return nil
}

// Names are those of the secrets in client.yaml.
func (c *Client) Names() []string {
	return append([]string(nil), c.names...)
}

// Unseal opens the secret that client.yaml calls name, of at most 256 KiB.
func (c *Client) Unseal(ctx context.Context, name string, options ...Option) (*Secret, error) {
	return c.secret(ctx, name, options, makeUnseal)
}

func (c *Client) secret(ctx context.Context, name string, options []Option, create maker) (*Secret, error) {
	var secret *Secret
	err := c.perform(ctx, name, options, create, func(r *request) { secret = takeSecret(r) })
	return secret, err
}

// UnsealTo writes a secret of any length to a file, pipe or socket, past Go's memory. After an error a part of it may be there.
func (c *Client) UnsealTo(ctx context.Context, name string, output syscall.Conn, options ...Option) (Result, error) {
	var result Result
	options = append([]Option{withOutput(output)}, options...)
	err := c.perform(ctx, name, options, makeUnseal, func(r *request) { result = r.result() })
	return result, err
}

// Watch waits until the secret, its policy or the device's certificate is no longer what the last call for it found.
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
