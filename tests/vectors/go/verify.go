// verify: judges signed notes, receipts and exported logs with Go's sumdb packages, which know nothing of this project. Proofs of
// receipts are judged by Certificate Transparency's verifier as well.
//
//	verify note FILE VKEY…            a signed note that carries a signature of every VKEY
//	verify receipt FILE ENTRY VKEY    a C2SP tlog-proof of the entry in file ENTRY
//	verify log DIR VKEY [RECEIPT…]    a C2SP tlog-tiles export; cosignatures are judged by DIR/policy; the receipts' checkpoints
//	                                  are heads of this very log
//	verify confirmed FILE ENTRY POLICY   a receipt, and the C2SP cosignatures on its checkpoint that the tlog-policy demands
//	verify many DIR COUNT FLIPS       so many confirmed receipts (DIR/<n>.receipt, .entry, DIR/policy), and flips of single bits
//	                                  spread over all of them: not one is accepted
//	verify flips …                    one of these again and again, each time with a bit of another byte flipped
//
// Exit code: 0 accepted (flips: the original was accepted and no flip was), 1 not, with the reason on standard error.
package main

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/google/certificate-transparency/go/merkletree"
	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

const tileHeight = 8

var read = os.ReadFile // `flips` puts another one in its place

// cosigner is a C2SP cosignature/v1 key as a note.Verifier: the type, 4, is none that sumdb knows.
type cosigner struct {
	name string
	hash uint32
	key  ed25519.PublicKey
}

func (c cosigner) Name() string    { return c.name }
func (c cosigner) KeyHash() uint32 { return c.hash }
func (c cosigner) Verify(text, sig []byte) bool {
	if len(sig) != 8+ed25519.SignatureSize {
		return false
	}
	seconds := binary.BigEndian.Uint64(sig)
	message := fmt.Sprintf("cosignature/v1\ntime %d\n%s", seconds, text)
	return seconds < 1<<63 && ed25519.Verify(c.key, []byte(message), sig[8:])
}

func newCosigner(vkey string) (c cosigner, err error) {
	part := strings.SplitN(vkey, "+", 3)
	if len(part) != 3 {
		return c, errors.New("cosigner: not name+hash+key")
	}
	hash, err := hex.DecodeString(part[1])
	if err != nil || len(hash) != 4 {
		return c, errors.New("cosigner: hash")
	}
	key, err := base64.StdEncoding.Strict().DecodeString(part[2])
	if err != nil || len(key) != 1+ed25519.PublicKeySize || key[0] != 4 {
		return c, errors.New("cosigner: not Ed25519 for cosignatures")
	}
	sum := sha256.Sum256(append([]byte(part[0]+"\n"), key...))
	if !bytes.Equal(sum[:4], hash) {
		return c, errors.New("cosigner: hash of another key")
	}
	return cosigner{part[0], binary.BigEndian.Uint32(hash), key[1:]}, nil
}

// member is a witness (by its key) or a group of a policy.
type member struct {
	key     note.Verifier
	members []*member
	least   int
}

// short is nil if the signatures are enough for it.
func (m *member) short(sigs []note.Signature) error {
	count := 0
	for _, sig := range sigs {
		if m.key != nil && sig.Name == m.key.Name() && sig.Hash == m.key.KeyHash() {
			count++
		}
	}
	for _, inner := range m.members {
		if inner.short(sigs) == nil {
			count++
		}
	}
	if count < m.least {
		return fmt.Errorf("%d of the %d cosignatures needed", count, m.least)
	}
	return nil
}

// policy is a C2SP tlog-policy of one log.
type policy struct {
	log       string
	cosigners []note.Verifier
	quorum    *member
}

// readGroup takes its members out of free: each can be in one group only.
func readGroup(word []string, free map[string]*member) (*member, error) {
	group := &member{least: map[string]int{"any": 1, "all": len(word) - 1}[word[0]]}
	if group.least == 0 {
		group.least, _ = strconv.Atoi(word[0])
	}
	for _, name := range word[1:] {
		if free[name] == nil {
			return nil, fmt.Errorf("policy: %s is no witness, or twice in the group", name)
		}
		group.members = append(group.members, free[name])
		delete(free, name)
	}
	if group.least < 1 || group.least > len(group.members) {
		return nil, errors.New("policy: a group that cannot be")
	}
	return group, nil
}

