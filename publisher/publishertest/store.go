package publishertest

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"time"
)

// Event is one recorded event.
type Event struct {
	ExternalID      string
	LastModified    string // custom_info.scom.lastModified as posted; with Lightweight, to the millisecond
	ResolutionState int    // custom_info.scom.resolutionState, or -1
	Severity        int
	Request         int // Counts.Requests when it was recorded: its request's number, unless requests overlap
	At              time.Time
	Body            []byte // nil with Lightweight
	Target          string // the request's path and query, for receivers where they are part of the event
}

// eventID is the compact form of an external_id: the bytes of a GUID, or a hash of any other text.
type eventID [16]byte

// version identifies one version of an alert. Two events with the same version are duplicates,
// provided that they have a lastModified.
type version struct {
	id       eventID
	modified int64 // see millisOrHash
	state    int16
}

// compactEvent is one recorded event. It is small, because a benchmark records millions.
type compactEvent struct {
	version
	severity    int8
	isDuplicate bool
	request     int32
	previous    int32 // the previous event with this id, as its index in rows plus 1; 0 if there is none
	at          int64 // Unix nanoseconds
}

// store holds a Receiver's recorded events. The Receiver's mu guards it.
type store struct {
	lightweight    bool
	expectedEvents int
	rows           []compactEvent
	full           []Event            // the same events in full; empty if lightweight
	latest         map[eventID]int32  // index in rows of the last event with each id
	names          map[eventID]string // the external_ids that are not GUIDs
}

func (s *store) reset() {
	s.rows = make([]compactEvent, 0, s.expectedEvents)
	s.full = nil
	s.latest = make(map[eventID]int32, s.expectedEvents)
	s.names = map[eventID]string{}
}

// add records one event, and reports whether it is a duplicate. An event without SCOM's
// lastModified, such as a heartbeat, repeats by design and is never a duplicate.
func (s *store) add(e *scannedEvent, request int, now time.Time) (isDuplicate bool) {
	v := version{id: s.registerID(e.externalID), modified: millisOrHash(e.lastModified), state: int16(e.resolutionState)}
	previous := int32(0)
	if i, known := s.latest[v.id]; known {
		previous = i + 1
	}
	for i := previous; i > 0 && !isDuplicate && len(e.lastModified) > 0; i = s.rows[i-1].previous {
		isDuplicate = s.rows[i-1].version == v
	}

	s.latest[v.id] = int32(len(s.rows))
	s.rows = append(s.rows, compactEvent{
		version:     v,
		severity:    int8(e.severity),
		isDuplicate: isDuplicate,
		request:     int32(request),
		previous:    previous,
		at:          now.UnixNano(),
	})
	if !s.lightweight {
		s.full = append(s.full, Event{
			ExternalID: unquote(e.externalID), LastModified: unquote(e.lastModified), ResolutionState: e.resolutionState,
			Severity: e.severity, Request: request, At: now, Body: bytes.Clone(e.raw), Target: e.target,
		})
	}
	return isDuplicate
}

func (s *store) event(i int) Event {
	if !s.lightweight {
		return s.full[i]
	}
	r := s.rows[i]
	name, ok := s.names[r.id]
	if !ok {
		digits := hex.EncodeToString(r.id[:])
		name = digits[:8] + "-" + digits[8:12] + "-" + digits[12:16] + "-" + digits[16:20] + "-" + digits[20:]
	}
	modified := ""
	if r.modified > noTime {
		modified = time.UnixMilli(r.modified).UTC().Format(millisLayout)
	}
	return Event{
		ExternalID: name, LastModified: modified, ResolutionState: int(r.state),
		Severity: int(r.severity), Request: int(r.request), At: time.Unix(0, r.at),
	}
}

// registerID is like idOf, but also stores an external_id that is not a GUID, because its hash
// cannot be reversed.
func (s *store) registerID(external []byte) eventID {
	k, ok := parseGUID(external)
	if ok {
		return k
	}
	k = hashID(external)
	if _, known := s.names[k]; !known {
		s.names[k] = unquote(external)
	}
	return k
}

func (s *store) idOf(external string) eventID {
	if k, ok := parseGUID([]byte(external)); ok {
		return k
	}
	return hashID([]byte(external))
}

func hashID(b []byte) eventID {
	sum := sha256.Sum256(b)
	return eventID(sum[:16])
}

// parseGUID parses a GUID in the form that SCOM prints: in lower case, with hyphens and without
// braces.
func parseGUID(text []byte) (parsed eventID, ok bool) {
	if len(text) != 36 || text[8] != '-' || text[13] != '-' || text[18] != '-' || text[23] != '-' {
		return parsed, false
	}
	n := 0
	for i := 0; i < 36; {
		if text[i] == '-' {
			i++
			continue
		}
		hi := nibble(text[i])
		lo := nibble(text[i+1])
		if hi > 15 || lo > 15 {
			return parsed, false
		}
		parsed[n] = hi<<4 | lo
		n++
		i += 2
	}
	return parsed, true
}

func nibble(c byte) byte {
	switch {
	case c >= '0' && c <= '9':
		return c - '0'
	case c >= 'a' && c <= 'f':
		return c - 'a' + 10
	}
	return 255
}

const millisLayout = "2006-01-02T15:04:05.000Z"

// noTime is a value in milliseconds that lies far before any time from SCOM.
const noTime = -1 << 44

// millisOrHash returns a time as Unix milliseconds. Any other text becomes a hash at or below
// noTime.
func millisOrHash(b []byte) int64 {
	if t, err := time.Parse(time.RFC3339Nano, string(b)); err == nil {
		return t.UnixMilli()
	}
	h := hashID(b)
	return noTime - int64(binary.BigEndian.Uint64(h[:])>>2)
}
