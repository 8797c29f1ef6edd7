// The Go package in the situations in which bindings break. ../go_test.py makes the network and sets the environment.
package workload

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/big"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"enfilade"
)

const plain = "open sesame"

var background = context.Background()
var patiently = enfilade.Wait(time.Minute)

func init() {
	if err := enfilade.Setup(enfilade.Process{AllowDebuggers: true}); err != nil { // or /proc/self would be root's
		panic(err)
	}
}

func open(t *testing.T, variable string) *enfilade.Client {
	t.Helper()
	client, err := enfilade.Open(os.Getenv(variable))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

func opens(t *testing.T, client *enfilade.Client, options ...enfilade.Option) enfilade.Result {
	t.Helper()
	secret, err := client.Unseal(background, "unlock", append(options, patiently)...)
	if err != nil {
		t.Error(err)
		return enfilade.Result{}
	}
	defer secret.Close()
	got := ""
	if err := secret.Use(func(data []byte) error { got = string(data); return nil }); err != nil || got != plain {
		t.Errorf("opened %q, %v", got, err)
	}
	return secret.Result
}

func is(t *testing.T, err error, kinds ...error) *enfilade.Error {
	t.Helper()
	var failure *enfilade.Error
	if !errors.As(err, &failure) {
		t.Fatalf("%v is no Error", err)
	}
	for _, kind := range kinds {
		if !errors.Is(err, kind) {
			t.Fatalf("%q is not %q", err, kind)
		}
	}
	return failure
}

// hang stops the only node of the last stage, so that no walk ends by itself.
func hang(t *testing.T) (thaw func()) {
	pid, err := strconv.Atoi(os.Getenv("LAST_NODE"))
	if err != nil || pid <= 1 || syscall.Kill(pid, syscall.SIGSTOP) != nil {
		t.Fatal("LAST_NODE names no process")
	}
	thaw = func() { syscall.Kill(pid, syscall.SIGCONT) }
	t.Cleanup(thaw)
	return thaw
}

func descriptors() int {
	entries, _ := os.ReadDir("/proc/self/fd")
	return len(entries)
}

func until(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("never: " + what)
		}
	}
}

func TestASecretWithItsVisits(t *testing.T) {
	client := open(t, "CONFIG")
	var last enfilade.Visit
	result := opens(t, client, enfilade.OnVisit(func(v enfilade.Visit) { last = v }))
	got := fmt.Sprintln(client.Names(), result.Length, result.Generation, result.Expires.After(time.Now()), last.Stage, last.Node,
		last.StageNumber, last.Result, strings.HasPrefix(last.Receipt, "c2sp.org/tlog-proof"), len(last.Entry) > 0)
	if got != "[unlock] 11 1 true final n3 2 ok true true\n" {
		t.Fatal(got)
	}
}

func TestASecretOutlivesItsClientButNotClose(t *testing.T) {
	client := open(t, "CONFIG")
	secret, err := client.Unseal(background, "unlock", patiently)
	if err != nil {
		t.Fatal(err)
	}
	client.Close()
	if said := fmt.Sprintf("%v %+v %#v %s", secret, secret, secret, secret); strings.Contains(said, "sesame") {
		t.Fatal(said)
	}
	if err := secret.Use(func(data []byte) error { return errors.New(string(data)) }); err.Error() != plain {
		t.Fatal(err)
	}
	secret.Close()
	secret.Close()
	is(t, secret.Use(func([]byte) error { return nil }), enfilade.ErrUsage)
	_, err = client.Unseal(background, "unlock")
	is(t, err, enfilade.ErrUsage)
}

func memoryAt(t *testing.T, address uintptr, length int) string {
	t.Helper()
	memory, err := os.Open("/proc/self/mem")
	if err != nil {
		t.Fatal(err)
	}
	defer memory.Close()
	got := make([]byte, length)
	if _, err := memory.ReadAt(got, int64(address)); err != nil {
		t.Fatal(err)
	}
	return string(got)
}

// isProtected reports whether the kernel has the page locked and leaves it out of core dumps.
func isProtected(address uintptr) bool {
	maps, _ := os.ReadFile("/proc/self/smaps")
	for _, found := range regexp.MustCompile(`(?ms)^([0-9a-f]+)-([0-9a-f]+) .*?^VmFlags:([^\n]*)`).FindAllStringSubmatch(string(maps), -1) {
		start, _ := strconv.ParseUint(found[1], 16, 64)
		end, _ := strconv.ParseUint(found[2], 16, 64)
		if start <= uint64(address) && uint64(address) < end {
			return strings.Contains(found[3], " lo ") && strings.Contains(found[3], " dd ")
		}
	}
	return false
}