func readPolicy(data []byte) (p policy, err error) {
	free := map[string]*member{}
	for _, line := range strings.Split(string(data), "\n") {
		word := strings.Fields(line)
		switch {
		case len(word) == 0 || strings.HasPrefix(word[0], "#"):
		case len(word) == 2 && word[0] == "log" && p.log == "":
			p.log = word[1]
		case len(word) == 3 && word[0] == "witness" && free[word[1]] == nil:
			c, err := newCosigner(word[2])
			if err != nil {
				return p, err
			}
			free[word[1]], p.cosigners = &member{key: c, least: 1}, append(p.cosigners, c)
		case len(word) >= 4 && word[0] == "group" && free[word[1]] == nil:
			if free[word[1]], err = readGroup(word[2:], free); err != nil {
				return p, err
			}
		case len(word) == 2 && word[0] == "quorum" && p.quorum == nil && free[word[1]] != nil:
			p.quorum = free[word[1]]
		default:
			return p, fmt.Errorf("policy: %q", line)
		}
	}
	if p.quorum == nil || p.log == "" {
		return p, errors.New("policy: no log or no quorum")
	}
	return p, nil
}

func sha(data []byte) []byte {
	hash := sha256.Sum256(data)
	return hash[:]
}

// checkRecord is the verdict of two implementations that share no code. That they differ is nothing to go on from.
func checkRecord(index int64, proof tlog.RecordProof, tree tlog.Tree, entry []byte) error {
	sumdb := tlog.CheckRecord(proof, tree.N, tree.Hash, index, tlog.RecordHash(entry))
	path := make([][]byte, len(proof))
	for i := range proof {
		path[i] = proof[i][:]
	}
	ct := merkletree.NewMerkleVerifier(sha).VerifyInclusionProof(index+1, tree.N, path, tree.Hash[:], entry)
	if (sumdb == nil) != (ct == nil) {
		panic(fmt.Sprintf("sumdb says %v, certificate-transparency %v", sumdb, ct))
	}
	return sumdb
}

// checkConfirmed judges a receipt and then, once more and with the witnesses known, its checkpoint.
func checkConfirmed(receipt, entry []byte, p policy) (*note.Note, error) {
	index, proof, tree, _, err := openReceipt(receipt, p.log)
	if err == nil {
		err = checkRecord(index, proof, tree, entry)
	}
	if err != nil {
		return nil, err
	}
	_, checkpoint, _ := bytes.Cut(receipt, []byte("\n\n"))
	return p.open(checkpoint)
}

// open wants the log's signature and the quorum.
func (p policy) open(checkpoint []byte) (*note.Note, error) {
	log, err := note.NewVerifier(p.log)
	if err != nil {
		return nil, err
	}
	n, err := note.Open(checkpoint, note.VerifierList(append([]note.Verifier{log}, p.cosigners...)...))
	if err == nil {
		err = p.quorum.short(n.Sigs)
	}
	return n, err
}

func checkConfirmedFiles(path, entryPath, policyPath string) (*note.Note, error) {
	trusted, err := os.ReadFile(policyPath) // what is trusted is not what is doubted: `flips` leaves it
	if err != nil {
		return nil, err
	}
	p, err := readPolicy(trusted)
	if err != nil {
		return nil, err
	}
	receipt, err := read(path)
	if err != nil {
		return nil, err
	}
	entry, err := read(entryPath)
	if err != nil {
		return nil, err
	}
	return checkConfirmed(receipt, entry, p)
}

// many judges the receipts of a folder, and each again with single bits flipped: `flips` in all, spread evenly.
func many(dir string, count, flips int) error {
	data, err := os.ReadFile(filepath.Join(dir, "policy"))
	if err != nil {
		return err
	}
	p, err := readPolicy(data)
	if err != nil {
		return err
	}
	for n, turn := 0, 0; n < count; n++ {
		receipt, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("%d.receipt", n)))
		if err != nil {
			return err
		}
		entry, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("%d.entry", n)))
		if err != nil {
			return err
		}
		good, err := checkConfirmed(receipt, entry, p)
		if err != nil {
			return fmt.Errorf("receipt %d: %w", n, err)
		}
		for salt := uint64(0); turn < flips*(n+1)/count; salt++ {
			bit := (uint64(turn) + salt<<32) * 11400714819323198485 % uint64(8*(len(receipt)+len(entry)))
			b, at := receipt, bit/8
			if at >= uint64(len(receipt)) {
				b, at = entry, at-uint64(len(receipt))
			}
			b[at] ^= 1 << (bit % 8)
			changed, err := checkConfirmed(receipt, entry, p)
			b[at] ^= 1 << (bit % 8)
			if err == nil && !same(changed, good) {
				return fmt.Errorf("receipt %d: accepted with bit %d flipped", n, bit)
			}
			if err != nil { // else a bit that base64 leaves free: another one in its place
				turn++
			}
		}
	}
	fmt.Printf("%d receipts accepted, %d flips refused\n", count, flips)
	return nil
}

