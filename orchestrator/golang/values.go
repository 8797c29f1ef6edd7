// The values that the library reports, copied out of its memory.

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
	Detail            string // the factors that were met, or the reason for the failure
	DenialID          string
	RetryAfter        time.Duration // the delay that a refusing node asked for
	Took              time.Duration
	EntryIndex        uint64 // of the grant in the node's log
	LinkBody, Entry   []byte
	Receipt           string
}

// Severity says how soon a Notice needs action.
type Severity int

const (
	Note    Severity = C.ENF_NOTE    // no action, or none for weeks
	Warning Severity = C.ENF_WARNING // within days
	Urgent  Severity = C.ENF_URGENT  // within a day, or already overdue
)

// A Notice warns about something that expires soon or does not work as it should.
type Notice struct {
	Severity   Severity
	What, Name string
	When       time.Time // when it expires; zero if the notice is not about expiry
	Text       string
}

// Changed is a set of flags that say what has changed about a secret.
type Changed uint

const (
	ChangedSecret Changed = C.ENF_CHANGED_SECRET
	ChangedPolicy Changed = C.ENF_CHANGED_POLICY
	ChangedDevice Changed = C.ENF_CHANGED_DEVICE
)

// A Result describes a secret that was opened.
type Result struct {
	Length      uint64
	Generation  uint64 // another name for Version
	Expires     time.Time
	Changed     Changed // since this client last opened it
	Explanation string  // why this chain was chosen
	Version     uint64  // as the commands show it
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
	return Result{uint64(r.len), uint64(r.generation), moment(r.expires_s), Changed(r.changed), C.GoString(r.explanation), uint64(r.generation)}
}