func closedSlice(t *testing.T, client *enfilade.Client) (kept []byte) {
	t.Helper()
	secret, err := client.Unseal(background, "unlock", patiently)
	if err != nil {
		t.Fatal(err)
	}
	defer secret.Close()
	secret.Use(func(data []byte) error { kept = data; return nil })
	return kept
}

func TestASliceThatOutlivesItsSecretHasTheTrueValue(t *testing.T) {
	client := open(t, "CONFIG")
	kept := closedSlice(t, client)[5:]
	dropped := uintptr(unsafe.Pointer(&closedSlice(t, client)[5]))
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // so only the collections that Close asks for run
	isWiped := func(address uintptr) func() bool {
		return func() bool { return memoryAt(t, address, 6) != "sesame" }
	}

	until(t, "a secret without a slice is wiped", isWiped(dropped))
	address := uintptr(unsafe.Pointer(&kept[0]))
	if !isProtected(address) || string(kept) != "sesame" {
		t.Fatalf("the slice has %q, or is not locked", kept)
	}

	runtime.GC()
	until(t, "it is wiped after its last slice", isWiped(address))
}

// go_test.py repeats this with 64 KiB of locked memory.
func TestClosedSecretsMakeRoom(t *testing.T) {
	client := open(t, "MORE")
	for i := 0; i < 12; i++ {
		secrets, err := client.UnsealMany(background, []string{"long", "settings#user", "unlock"}, patiently)
		if err != nil || secrets["long"].Length != 8192 {
			t.Fatal(i, err)
		}
		secrets.Close()
	}
}

func TestFields(t *testing.T) {
	client, visits := open(t, "MORE"), 0
	valueOf := func(s *enfilade.Secret) string {
		return s.Use(func(data []byte) error { return errors.New(string(data)) }).Error()
	}
	user, err := client.Unseal(background, "settings#user", patiently)
	if err != nil || valueOf(user) != "shop" || user.Length != 4 || user.Version != 1 {
		t.Fatal(user, err)
	}

	count := enfilade.OnVisit(func(v enfilade.Visit) {
		if v.Stage == "final" && v.Result == "ok" {
			visits++
		}
	})
	both, err := client.UnsealMany(background, []string{"settings#user", "settings#/db/port"}, count, patiently)
	if err != nil || valueOf(both["settings#user"])+valueOf(both["settings#/db/port"]) != "shop5432" || visits != 1 {
		t.Fatal(both, visits, err)
	}

	_, err = client.UnsealMany(background, []string{"unlock", "settings#host"}, patiently)
	if is(t, err, enfilade.ErrUsage).Secret != "settings" || errors.Is(err, enfilade.ErrNotFound) {
		t.Fatal(err)
	}
}

func TestMissingSecretsHaveTheirOwnError(t *testing.T) {
	client := open(t, "CONFIG")
	_, err := client.UnsealMany(background, []string{"first", "unlock", "second#x"}, enfilade.OnVisit(func(v enfilade.Visit) { t.Error(v.Node) }))
	if got := fmt.Sprint(is(t, err, enfilade.ErrNotFound, enfilade.ErrUsage).Missing()); got != "[first second]" {
		t.Fatal(got)
	}
	_, err = client.Unseal(background, "first")
	if got := fmt.Sprint(is(t, err, enfilade.ErrNotFound).Missing()); got != "[first]" {
		t.Fatal(got)
	}
	if _, err = client.Unseal(background, "unlock", enfilade.Chain("/nonexistent")); err == nil || errors.Is(err, enfilade.ErrNotFound) {
		t.Fatal(err)
	}
}

func TestANotice(t *testing.T) {
	notices := map[string]enfilade.Notice{}
	opens(t, open(t, "FORGETFUL"), enfilade.OnNotice(func(n enfilade.Notice) { notices[n.What] = n }))
	if n := notices["state"]; !strings.Contains(n.Text, "client.yaml/state") || !n.When.IsZero() || n.Severity < enfilade.Note {
		t.Fatal(notices)
	}
}

func TestIntoAPipe(t *testing.T) {
	reading, writing, _ := os.Pipe()
	defer reading.Close()
	result, err := open(t, "CONFIG").UnsealTo(background, "unlock", writing, patiently)
	writing.Close()
	if got, _ := io.ReadAll(reading); err != nil || string(got) != plain || result.Length != 11 {
		t.Fatal(got, result, err)
	}
	_, err = open(t, "CONFIG").UnsealTo(background, "unlock", writing)
	is(t, err, enfilade.ErrUsage)
}