func openNote(data []byte, vkeys []string) (*note.Note, error) {
	var known []note.Verifier
	for _, vkey := range vkeys {
		verifier, err := note.NewVerifier(vkey)
		if err != nil {
			return nil, err
		}
		known = append(known, verifier)
	}
	n, err := note.Open(data, note.VerifierList(known...))
	if err == nil && len(n.Sigs) != len(vkeys) {
		err = fmt.Errorf("%d of %d signatures", len(n.Sigs), len(vkeys))
	}
	return n, err
}

// openCheckpoint reads a C2SP tlog-checkpoint whose origin is the key's name.
func openCheckpoint(data []byte, vkey string) (tree tlog.Tree, n *note.Note, err error) {
	if n, err = openNote(data, []string{vkey}); err != nil {
		return
	}
	line := strings.Split(n.Text, "\n")
	if len(line) != 4 || line[0] != n.Sigs[0].Name {
		return tree, n, errors.New("checkpoint: not origin, size and root")
	}
	if tree.N, err = strconv.ParseInt(line[1], 10, 64); err == nil {
		tree.Hash, err = tlog.ParseHash(line[2])
	}
	return
}

// openReceipt reads a C2SP tlog-proof: index and hashes, an empty line, the checkpoint.
func openReceipt(data []byte, vkey string) (index int64, proof tlog.RecordProof, tree tlog.Tree, n *note.Note, err error) {
	head, rest, _ := bytes.Cut(data, []byte("\n\n"))
	line := strings.Split(string(head), "\n")
	if len(line) > 1 && strings.HasPrefix(line[1], "extra ") {
		line = append(line[:1], line[2:]...)
	}
	if len(line) < 2 || line[0] != "c2sp.org/tlog-proof@v1" || !strings.HasPrefix(line[1], "index ") {
		err = errors.New("receipt: first lines")
		return
	}
	if index, err = strconv.ParseInt(line[1][len("index "):], 10, 64); err != nil {
		return
	}
	for _, text := range line[2:] {
		hash, err := base64.StdEncoding.Strict().DecodeString(text)
		if err != nil || len(hash) != tlog.HashSize {
			return 0, nil, tree, nil, errors.New("receipt: a hash is not one")
		}
		proof = append(proof, *(*tlog.Hash)(hash))
	}
	tree, n, err = openCheckpoint(rest, vkey)
	return
}

func checkReceipt(path, entryPath, vkey string) (*note.Note, error) {
	data, err := read(path)
	if err != nil {
		return nil, err
	}
	entry, err := read(entryPath)
	if err != nil {
		return nil, err
	}
	index, proof, tree, n, err := openReceipt(data, vkey)
	if err == nil {
		err = checkRecord(index, proof, tree, entry)
	}
	return n, err
}

// tiles is an exported log as a tlog.TileReader: C2SP leaves the height out of the paths.
type tiles string

func (dir tiles) Height() int                         { return tileHeight }
func (dir tiles) SaveTiles(_ []tlog.Tile, _ [][]byte) {}
func (dir tiles) path(t tlog.Tile) string {
	path := strings.Replace(t.Path(), "tile/8/", "tile/", 1)
	return filepath.Join(string(dir), strings.Replace(path, "tile/data/", "tile/entries/", 1))
}

func (dir tiles) ReadTiles(wanted []tlog.Tile) (data [][]byte, err error) {
	for _, t := range wanted {
		tile, err := read(dir.path(t))
		if err != nil {
			return nil, err
		}
		data = append(data, tile)
	}
	return data, nil
}

// checkEntries compares every entry of the bundles with its leaf in the authenticated tiles.
func (dir tiles) checkEntries(size int64, hashes tlog.HashReader) error {
	for first := int64(0); first < size; first += 1 << tileHeight {
		last := first + 1<<tileHeight
		if last > size {
			last = size
		}
		var indexes []int64
		for i := first; i < last; i++ {
			indexes = append(indexes, tlog.StoredHashIndex(0, i))
		}
		leaves, err := hashes.ReadHashes(indexes)
		if err != nil {
			return err
		}
		data, err := read(dir.path(tlog.Tile{H: tileHeight, L: -1, N: first >> tileHeight, W: int(last - first)}))
		if err != nil {
			return err
		}
		for i, leaf := range leaves {
			if len(data) < 2 || len(data)-2 < int(data[0])<<8+int(data[1]) {
				return fmt.Errorf("entry %d is cut off", first+int64(i))
			}
			end := 2 + int(data[0])<<8 + int(data[1])
			if leaf != tlog.RecordHash(data[2:end]) {
				return fmt.Errorf("entry %d is not the one in the tree", first+int64(i))
			}
			data = data[end:]
		}
		if len(data) > 0 {
			return errors.New("bytes after the last entry")
		}
	}
	return nil
}

