package alert

import (
	"fmt"
	"strings"
	"time"
	"uuid"

	"scomconnector/poller/kit/human"
)

// ID is a SCOM alert's GUID, in the byte order in which it is written.
type ID [16]byte

// ParseID reads a GUID: braces and case are ignored, dashes are optional.
func ParseID(s string) (ID, error) {
	t := strings.TrimSpace(s)
	if len(t) > 1 && t[0] == '{' && t[len(t)-1] == '}' {
		t = t[1 : len(t)-1]
	}
	id, err := uuid.Parse(t)
	if err != nil {
		return ID{}, fmt.Errorf("%q is not a GUID", human.Clip(s, 64))
	}
	return ID(id), nil
}

// String prints the GUID in lower case with dashes, as SCOM does.
func (id ID) String() string { return uuid.UUID(id).String() }

// Append appends the result of String to dst.
func (id ID) Append(dst []byte) []byte {
	dst, _ = uuid.UUID(id).AppendText(dst) // never fails
	return dst
}

// IsZero reports whether the id was never set.
func (id ID) IsZero() bool { return id == ID{} }

// Millis is a time in milliseconds since 1970, UTC, by SCOM's clock unless stated otherwise. It is
// exact for SCOM's database times, whose resolution is 3.33 ms.
type Millis int64

// MillisOf converts t to Millis, rounding down. The zero time becomes zero.
func MillisOf(t time.Time) Millis {
	if t.IsZero() {
		return 0
	}
	return Millis(t.UnixMilli())
}

// Time converts m to a time in UTC. Zero becomes the zero time.
func (m Millis) Time() time.Time {
	if m == 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(m)).UTC()
}

// Add returns m+d, in whole milliseconds.
func (m Millis) Add(d time.Duration) Millis { return m + Millis(d.Milliseconds()) }

// Sub returns the duration m-n.
func (m Millis) Sub(n Millis) time.Duration { return time.Duration(m-n) * time.Millisecond }

func (m Millis) String() string {
	if m == 0 {
		return "never"
	}
	return m.Time().Format("2006-01-02T15:04:05.000Z")
}

// Version identifies one state of one alert. SCOM keeps only the newest version.
type Version struct {
	ID           ID     `json:"ID"`
	LastModified Millis `json:"LastModified"`
	State        uint8  `json:"State"` // resolution state
}

// Supersedes reports whether v must be sent if old was the last version sent. It is false only if v
// is older than old, or the same.
func (v Version) Supersedes(old Version) bool {
	if v.LastModified != old.LastModified {
		return v.LastModified > old.LastModified
	}
	return v.State != old.State
}

// Oldest returns the earlier of two times, ignoring a zero time.
func Oldest(a, b Millis) Millis {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}