func TestKeysThatStayInTheHSM(t *testing.T) {
	client := open(t, "KEYS")
	for algorithm, name := range map[x509.SignatureAlgorithm]string{x509.ECDSAWithSHA256: "sign", x509.ECDSAWithSHA384: "p384",
		x509.PureEd25519: "ed25519", x509.SHA512WithRSA: "rsa2048", x509.SHA256WithRSAPSS: "rsa2048"} {
		signer, err := client.Signer(background, name, patiently)
		if err != nil {
			t.Fatal(algorithm, err)
		}
		draft := &x509.Certificate{SerialNumber: big.NewInt(1), IsCA: true, BasicConstraintsValid: true, SignatureAlgorithm: algorithm}
		der, err := x509.CreateCertificate(rand.Reader, draft, draft, signer.Public(), signer)
		if err != nil {
			t.Fatal(algorithm, err)
		}
		if certificate, err := x509.ParseCertificate(der); err != nil || certificate.CheckSignatureFrom(certificate) != nil {
			t.Fatal("the certificate does not hold", algorithm, err)
		}
	}
	_, err := client.Sign(background, "sign", nil)
	is(t, err, enfilade.ErrUsage)
	secret, err := client.Decrypt(background, "decrypt", []byte(os.Getenv("JWE")), patiently)
	if err != nil {
		t.Fatal(err)
	}
	defer secret.Close()
	if err := secret.Use(func(data []byte) error { return errors.New(string(data)) }); err.Error() != "for the HSM" {
		t.Fatal(err)
	}
}

func TestADenialHasItsFields(t *testing.T) {
	_, err := open(t, "STRANGER").Unseal(background, "unlock")
	e := is(t, err, enfilade.ErrDenied)
	got := fmt.Sprintln(e.Name, e.ExitCode, e.Retry, e.Stage, e.Node, e.DenialID, errors.Is(err, enfilade.ErrUnavailable))
	if !regexp.MustCompile(`^device 3 false gate n[12] [0-9a-f]{32} false\n$`).MatchString(got) {
		t.Fatal(got)
	}
}

func TestNeeds(t *testing.T) {
	client, nodes := open(t, "CONFIG"), ""
	opens(t, client, enfilade.Need("avoid_regions", "west", "south"), enfilade.OnVisit(func(v enfilade.Visit) { nodes += v.Node }))
	if strings.Contains(nodes, "n1") || !strings.Contains(nodes, "n2") {
		t.Fatal(nodes)
	}
	for _, wrong := range []enfilade.Option{
		enfilade.Need("colour", "blue"), enfilade.Reason("a\x00b"), enfilade.Chain("a\x00b"),
		enfilade.Need("avoid_regions", "west\x00east"),
	} {
		_, err := client.Unseal(background, "unlock", wrong)
		is(t, err, enfilade.ErrUsage)
	}
}

func TestEachGoroutineGetsItsOwnWords(t *testing.T) {
	var all sync.WaitGroup
	for i := 0; i < 200; i++ {
		all.Add(1)
		go func(path string) {
			defer all.Done()
			if _, err := enfilade.Open(path); err == nil || !strings.Contains(err.Error(), path) {
				t.Error(path, err)
			}
		}(fmt.Sprintf("/nonexistent/%d.yaml", i))
	}
	all.Wait()
}

func TestADeadlineNamesWhoHangs(t *testing.T) {
	client := open(t, "CONFIG")
	opens(t, client)
	hang(t)
	ctx, cancel := context.WithTimeout(background, 8*time.Second) // enough to reach the last stage
	defer cancel()
	_, err := client.Unseal(ctx, "unlock")
	if e := is(t, err, enfilade.ErrUnavailable); !strings.Contains(e.Text, "n3") || !e.Retry {
		t.Fatalf("%#v", e)
	}
	if ctx.Err() != nil {
		is(t, err, context.DeadlineExceeded)
	}
	for i := 0; i < 150; i++ { // the library's timer sometimes fires before the context's
		ctx, cancel = context.WithTimeout(background, 20*time.Millisecond+time.Duration(i)*7*time.Microsecond)
		if _, err = client.Unseal(ctx, "unlock"); is(t, err).Name == "deadline" {
			is(t, err, context.DeadlineExceeded)
		}
		cancel()
	}
	ctx, cancel = context.WithTimeout(background, 100*time.Millisecond)
	defer cancel()
	_, err = client.Unseal(ctx, "unlock", enfilade.Wait(enfilade.Forever))
	is(t, err, context.DeadlineExceeded)
}

