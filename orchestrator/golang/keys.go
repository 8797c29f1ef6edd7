// Keys that stay in the HSM at the end of a chain.

package enfilade

// #include <enfilade.h>
import "C"

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"io"
	"math/big"
	"unsafe"
)

// KeyUse is what a key in an HSM is for.
type KeyUse int

const (
	KeySign    KeyUse = C.ENF_KEY_SIGN
	KeyDecrypt KeyUse = C.ENF_KEY_DECRYPT
)

// Sign signs a digest with a key in an HSM, or the message itself with an Ed25519 key. An ECDSA signature is in ASN.1, as
// ecdsa.VerifyASN1 reads it. An RSA key uses PKCS #1 v1.5; for PSS, use Signer.
func (c *Client) Sign(ctx context.Context, name string, digest []byte, options ...Option) ([]byte, error) {
	key, err := c.PublicKey(ctx, name, KeySign, options...)
	if err != nil {
		return nil, err
	}
	return (&signer{c, name, key, options}).sign(ctx, digest, false)
}

func (s *signer) sign(ctx context.Context, digest []byte, pss bool) ([]byte, error) {
	raw, err := s.client.public(ctx, s.name, s.options, func(handle *C.struct_enf, name *C.char, made **C.struct_enf_request) C.int {
		if pss {
			return C.enf_request_sign_pss(handle, name, first(digest), C.size_t(len(digest)), made)
		}
		return C.enf_request_sign(handle, name, first(digest), C.size_t(len(digest)), made)
	})
	if _, isECDSA := s.key.(*ecdsa.PublicKey); err != nil || !isECDSA {
		return raw, err
	}
	half := len(raw) / 2
	return asn1.Marshal(struct{ R, S *big.Int }{new(big.Int).SetBytes(raw[:half]), new(big.Int).SetBytes(raw[half:])})
}

// Decrypt decrypts a compact JWE with a key in an HSM.
func (c *Client) Decrypt(ctx context.Context, name string, jwe []byte, options ...Option) (*Secret, error) {
	return c.secret(ctx, reference{name: name}, options, func(handle *C.struct_enf, name *C.char, made **C.struct_enf_request) C.int {
		return C.enf_request_decrypt(handle, name, first(jwe), C.size_t(len(jwe)), made)
	})
}

// PublicKey returns the key's public half as an *ecdsa.PublicKey, an *rsa.PublicKey or an ed25519.PublicKey. This needs no walk.
func (c *Client) PublicKey(ctx context.Context, name string, use KeyUse, options ...Option) (crypto.PublicKey, error) {
	der, err := c.public(ctx, name, options, func(handle *C.struct_enf, name *C.char, made **C.struct_enf_request) C.int {
		return C.enf_request_public_key(handle, name, C.int(use), made)
	})
	if err != nil {
		return nil, err
	}
	return x509.ParsePKIXPublicKey(der)
}

// Signer returns the key in the form that crypto/tls and crypto/x509 use. ctx applies only to looking up the public key. Each signature
// is limited by deadline_s, or by the options.
func (c *Client) Signer(ctx context.Context, name string, options ...Option) (crypto.Signer, error) {
	key, err := c.PublicKey(ctx, name, KeySign, options...)
	if err != nil {
		return nil, err
	}
	return &signer{c, name, key, append([]Option(nil), options...)}, nil
}

type signer struct {
	client  *Client
	name    string
	key     crypto.PublicKey
	options []Option
}

func (s *signer) Public() crypto.PublicKey { return s.key }

// The library infers the hash from the digest's length, so options that it would ignore are refused.
func (s *signer) Sign(_ io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	var hash crypto.Hash
	if opts != nil {
		hash = opts.HashFunc()
	}
	pss, isPSS := opts.(*rsa.PSSOptions)
	switch s.key.(type) {
	case *rsa.PublicKey:
		if (hash != crypto.SHA256 && hash != crypto.SHA384 && hash != crypto.SHA512) || hash.Size() != len(digest) {
			return nil, errors.New("enfilade: an RSA key signs a digest of SHA-256, SHA-384 or SHA-512")
		}
		if isPSS && pss.SaltLength != rsa.PSSSaltLengthEqualsHash && pss.SaltLength != len(digest) {
			return nil, errors.New("enfilade: PSS needs rsa.PSSSaltLengthEqualsHash")
		}
	case ed25519.PublicKey:
		if _, isPlain := opts.(crypto.Hash); opts != nil && (!isPlain || hash != 0) {
			return nil, errors.New("enfilade: an Ed25519 key signs only with the option crypto.Hash(0)")
		}
	}
	return s.sign(context.Background(), digest, isPSS)
}

// public performs a request whose result is not secret, and returns a copy of the result.
func (c *Client) public(ctx context.Context, name string, options []Option, create maker) (result []byte, err error) {
	err = c.perform(ctx, name, options, create, func(r *request) error {
		taken := C.enf_take_secret(r.pointer)
		defer C.enf_secret_free(taken)
		result = append(result, bytesOf(taken)...)
		return nil
	})
	return result, err
}

// first returns the address of a copy of data. cgo refuses a pointer into an object that also holds Go pointers, such as a struct.
func first(data []byte) unsafe.Pointer {
	return unsafe.Pointer(&append(data[:len(data):len(data)], 0)[0])
}
