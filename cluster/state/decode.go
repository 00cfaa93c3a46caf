package state

import (
	"errors"
	"fmt"
)

// ErrUnknownCommand is wrapped by Decode, Apply, Restore and others for data in the format of a
// newer release. A node that cannot ignore the data must stop applying commands, take no snapshot,
// and report that it needs an upgrade.
var ErrUnknownCommand = errors.New("written by a newer version of this program")

// Decode is the inverse of Encode. It also reads the commands of all earlier releases, as the ops
// that replace them. The result shares no memory with data.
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

	c := Command{Token: r.token()}
	if codeOp, known := opCodecs[k]; known {
		c.Op = codeOp(&codec{in: r}, nil)
	} else if decodeOld, known := oldOps[k]; known {
		c.Op = decodeOld(&codec{in: r})
	} else {
		return Command{}, fmt.Errorf("decode command of kind %d: %w", k, ErrUnknownCommand)
	}
	if err := r.finish(); err != nil {
		return Command{}, fmt.Errorf("decode command of kind %d: %w", k, err)
	}
	if op, ok := c.Op.(NoteLogon); ok && op.Event == oldLogonBegun {
		c.Op = obsolete{}
	}
	return c, nil
}

func (r *reader) previousNames() map[string]string {
	n := r.count(2)
	if n == 0 {
		return nil
	}
	m := make(map[string]string, min(n, MaxPipelines))
	for range n {
		name := r.string()
		m[name] = r.string()
	}
	return m
}