func TestCancel(t *testing.T) {
	client, thaw := open(t, "CONFIG"), hang(t)
	ctx, cancel := context.WithCancel(background)
	defer cancel()
	for i := 0; i < 2; i++ { // during, and before
		_, err := client.Unseal(ctx, "unlock", enfilade.OnVisit(func(enfilade.Visit) { cancel() }))
		is(t, err, context.Canceled, enfilade.ErrCancelled)
	}
	thaw()
	opens(t, client)
}

func TestAPanicOfACallbackArrives(t *testing.T) {
	client, thaw := open(t, "CONFIG"), hang(t)
	defer func() {
		if got := recover(); got != "mine" {
			t.Fatal(got)
		}
		thaw()
		opens(t, client)
	}()
	client.Unseal(background, "unlock", enfilade.OnVisit(func(enfilade.Visit) { panic("mine") }))
}

func TestCallsWaitWithoutThreadsUntilClose(t *testing.T) {
	const count = 100
	files, threads := descriptors(), pprof.Lookup("threadcreate").Count()
	client, ends := open(t, "CONFIG"), make(chan error)
	hang(t)
	stacks := make([]byte, 1<<20)
	for i := 1; i <= count; i++ {
		go func() { _, err := client.Unseal(background, "unlock", patiently); ends <- err }()
		if i%5 == 0 { // in small groups: a call into C that is held up for a moment gets a thread too
			until(t, "they wait in Go's poller", func() bool { return strings.Count(string(stacks[:runtime.Stack(stacks, true)]), "[IO wait") >= i })
		}
	}
	if more := pprof.Lookup("threadcreate").Count() - threads; more > count/4 {
		t.Errorf("%d more threads", more)
	}
	client.Close()
	for i := 0; i < count; i++ {
		is(t, <-ends, enfilade.ErrCancelled)
	}
	until(t, "no descriptor stays open", func() bool { return descriptors() <= files })
}

func TestGoroutinesShareAClient(t *testing.T) {
	client := open(t, "CONFIG")
	var all sync.WaitGroup
	for i := 0; i < 8; i++ {
		all.Add(1)
		go func() { defer all.Done(); opens(t, client, enfilade.ApprovalWait(0)); runtime.GC() }()
	}
	all.Wait()
}

func TestANewGenerationIsAnnounced(t *testing.T) { // the last one: it changes the network
	client := open(t, "CONFIG")
	opens(t, client)
	if err := os.Rename(os.Getenv("NEXT_ENVELOPE"), os.Getenv("ITS_PLACE")); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(background, time.Minute)
	defer cancel()
	if changed, err := client.Watch(ctx, "unlock", enfilade.Warm()); changed != enfilade.ChangedSecret || opens(t, client).Generation != 2 {
		t.Fatal(changed, err)
	}

	// The client has seen version 2 by now, but a caller that holds version 1 has not.
	if version, err := client.WatchFrom(ctx, "unlock", 1); version != 2 {
		t.Fatal(version, err)
	}
	changed, err := open(t, "MORE").WatchMany(ctx, map[string]uint64{"unlock": 1, "settings#user": 1, "long": 0})
	if fmt.Sprint(changed) != "map[long:1 unlock:2]" {
		t.Fatal(changed, err)
	}
}

func TestAKeyIsNoSecret(t *testing.T) {
	client := open(t, "KEYS")
	_, err := client.Unseal(background, "sign", patiently)
	is(t, err, enfilade.ErrUsage)
	_, err = client.UnsealMany(background, []string{"unlock", "decrypt"}, patiently)
	if failure := is(t, err, enfilade.ErrUsage); failure.Secret != "decrypt" {
		t.Errorf("%v is about %q", err, failure.Secret)
	}
}

func TestSeveralSecrets(t *testing.T) {
	client := open(t, "MORE")
	secrets, err := client.UnsealMany(background, []string{"long", "unlock", "long"}, patiently)
	if err != nil || len(secrets) != 2 || secrets["long"].Length != 8192 {
		t.Fatal(secrets, err)
	}
	got := ""
	read := func(data []byte) error { got = string(data); return nil }
	if err := secrets["unlock"].Use(read); err != nil || got != plain {
		t.Errorf("opened %q, %v", got, err)
	}
	secrets.Close()
	is(t, secrets["unlock"].Use(read), enfilade.ErrUsage)
	_, err = client.UnsealMany(background, []string{"unlock", "unknown"})
	if failure := is(t, err, enfilade.ErrUsage); failure.Secret != "unknown" {
		t.Errorf("%v is about %q", err, failure.Secret)
	}
	_, err = client.UnsealMany(background, nil)
	is(t, err, enfilade.ErrUsage)
}
