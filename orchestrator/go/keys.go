// Keys that stay in the HSM at the end of a chain.

package enfilade

// #include <enfilade.h>
import "C"

import (
	"context"
	"crypto"
	"crypto/x509"
	"encoding/asn1"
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

// Sign has a digest of 32 bytes signed. The signature is in ASN.1, as ecdsa.VerifyASN1 reads it.
func (c *Client) Sign(ctx context.Context, name string, digest []byte, options ...Option) ([]byte, error) {
	raw, err := c.public(ctx, name, options, func(handle *C.struct_enf, name *C.char, made **C.struct_enf_request) C.int {
		return C.enf_request_sign(handle, name, first(digest), C.size_t(len(digest)), made)
	})
	if err != nil {
		return nil, err
	}
	half := len(raw) / 2
	return asn1.Marshal(struct{ R, S *big.Int }{new(big.Int).SetBytes(raw[:half]), new(big.Int).SetBytes(raw[half:])})
}

// Decrypt has a compact JWE opened.
func (c *Client) Decrypt(ctx context.Context, name string, jwe []byte, options ...Option) (*Secret, error) {
	return c.secret(ctx, name, options, func(handle *C.struct_enf, name *C.char, made **C.struct_enf_request) C.int {
		return C.enf_request_decrypt(handle, name, first(jwe), C.size_t(len(jwe)), made)
	})
}

// PublicKey is an *ecdsa.PublicKey. No chain is walked.
func (c *Client) PublicKey(ctx context.Context, name string, use KeyUse, options ...Option) (crypto.PublicKey, error) {
	der, err := c.public(ctx, name, options, func(handle *C.struct_enf, name *C.char, made **C.struct_enf_request) C.int {
		return C.enf_request_public_key(handle, name, C.int(use), made)
	})
	if err != nil {
		return nil, err
	}
	return x509.ParsePKIXPublicKey(der)
}

// Signer is the key for crypto/tls and crypto/x509. ctx is for finding its public half; a signature takes at most deadline_s, or what
// the options say.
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

func (s *signer) Sign(_ io.Reader, digest []byte, _ crypto.SignerOpts) ([]byte, error) {
	return s.client.Sign(context.Background(), s.name, digest, s.options...)
}

// public is the result of a request that is no secret.
func (c *Client) public(ctx context.Context, name string, options []Option, create maker) (result []byte, err error) {
	secret, err := c.secret(ctx, name, options, create)
	if err != nil {
		return nil, err
	}
	defer secret.Close()
	err = secret.Use(func(data []byte) error { result = append(result, data...); return nil })
	return result, err
}

// first is the address of a copy: cgo refuses memory beside which Go's pointers stand, as an array in a struct may be.
func first(data []byte) unsafe.Pointer {
	return unsafe.Pointer(&append(data[:len(data):len(data)], 0)[0])
}
