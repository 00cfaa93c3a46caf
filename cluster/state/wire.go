package state

import (
	"bytes"
	"encoding/binary"
	"errors"
	"time"

	"scomconnector/poller/alert"
)

// These errors describe damaged data.
var (
	errShort    = errors.New("it ends too early")
	errTrailing = errors.New("bytes follow its end")
	errNumber   = errors.New("a number is out of range")
	errOrder    = errors.New("a list is not in its order")
)

func appendString[T string | []byte](dst []byte, s T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

func appendStrings(dst []byte, ss []string) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(ss)))
	for _, s := range ss {
		dst = appendString(dst, s)
	}
	return dst
}

func appendID(dst []byte, id alert.ID) []byte { return append(dst, id[:]...) }

func appendByte[T ~byte](dst []byte, c T) []byte { return append(dst, byte(c)) }

func appendBool(dst []byte, b bool) []byte {
	if b {
		return append(dst, 1)
	}
	return append(dst, 0)
}

func appendTime(dst []byte, t time.Time) []byte {
	dst = binary.AppendVarint(dst, t.Unix())
	return binary.AppendUvarint(dst, uint64(t.Nanosecond()))
}

func appendMillis(dst []byte, m alert.Millis) []byte { return binary.AppendVarint(dst, int64(m)) }

func appendToken(dst []byte, t Token) []byte {
	return binary.AppendUvarint(appendEpoch(dst, t.Epoch), t.Term)
}

func appendEpoch(dst []byte, e Epoch) []byte {
	return appendString(binary.AppendUvarint(dst, e.Number), e.Node)
}

// appendVersion appends v in about 19 bytes. The versions of one command have similar times, so the
// time is written as the difference from prev.
func appendVersion(dst []byte, v alert.Version, prev alert.Millis) []byte {
	dst = append(dst, v.ID[:]...)
	dst = appendMillis(dst, v.LastModified-prev)
	return append(dst, v.State)
}

func appendSingleVersion(dst []byte, v alert.Version) []byte { return appendVersion(dst, v, 0) }

const minVersionBytes = 16 + 1 + 1

// reader decodes values from the front of a buffer. After the first error it returns zero values,
// so that callers need to check err only once, at the end. It rejects a length that exceeds the
// remaining bytes, so damaged data cannot cause a huge allocation.
type reader struct {
	unread []byte
	err    error
}

func (r *reader) fail(err error) {
	if r.err == nil {
		r.err = err
	}
	r.unread = nil
}

// finish returns the first error, or errTrailing if bytes are left.
func (r *reader) finish() error {
	if r.err == nil && len(r.unread) > 0 {
		r.fail(errTrailing)
	}
	return r.err
}

func (r *reader) byte() byte {
	if len(r.unread) == 0 {
		r.fail(errShort)
		return 0
	}
	c := r.unread[0]
	r.unread = r.unread[1:]
	return c
}

func (r *reader) bool() bool {
	c := r.byte()
	if c > 1 {
		r.fail(errNumber)
	}
	return c == 1
}

func (r *reader) uvarint() uint64 {
	n, size := binary.Uvarint(r.unread)
	if !r.consumeNumber(size) {
		return 0
	}
	return n
}

func (r *reader) varint() int64 {
	n, size := binary.Varint(r.unread)
	if !r.consumeNumber(size) {
		return 0
	}
	return n
}

// consumeNumber skips a varint whose size package binary reported. It fails if the varint was
// truncated or overflowed.
func (r *reader) consumeNumber(size int) bool {
	if size == 0 {
		r.fail(errShort)
		return false
	}
	if size < 0 {
		r.fail(errNumber)
		return false
	}
	r.unread = r.unread[size:]
	return true
}

// count reads the length of a list whose elements take at least minBytes each.
func (r *reader) count(minBytes int) int {
	n := r.uvarint()
	if n > uint64(len(r.unread)/minBytes) {
		r.fail(errShort)
		return 0
	}
	return int(n)
}

func (r *reader) raw(n int) []byte {
	if n > len(r.unread) {
		r.fail(errShort)
		return nil
	}
	b := r.unread[:n]
	r.unread = r.unread[n:]
	return b
}

func (r *reader) skipRest() { r.unread = nil }

// bytes returns a copy, because the log may reuse its buffer. It returns nil for an empty value.
func (r *reader) bytes() []byte {
	b := r.raw(r.count(1))
	if len(b) == 0 {
		return nil
	}
	return bytes.Clone(b)
}

func (r *reader) string() string { return string(r.raw(r.count(1))) }

func (r *reader) strings() []string {
	n := r.count(1)
	if n == 0 {
		return nil
	}
	ss := make([]string, 0, min(n, maxAlarmKinds)) // capped, because a string header is 16 times the shortest encoding
	for range n {
		ss = append(ss, r.string())
	}
	return ss
}

func (r *reader) id() alert.ID {
	var id alert.ID
	copy(id[:], r.raw(len(id)))
	return id
}

func (r *reader) millis() alert.Millis {
	m := alert.Millis(r.varint())
	if m < minMillis || m > maxMillis {
		r.fail(errNumber)
		return 0
	}
	return m
}

func (r *reader) time() time.Time {
	sec := r.varint()
	nsec := r.uvarint()
	if nsec >= 1e9 || sec < int64(minMillis/1000) || sec > int64(maxMillis/1000) {
		r.fail(errNumber)
		return time.Time{}
	}
	return time.Unix(sec, int64(nsec)).UTC()
}

func (r *reader) token() Token {
	return Token{Epoch: r.epoch(), Term: r.uvarint()}
}

func (r *reader) epoch() Epoch { return Epoch{Number: r.uvarint(), Node: r.string()} }

func (r *reader) uint64() uint64 {
	b := r.raw(8)
	if len(b) < 8 {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}

func (r *reader) version(prev alert.Millis) alert.Version {
	v := alert.Version{ID: r.id()}
	// The sum may overflow, but the wrapped result is then out of bounds, and is rejected below.
	v.LastModified = prev + alert.Millis(r.varint())
	v.State = r.byte()
	if v.LastModified < minMillis || v.LastModified > maxMillis {
		r.fail(errNumber)
	}
	return v
}

func (r *reader) singleVersion() alert.Version { return r.version(0) }

func (r *reader) outcome() RequestOutcome {
	o := RequestOutcome(r.byte())
	if o < RequestDone || o > RequestRejected {
		r.fail(errNumber)
	}
	return o
}