// checkCosigned wants every line of the checkpoint to be of the policy beside it, and its quorum met.
func (dir tiles) checkCosigned(checkpoint []byte, vkey string) (*note.Note, error) {
	trusted, err := os.ReadFile(filepath.Join(string(dir), "policy"))
	if err != nil {
		return nil, err
	}
	p, err := readPolicy(trusted)
	if err != nil {
		return nil, err
	}
	p.log = vkey
	n, err := p.open(checkpoint)
	if err == nil && len(n.UnverifiedSigs) > 0 {
		err = fmt.Errorf("checkpoint: %s is not in the policy", n.UnverifiedSigs[0].Name)
	}
	return n, err
}

func checkLog(dir tiles, vkey string, receipts []string) (*note.Note, error) {
	data, err := read(filepath.Join(string(dir), "checkpoint"))
	if err != nil {
		return nil, err
	}
	tree, n, err := openCheckpoint(data, vkey)
	if err == nil && len(n.UnverifiedSigs) > 0 {
		n, err = dir.checkCosigned(data, vkey)
	}
	if err != nil {
		return nil, err
	}
	hashes := tlog.TileHashReader(tree, dir) // gives only hashes that lead to the checkpoint's root
	if err := dir.checkEntries(tree.N, hashes); err != nil {
		return nil, err
	}
	for _, path := range receipts {
		data, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		_, _, old, _, err := openReceipt(data, vkey)
		if err != nil {
			return nil, err
		}
		if root, err := tlog.TreeHash(old.N, hashes); err != nil || root != old.Hash {
			return nil, fmt.Errorf("%s: not a head of this log: %v", path, err)
		}
	}
	return n, nil
}

func check(arg []string) (*note.Note, error) {
	switch {
	case len(arg) >= 3 && arg[0] == "note":
		data, err := read(arg[1])
		if err != nil {
			return nil, err
		}
		return openNote(data, arg[2:])
	case len(arg) == 4 && arg[0] == "receipt":
		return checkReceipt(arg[1], arg[2], arg[3])
	case len(arg) == 4 && arg[0] == "confirmed":
		return checkConfirmedFiles(arg[1], arg[2], arg[3])
	case len(arg) >= 3 && arg[0] == "log":
		return checkLog(tiles(arg[1]), arg[2], arg[3:])
	}
	return nil, errors.New("usage: verify [flips] note|receipt|confirmed|log …, or many")
}

// same: base64 leaves four bits of a signature's last letter free, and Go does not look at them: not a change of what is said.
func same(a, b *note.Note) bool {
	if a.Text != b.Text || len(a.Sigs) != len(b.Sigs) {
		return false
	}
	for i, sig := range a.Sigs {
		value, _ := base64.StdEncoding.DecodeString(sig.Base64)
		other, _ := base64.StdEncoding.DecodeString(b.Sigs[i].Base64)
		if sig.Name != b.Sigs[i].Name || !bytes.Equal(value, other) {
			return false
		}
	}
	return true
}

// flips tries a bit of every byte that the check reads.
func flips(arg []string) error {
	files := map[string][]byte{}
	read = func(path string) ([]byte, error) {
		data, err := os.ReadFile(path)
		files[path] = data
		return data, err
	}
	good, err := check(arg)
	if err != nil {
		return err
	}
	count := 0
	read = func(path string) ([]byte, error) { return files[path], nil }
	for path, data := range files {
		for i := range data {
			data[i] ^= 1 << (i % 8)
			n, err := check(arg)
			lastLetter := i+1 < len(data) && data[i+1] == '=' && !strings.Contains(path, "/tile/")
			if err == nil && !(lastLetter && same(n, good)) {
				return fmt.Errorf("%s: accepted with a bit of byte %d flipped", path, i)
			}
			data[i] ^= 1 << (i % 8)
			if err != nil {
				count++
			}
		}
	}
	fmt.Printf("%d flips refused in %d files\n", count, len(files))
	return nil
}

func main() {
	var err error
	if len(os.Args) == 5 && os.Args[1] == "many" {
		count, _ := strconv.Atoi(os.Args[3])
		bits, _ := strconv.Atoi(os.Args[4])
		if err = errors.New("many: how many?"); count > 0 {
			err = many(os.Args[2], count, bits)
		}
	} else if len(os.Args) > 1 && os.Args[1] == "flips" {
		err = flips(os.Args[2:])
	} else {
		_, err = check(os.Args[1:])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "verify:", err)
		os.Exit(1)
	}
}
