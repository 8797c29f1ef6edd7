// A secret in locked memory, and the references that select one of its fields.

package enfilade

// #include <enfilade.h>
import "C"

import (
	"fmt"
	"strings"
	"sync"
)

// A Secret is wiped by the garbage collector, once it is closed or unreachable and no slice of it is left. Goroutines may share one.
type Secret struct {
	Result
	mutex sync.RWMutex
	data  func() []byte // nil when closed; a function, so that fmt cannot print the bytes
}

// Secrets are the result of UnsealMany, by name.
type Secrets map[string]*Secret

// Close closes all of them. It may be called again, and never fails.
func (all Secrets) Close() error {
	for _, s := range all {
		s.Close()
	}
	return nil
}

// Versions returns the version of each secret, for WatchMany.
func (all Secrets) Versions() map[string]uint64 {
	versions := map[string]uint64{}
	for name, s := range all {
		versions[name] = s.Version
	}
	return versions
}

// Use lends the bytes to f, which must not change them or call Close. A slice that f keeps has the true value even after Close, and delays
// the wipe. A copy is not locked and is never wiped.
func (s *Secret) Use(f func(data []byte) error) error {
	s.mutex.RLock()
	defer s.mutex.RUnlock()
	if s.data == nil {
		return newError(C.ENF_ERR_USAGE, "this secret is closed")
	}
	return f(s.data())
}

// Close waits for running calls of Use, and asks for the garbage collection that wipes the secret. It may be called again, and never fails.
func (s *Secret) Close() error {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.data != nil {
		s.data = nil
		requestCollection(int(s.Length))
	}
	return nil
}

// String describes the secret without revealing it.
func (s *Secret) String() string {
	return fmt.Sprintf("enfilade.Secret of %d bytes", s.Length)
}

// bytesOf returns a view of the library's memory.
func bytesOf(s *C.struct_enf_secret) []byte {
	n := C.enf_secret_len(s)
	return (*[1 << 30]byte)(C.enf_secret_data(s))[:n:n] // unsafe.Slice needs a go.mod
}

func newSecret(from *C.struct_enf_secret, result Result) (*Secret, error) {
	data, err := lockedCopy(bytesOf(from))
	if err != nil {
		return nil, because(newError(C.ENF_ERR_NOMEM, "no locked memory is left for a secret: close other secrets, raise the limit "+
			"(LimitMEMLOCK= in systemd, ulimit -l), or call Setup with AllowSwap"), err)
	}
	result.Length = uint64(len(data))
	return &Secret{Result: result, data: func() []byte { return data }}, nil
}

// A reference is NAME or NAME#FIELD.
type reference struct {
	name, field string
	hasField    bool
}

func parseReference(text string) reference {
	if mark := strings.IndexByte(text, '#'); mark >= 0 {
		return reference{text[:mark], text[mark+1:], true}
	}
	return reference{name: text}
}

func (ref reference) selectFrom(whole *C.struct_enf_secret, result Result) (*Secret, error) {
	if !ref.hasField {
		return newSecret(whole, result)
	}

	var strings cStrings
	defer strings.free()
	path := strings.of(ref.field)
	if strings.err != nil {
		return nil, strings.err
	}

	var field *C.struct_enf_secret
	if err := onOneThread(func() C.int { return C.enf_secret_field(whole, path, &field) }); err != nil {
		e := err.(*Error)
		e.Secret, e.Text = ref.name, fmt.Sprintf("secret '%s': %s", ref.name, e.Text)
		return nil, e
	}
	defer C.enf_secret_free(field)
	return newSecret(field, result)
}

// takeSecrets frees each of the library's copies as soon as it can, because they count towards the limit of locked memory too.
func takeSecrets(r *request, references []string, indexOf map[string]int) (Secrets, error) {
	byIndex := make([][]string, len(indexOf))
	for _, text := range references {
		index := indexOf[parseReference(text).name]
		byIndex[index] = append(byIndex[index], text)
	}

	secrets := Secrets{}
	for index, texts := range byIndex {
		if err := secrets.take(r, C.size_t(index), texts); err != nil {
			secrets.Close()
			return nil, err
		}
	}
	return secrets, nil
}

func (all Secrets) take(r *request, index C.size_t, references []string) error {
	whole, result := C.enf_take_secret_at(r.pointer, index), resultFrom(C.enf_result_at(r.pointer, index))
	defer C.enf_secret_free(whole)

	for _, text := range references {
		if all[text] != nil {
			continue
		}
		secret, err := parseReference(text).selectFrom(whole, result)
		if err != nil {
			return err
		}
		all[text] = secret
	}
	return nil
}
