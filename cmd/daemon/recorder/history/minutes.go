package history

import (
	"maps"
	"slices"
	"time"
)

// Minute is how a minute went for the cluster.
type Minute struct {
	At                    time.Time
	Level                 Level // the worst in it
	Stopped, Degraded     int   // seconds
	Leaders               []string
	Delivered, Held, Late int
	Delay                 time.Duration // the longest
	Settings              uint16        // lower bits of their version
	Cause                 string        // several are separated by Then
}

// Since is when the history begins; zero: there is none.
func (b *Book) Since() time.Time { return b.first() }

func (b *Book) first() time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	first := uint32(0)
	for _, r := range b.rings() {
		for m := r.newest - min(r.newest, slots-1); m != 0 && m <= r.newest; m++ {
			if r.at(m).minute != 0 {
				if first == 0 || m < first {
					first = m
				}
				break
			}
		}
	}
	if first == 0 {
		return time.Time{}
	}
	return timeOf(first)
}

// rings are this node's own and then the copies. b.mu is held.
func (b *Book) rings() []*ring {
	return slices.AppendSeq([]*ring{b.own}, maps.Values(b.others))
}

// Minutes are those from one time to another, which is not included, oldest first. A minute in which no node ran is Unknown.
func (b *Book) Minutes(from, to time.Time) []Minute {
	b.mu.Lock()
	defer b.mu.Unlock()
	var all []Minute
	for m := minuteOf(from); m < minuteOf(to); m++ {
		all = append(all, b.minute(m))
	}
	return all
}

// word is how much a node's row says about the cluster.
func word(node, leader string) int {
	switch leader {
	case "":
		return 1
	case node:
		return 3
	}
	return 2
}

// minute joins what the nodes say. b.mu is held.
func (b *Book) minute(m uint32) Minute {
	out := Minute{At: timeOf(m)}
	best := 0
	add := func(node string, r *ring) {
		x := r.at(m)
		if x.minute == 0 {
			return
		}
		out.Delivered += int(x.delivered)
		out.Held += int(x.held)
		out.Late += int(x.late)
		out.Delay = max(out.Delay, time.Duration(x.delay)*time.Millisecond)
		leader := r.texts[x.leader]
		w := word(node, leader)
		if w < best {
			return
		}
		if w > best {
			best, out.Leaders, out.Stopped, out.Degraded, out.Cause, out.Level = w, nil, 0, 0, "", Unknown
		}
		if leader != "" && !slices.Contains(out.Leaders, leader) {
			out.Leaders = append(out.Leaders, leader)
			slices.Sort(out.Leaders)
		}
		level := OK
		switch {
		case x.stopped > 0:
			level = Stopped
		case x.degraded > 0:
			level = Degraded
		}
		if level > out.Level {
			out.Level, out.Cause = level, r.texts[x.cause]
		}
		out.Stopped, out.Degraded, out.Settings = max(out.Stopped, int(x.stopped)), max(out.Degraded, int(x.degraded)), max(out.Settings, x.settings)
	}
	add(b.node, b.own)
	for node, r := range b.others {
		add(node, r)
	}
	return out
}
