// Memory for secrets in Go's heap, which does not move. It is locked, left out of core dumps, and wiped when nothing refers to it.

package enfilade

/*
#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>

// msync refuses to invalidate locked memory.
static int is_locked(uintptr_t page, size_t len) { return msync((void *)page, len, MS_INVALIDATE) != 0 && errno == EBUSY; }
static int lock_page(uintptr_t page, size_t len) { return mlock((void *)page, len); }
static void unlock_page(uintptr_t page, size_t len) { (void)munlock((void *)page, len); }
static int advise_page(uintptr_t page, size_t len, int advice) { return madvise((void *)page, len, advice); }
static uint64_t locked_limit(void)
{
    struct rlimit limit = {0, 0};
    (void)getrlimit(RLIMIT_MEMLOCK, &limit);
    return limit.rlim_cur;
}
*/
import "C"

import (
	"os"
	"runtime"
	"sync"
	"time"
	"unsafe"
)

const (
	// Short secrets all get this size, so that they share pages. Go would also combine very small objects, and delay their finalizers.
	blockMin = 256

	collectionDelay = time.Second // after Close, so that the secrets of one task share a collection
	collectionShare = 100         // the collections that we ask for in the background take at most 1 % of the time
	lockAttempts    = 3
)

var pageSize = uintptr(os.Getpagesize())

type pageUse struct {
	secrets   int
	wasLocked bool // by the program, for example with mlockall, so it must stay locked
}

var pages = struct {
	sync.Mutex
	used    map[uintptr]*pageUse
	maySwap bool
}{used: map[uintptr]*pageUse{}}

func allowSwap(maySwap bool) {
	pages.Lock()
	defer pages.Unlock()
	pages.maySwap = maySwap
}

// lockedCopy returns a copy that is wiped when no slice of it is left.
func lockedCopy(from []byte) ([]byte, error) {
	size := blockSize(len(from))
	block := make([]byte, size)

	// Secrets that are no longer used may still hold locked pages.
	err := lockPages(&block[0], size)
	for attempt := 1; err != nil && attempt < lockAttempts; attempt++ {
		collect()
		err = lockPages(&block[0], size)
	}
	if err != nil {
		return nil, err
	}

	runtime.SetFinalizer(&block[0], func(start *byte) {
		C.explicit_bzero(unsafe.Pointer(start), C.size_t(size))
		pages.Lock()
		defer pages.Unlock()
		unlockPages(pagesOf(start, size))
		runtime.KeepAlive(start)
	})
	copy(block, from)
	return block[:len(from):len(from)], nil
}

func blockSize(length int) int {
	if length < blockMin {
		return blockMin
	}
	return length
}

// pagesOf returns the address of the block's first page, and the address after the block.
func pagesOf(start *byte, size int) (first, end uintptr) {
	address := uintptr(unsafe.Pointer(start))
	return address - address%pageSize, address + uintptr(size)
}

func lockPages(start *byte, size int) error {
	pages.Lock()
	defer pages.Unlock()
	first, end := pagesOf(start, size)
	for page := first; page < end; page += pageSize {
		if pages.used[page] == nil {
			pages.used[page] = &pageUse{wasLocked: C.is_locked(C.uintptr_t(page), C.size_t(pageSize)) != 0}
		}
		pages.used[page].secrets++
		if err := protect(page); err != nil {
			unlockPages(first, page+1)
			return err
		}
	}
	return nil
}

// maySwap follows the C library, which also reads this variable. The caller holds the lock of pages.
func maySwap() bool {
	return pages.maySwap || os.Getenv("ENFILADE_ALLOW_SWAP") == "1"
}

func protect(page uintptr) error {
	if code, err := C.advise_page(C.uintptr_t(page), C.size_t(pageSize), C.MADV_DONTDUMP); code != 0 {
		return err
	}
	if code, err := C.lock_page(C.uintptr_t(page), C.size_t(pageSize)); code != 0 && !maySwap() {
		return err
	}
	return nil
}

// The caller holds the lock of pages.
func unlockPages(first, end uintptr) {
	for page := first; page < end; page += pageSize {
		use := pages.used[page]
		use.secrets--
		if use.secrets > 0 {
			continue
		}

		delete(pages.used, page)
		C.advise_page(C.uintptr_t(page), C.size_t(pageSize), C.MADV_DODUMP)
		if !use.wasLocked {
			C.unlock_page(C.uintptr_t(page), C.size_t(pageSize))
		}
	}
}

// ---- garbage collections

var collections struct {
	sync.Mutex
	closedBytes uint64 // of the secrets that were closed since our last collection
	isScheduled bool
	lastTook    time.Duration
}

// requestCollection is called when a secret of this length was closed. An idle program might otherwise not collect for minutes. If closed
// secrets hold much of the memory that may be locked, it collects at once, because the next walk may need that memory.
func requestCollection(length int) {
	collections.Lock()
	collections.closedBytes += uint64(blockSize(length))
	isUrgent := collections.closedBytes > uint64(C.locked_limit())/8
	if !isUrgent && !collections.isScheduled {
		collections.isScheduled = true
		time.AfterFunc(collectionDelay+collectionShare*collections.lastTook, collect)
	}
	collections.Unlock()

	if isUrgent {
		collect()
	}
}

// collect runs a garbage collection, and gives the finalizers a moment to run. Another package's finalizer may block them.
func collect() {
	collections.Lock()
	collections.closedBytes, collections.isScheduled = 0, false
	collections.Unlock()

	began, finalized := time.Now(), make(chan struct{})
	runtime.GC()
	runtime.SetFinalizer(new([blockMin]byte), func(*[blockMin]byte) { close(finalized) })
	runtime.GC() // its finalizer is queued after those of the first collection
	took := time.Since(began)
	select {
	case <-finalized:
	case <-time.After(collectionDelay):
	}

	collections.Lock()
	defer collections.Unlock()
	collections.lastTook = took
}
