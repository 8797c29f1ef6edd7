// What the library tells, copied out of its memory.

package enfilade

// #include <enfilade.h>
import "C"

import (
	"time"
	"unsafe"
)

// A Visit is what happened at one member of one stage.
type Visit struct {
	Stage, Node       string
	StageNumber, Slot int    // from 1
	Result            string // "ok", or the name of the error
	Detail            string // the factors met, or why not
	DenialID          string
	RetryAfter        time.Duration // what a node that refused has named
	Took              time.Duration
	EntryIndex        uint64 // of the grant in the node's log
	LinkBody, Entry   []byte
	Receipt           string
}

// Severity says how soon somebody should act on a Notice.
type Severity int

const (
	Note    Severity = C.ENF_NOTE    // goes on by itself, or has weeks
	Warning Severity = C.ENF_WARNING // within days
	Urgent  Severity = C.ENF_URGENT  // within a day, or it is too late
)

// A Notice tells what still works and will not for long, or not as it should.
type Notice struct {
	Severity   Severity
	What, Name string
	When       time.Time // zero where that is not the matter
	Text       string
}

// Changed is a set of the things that a secret rests on.
type Changed uint

const (
	ChangedSecret Changed = C.ENF_CHANGED_SECRET
	ChangedPolicy Changed = C.ENF_CHANGED_POLICY
	ChangedDevice Changed = C.ENF_CHANGED_DEVICE
)

// A Result is what is known of a secret that was opened.
type Result struct {
	Length      uint64
	Generation  uint64 // grows with every sealing
	Expires     time.Time
	Changed     Changed // since this client last opened it
	Explanation string  // why this chain was chosen
}

func moment(seconds C.int64_t) time.Time {
	if seconds == 0 {
		return time.Time{}
	}
	return time.Unix(int64(seconds), 0)
}

func visitFrom(v *C.struct_enf_visit) Visit {
	return Visit{
		Stage: C.GoString(v.stage), Node: C.GoString(v.node), StageNumber: int(v.stage_number), Slot: int(v.slot),
		Result: C.GoString(C.enf_error_name(v.result)), Detail: C.GoString(v.detail), DenialID: C.GoString(v.denial_id),
		RetryAfter: time.Duration(v.retry_after_ms) * time.Millisecond,
		Took:       time.Duration(float64(v.milliseconds) * float64(time.Millisecond)), EntryIndex: uint64(v.entry_index),
		LinkBody: C.GoBytes(unsafe.Pointer(v.link_body), C.int(v.link_body_len)),
		Entry:    C.GoBytes(unsafe.Pointer(v.entry), C.int(v.entry_len)),
		Receipt:  C.GoStringN(v.receipt, C.int(v.receipt_len)),
	}
}

func noticeFrom(n *C.struct_enf_notice) Notice {
	return Notice{Severity(n.severity), C.GoString(n.what), C.GoString(n.name), moment(n.when_s), C.GoString(n.text)}
}

func resultFrom(r *C.struct_enf_result) Result {
	return Result{uint64(r.len), uint64(r.generation), moment(r.expires_s), Changed(r.changed), C.GoString(r.explanation)}
}
