// A secret that stays in the library's locked memory.

package enfilade

// #include <enfilade.h>
import "C"

import (
	"fmt"
	"runtime"
	"sync"
)

// A Secret is wiped by Close, or some time after nothing refers to it. Goroutines may share one.
type Secret struct {
	Result
	mutex   sync.RWMutex
	pointer *C.struct_enf_secret
}

// Secrets are the result of UnsealMany, by name.
type Secrets map[string]*Secret

// Close wipes all of them. It may be called again, and never fails.
func (all Secrets) Close() error {
	for _, s := range all {
		s.Close()
	}
	return nil
}

func takeSecret(r *request) *Secret {
	return newSecret(r.result(), C.enf_take_secret(r.pointer))
}

func takeSecretAt(r *request, index int) *Secret {
	return newSecret(resultFrom(C.enf_result_at(r.pointer, C.size_t(index))), C.enf_take_secret_at(r.pointer, C.size_t(index)))
}

func newSecret(result Result, pointer *C.struct_enf_secret) *Secret {
	s := &Secret{Result: result, pointer: pointer}
	runtime.SetFinalizer(s, (*Secret).Close)
	return s
}

// Use lends the bytes to f, which must not keep or change them, and must not call Close. A copy is not locked and is never wiped.
func (s *Secret) Use(f func(data []byte) error) error {
	s.mutex.RLock()
	defer s.mutex.RUnlock()
	if s.pointer == nil {
		return newError(C.ENF_ERR_USAGE, "this secret is closed")
	}
	n := C.enf_secret_len(s.pointer)
	return f((*[1 << 30]byte)(C.enf_secret_data(s.pointer))[:n:n]) // unsafe.Slice needs a go.mod
}

// Close waits for running calls of Use, and wipes the secret. It may be called again, and never fails.
func (s *Secret) Close() error {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	C.enf_secret_free(s.pointer)
	s.pointer = nil
	return nil
}

// String describes the secret without revealing it.
func (s *Secret) String() string {
	return fmt.Sprintf("enfilade.Secret of %d bytes", s.Length)
}
