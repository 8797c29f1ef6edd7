// witness: both ends of C2SP tlog-witness, from the specification's text and on Go's sumdb packages. It knows nothing of this
// project, and leaves HTTP to its caller: bodies come on standard input and go to standard output.
//
//	witness key NAME                  the witness's cosignature key; secrets are SHA-256(NAME)
//	witness answer NAME FILE VKEY     the answer to an add-checkpoint of the log VKEY: status, newline, body. FILE is its memory
//	witness logkey NAME               a log's key
//	witness request NAME ORIGIN WORD OLD SIZE [EXTENSION]
//	                                  an add-checkpoint of the log whose entries are "WORD 0", "WORD 1", …
//	witness proof NAME WORD INDEX SIZE   a tlog-proof of that log, with the entry as its `extra`
//	witness check VKEY                a note that the witness VKEY has cosigned; prints the time
package main

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

const logType, witnessType = 1, 4

func must[T any](value T, err error) T {
	if err != nil {
		fmt.Fprintln(os.Stderr, "witness:", err)
		os.Exit(1)
	}
	return value
}

// key is a note.Signer and a note.Verifier of either type.
type key struct {
	name   string
	typed  []byte
	secret ed25519.PrivateKey
}

func newKey(name string, kind byte) key {
	seed := sha256.Sum256([]byte(name))
	secret := ed25519.NewKeyFromSeed(seed[:])
	return key{name, append([]byte{kind}, secret[32:]...), secret}
}

func (k key) Name() string { return k.name }
func (k key) KeyHash() uint32 {
	sum := sha256.Sum256(append([]byte(k.name+"\n"), k.typed...))
	return binary.BigEndian.Uint32(sum[:])
}
func (k key) String() string {
	return fmt.Sprintf("%s+%08x+%s", k.name, k.KeyHash(), base64.StdEncoding.EncodeToString(k.typed))
}

func stamped(seconds uint64, text []byte) []byte {
	return []byte(fmt.Sprintf("cosignature/v1\ntime %d\n%s", seconds, text))
}

func (k key) Sign(text []byte) ([]byte, error) {
	if k.typed[0] == logType {
		return ed25519.Sign(k.secret, text), nil
	}
	now := uint64(time.Now().Unix())
	return append(binary.BigEndian.AppendUint64(nil, now), ed25519.Sign(k.secret, stamped(now, text))...), nil
}

func (k key) Verify(text, sig []byte) bool {
	return len(sig) == 72 && ed25519.Verify(k.typed[1:], stamped(binary.BigEndian.Uint64(sig), text), sig[8:])
}

// ---- the witness

func readHead(text string) (origin string, tree tlog.Tree, err error) {
	line := strings.Split(text, "\n")
	if len(line) < 4 {
		return "", tree, errors.New("no checkpoint")
	}
	if tree.N, err = strconv.ParseInt(line[1], 10, 64); err == nil {
		tree.Hash, err = tlog.ParseHash(line[2])
	}
	return line[0], tree, err
}

func readRequest(body []byte) (old int64, proof tlog.TreeProof, checkpoint []byte, err error) {
	head, checkpoint, found := bytes.Cut(body, []byte("\n\n"))
	line := strings.Split(string(head), "\n")
	old, err = strconv.ParseInt(strings.TrimPrefix(line[0], "old "), 10, 64)
	if err != nil || !found || old < 0 || line[0] != fmt.Sprintf("old %d", old) || len(line) > 64 {
		return 0, nil, nil, errors.New("malformed")
	}
	for _, text := range line[1:] {
		hash, err := tlog.ParseHash(text)
		if err != nil {
			return 0, nil, nil, err
		}
		proof = append(proof, hash)
	}
	return old, proof, checkpoint, nil
}

