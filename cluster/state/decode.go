package state

import (
	"errors"
	"fmt"

	"scomconnector/poller/alert"
)

// ErrUnknownCommand is wrapped by Decode, Apply, Restore and others for data in the format of a
// newer release. A node that cannot ignore the data must stop applying commands, take no snapshot,
// and report that it needs an upgrade.
var ErrUnknownCommand = errors.New("written by a newer version of this program")

// Decode is the inverse of Encode, in this and all earlier releases. Each command has exactly one
// encoding, and any other is rejected. The result shares no memory with data.
//
// Decode does not check the limits for proposals, because lowering a limit must not make an
// existing log unreadable.
func Decode(data []byte) (Command, error) {
	r := &reader{unread: data}
	if v := r.byte(); r.err == nil && v != commandVersion {
		return Command{}, fmt.Errorf("decode command of version %d: %w", v, ErrUnknownCommand)
	}

	k := opKind(r.byte())
	if r.err != nil {
		return Command{}, fmt.Errorf("decode command: %w", r.err)
	}

	codeOp, known := opCodecs[k]
	if !known {
		return Command{}, fmt.Errorf("decode command of kind %d: %w", k, ErrUnknownCommand)
	}

	c := Command{Token: r.token()}
	c.Op = codeOp(&codec{in: r}, nil)
	if c.Op.kind() != k {
		r.fail(errNumber)
	}
	if err := r.finish(); err != nil {
		return Command{}, fmt.Errorf("decode command of kind %d: %w", k, err)
	}
	return c, nil
}

func (r *reader) versions() []alert.Version {
	n := r.count(minVersionBytes)
	if n == 0 {
		return nil
	}
	vs := make([]alert.Version, 0, n)
	var prev alert.Millis
	for range n {
		v := r.version(prev)
		if r.err != nil {
			return vs
		}
		vs = append(vs, v)
		prev = v.LastModified
	}
	return vs
}

func (r *reader) previousNames() map[string]string {
	n := r.count(2)
	if n == 0 {
		return nil
	}
	m := make(map[string]string, min(n, MaxPipelines))
	last := ""
	for i := range n {
		name := r.string()
		if i > 0 && name <= last {
			r.fail(errOrder)
		}
		m[name] = r.string()
		last = name
	}
	return m
}
