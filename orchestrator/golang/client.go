// Package enfilade opens secrets that a chain of attesting HSM nodes releases. It is libenfilade for Go.
//
//	client, err := enfilade.Open("")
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
// If the compiler stops here, libenfilade is from an older release than this package.
enum { needs_a_newer_libenfilade = sizeof(&enf_set_version) };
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
	if err := onOneThread(func() C.int { return C.enf_setup(allow, C.size_t(p.LockedBytes)) }); err != nil {
		return err
	}
	allowSwap(p.AllowSwap)
	return nil
}

// A Client opens secrets, and caches documents and connections for later calls. Goroutines may share it. Its walks run in parallel.
type Client struct {
	names  []string
	mutex  sync.RWMutex // keeps a request from starting while the client is being closed
	handle *C.struct_enf
}

// Open reads client.yaml and the documents that it names. It does not use the network. With "", it reads $ENFILADE_CONFIG, or else
// /etc/enfilade/client.yaml.
func Open(config string) (*Client, error) {
	var strings cStrings
	defer strings.free()
	var path *C.char
	if config != "" {
		path = strings.of(config)
	}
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

// Unseal opens the secret with this name, such as "shop/db", or one field of a JSON or dotenv secret, such as "shop/db#password". The
// secret may have up to 256 KiB.
func (c *Client) Unseal(ctx context.Context, name string, options ...Option) (*Secret, error) {
	return c.secret(ctx, parseReference(name), options, makeUnseal)
}

// UnsealMany opens 1 to 1024 secrets, of which up to 32 share a walk. It returns all of them, or an Error whose Secret names one. A name
// may end with #FIELD. All names are looked up before the first walk, and the error's Missing lists all that do not exist.
func (c *Client) UnsealMany(ctx context.Context, names []string, options ...Option) (Secrets, error) {
	var distinct cStrings
	defer distinct.free()
	indexOf := map[string]int{}
	for _, text := range names {
		name := parseReference(text).name
		if _, isListed := indexOf[name]; !isListed {
			indexOf[name] = len(indexOf)
			distinct.of(name)
		}
	}
	if err := distinct.checkList(); err != nil {
		return nil, err
	}

	create := func(handle *C.struct_enf, _ *C.char, made **C.struct_enf_request) C.int {
		return C.enf_request_unseal_many(handle, &distinct.made[0], C.size_t(len(distinct.made)), made)
	}
	var secrets Secrets
	err := c.perform(ctx, "", append([]Option{allNeeded}, options...), create, func(r *request) (err error) {
		secrets, err = takeSecrets(r, names, indexOf)
		return err
	})
	return secrets, err
}

func (c *Client) secret(ctx context.Context, wanted reference, options []Option, create maker) (*Secret, error) {
	var secret *Secret
	err := c.perform(ctx, wanted.name, options, create, func(r *request) (err error) {
		whole := C.enf_take_secret(r.pointer)
		defer C.enf_secret_free(whole)
		secret, err = wanted.selectFrom(whole, r.result())
		return err
	})
	return secret, err
}

// UnsealTo writes a secret of any length to a file, pipe or socket, without copying it into Go's memory.
// After an error, part of it may have been written.
func (c *Client) UnsealTo(ctx context.Context, name string, output syscall.Conn, options ...Option) (Result, error) {
	var result Result
	options = append([]Option{withOutput(output)}, options...)
	err := c.perform(ctx, name, options, makeUnseal, func(r *request) error { result = r.result(); return nil })
	return result, err
}

// Watch waits until the secret, its policy or the workload's certificate has changed since this client's last call for the secret, in
// any goroutine. To wait for a version other than the one that you hold, use WatchFrom.
func (c *Client) Watch(ctx context.Context, name string, options ...Option) (Changed, error) {
	var changed Changed
	err := c.perform(ctx, parseReference(name).name, options, makeWatch, func(r *request) error { changed = r.result().Changed; return nil })
	return changed, err
}

// WatchFrom waits until the secret has a later version than the one that you hold, or was rolled back, and returns the current version.
// A removal is no change.
func (c *Client) WatchFrom(ctx context.Context, name string, version uint64, options ...Option) (uint64, error) {
	changed, err := c.WatchMany(ctx, map[string]uint64{name: version}, options...)
	return changed[name], err
}

// WatchMany takes the version that you hold of each secret, or 0 for none. It waits as WatchFrom does, and returns the versions that
// differ.
func (c *Client) WatchMany(ctx context.Context, held map[string]uint64, options ...Option) (map[string]uint64, error) {
	var keys []string
	var names cStrings
	var versions []C.uint64_t
	defer names.free()
	for key, version := range held {
		keys = append(keys, key)
		names.of(parseReference(key).name)
		versions = append(versions, C.uint64_t(version))
	}
	if err := names.checkList(); err != nil {
		return nil, err
	}

	create := func(handle *C.struct_enf, _ *C.char, made **C.struct_enf_request) C.int {
		return C.enf_request_watch_many(handle, &names.made[0], &versions[0], C.size_t(len(keys)), made)
	}
	var changed map[string]uint64
	err := c.perform(ctx, "", options, create, func(r *request) error {
		changed = map[string]uint64{}
		for i, key := range keys {
			if part := C.enf_result_at(r.pointer, C.size_t(i)); part.changed != 0 {
				changed[key] = uint64(part.generation)
			}
		}
		return nil
	})
	return changed, err
}

func makeUnseal(handle *C.struct_enf, name *C.char, made **C.struct_enf_request) C.int {
	return C.enf_request_unseal(handle, name, made)
}

func makeWatch(handle *C.struct_enf, name *C.char, made **C.struct_enf_request) C.int {
	return C.enf_request_watch(handle, name, made)
}