func answer(self key, file string, log note.Verifier, body []byte) (int, string) {
	old, proof, checkpoint, err := readRequest(body)
	origin, tree, err2 := readHead(string(checkpoint))
	if err != nil || err2 != nil {
		return 400, "malformed\n"
	}
	if origin != log.Name() {
		return 404, "unknown log\n"
	}
	n, err := note.Open(checkpoint, note.VerifierList(log))
	if err != nil {
		return 403, err.Error() + "\n"
	}
	if old > tree.N {
		return 400, "old size too large\n"
	}
	var last tlog.Tree
	if text, err := os.ReadFile(file); err == nil {
		_, last, _ = readHead(string(text))
	}
	if old != last.N || old == tree.N && old > 0 && tree.Hash != last.Hash {
		return 409, fmt.Sprintf("%d\n", last.N)
	}
	if old == 0 && len(proof) > 0 || old > 0 && tlog.CheckTree(proof, tree.N, tree.Hash, old, last.Hash) != nil {
		return 422, "bad proof\n"
	}
	must(0, os.WriteFile(file, []byte(n.Text), 0o600))
	return 200, string(must(note.Sign(&note.Note{Text: n.Text}, self))[len(n.Text)+1:])
}

// ---- the log

func entry(word string, index int64) []byte { return []byte(fmt.Sprintf("%s %d", word, index)) }

func grow(word string, size int64) tlog.HashReader {
	var stored []tlog.Hash
	read := tlog.HashReaderFunc(func(indexes []int64) (hashes []tlog.Hash, _ error) {
		for _, i := range indexes {
			hashes = append(hashes, stored[i])
		}
		return
	})
	for i := int64(0); i < size; i++ {
		stored = append(stored, must(tlog.StoredHashes(i, entry(word, i), read))...)
	}
	return read
}

func finish(proof []tlog.Hash, name, origin string, size int64, hashes tlog.HashReader, extensions []string) {
	for _, hash := range proof {
		fmt.Println(hash)
	}
	root := tlog.Hash(sha256.Sum256(nil))
	if size > 0 {
		root = must(tlog.TreeHash(size, hashes))
	}
	text := strings.Join(append([]string{origin, fmt.Sprint(size), root.String()}, extensions...), "\n") + "\n"
	fmt.Printf("\n%s", must(note.Sign(&note.Note{Text: text}, newKey(name, logType))))
}

func main() {
	arg := append(os.Args[1:], "")
	number := func(i int) int64 { return must(strconv.ParseInt(arg[i], 10, 64)) }
	switch arg[0] {
	case "key":
		fmt.Println(newKey(arg[1], witnessType))
	case "logkey":
		fmt.Println(newKey(arg[1], logType))
	case "answer":
		status, body := answer(newKey(arg[1], witnessType), arg[2], must(note.NewVerifier(arg[3])), must(io.ReadAll(os.Stdin)))
		fmt.Printf("%d\n%s", status, body)
	case "request":
		old, size := number(4), number(5)
		hashes, proof := grow(arg[3], size), tlog.TreeProof{}
		if 0 < old && old <= size {
			proof = must(tlog.ProveTree(size, old, hashes))
		}
		fmt.Printf("old %d\n", old)
		finish(proof, arg[1], arg[2], size, hashes, arg[6:len(arg)-1])
	case "proof":
		index, size := number(3), number(4)
		hashes := grow(arg[2], size)
		fmt.Printf("c2sp.org/tlog-proof@v1\nextra %s\nindex %d\n", base64.StdEncoding.EncodeToString(entry(arg[2], index)), index)
		finish(must(tlog.ProveRecord(size, index, hashes)), arg[1], arg[1], size, hashes, []string{"an extension"})
	case "check":
		part := strings.SplitN(arg[1], "+", 3)
		witness := key{name: part[0], typed: must(base64.StdEncoding.DecodeString(part[2]))}
		if witness.String() != arg[1] || witness.typed[0] != witnessType {
			must(0, errors.New("not a witness's key"))
		}
		n := must(note.Open(must(io.ReadAll(os.Stdin)), note.VerifierList(witness)))
		fmt.Println(binary.BigEndian.Uint64(must(base64.StdEncoding.DecodeString(n.Sigs[0].Base64))[4:]))
	default:
		must(0, errors.New("usage: witness key|answer|logkey|request|proof|check …"))
	}
}
