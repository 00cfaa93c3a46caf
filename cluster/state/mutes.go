package state

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/kit/hostname"
)

// Mute keeps alerts or alarms from being sent for a while. Package mute says what its fields mean.
type Mute struct {
	ID              string
	From, Until     time.Time
	Host            string
	Alert           string
	Destination     string
	SettingsVersion uint64 // the version in which Destination had this name
	All, Alarms     bool
	By, Comment     string

	Object        string
	AtEndMonitors bool
	Hosts         hostname.List
	// Revision counts how often Until was moved to a later time.
	Revision uint64
}

// Supersedes reports whether m's end replaces that of another copy of the same mute.
func (m Mute) Supersedes(other Mute) bool {
	if m.Revision != other.Revision {
		return m.Revision > other.Revision
	}
	return m.Until.Before(other.Until)
}

// MuteRetention is how long a mute is kept after its end.
const MuteRetention = 7 * 24 * time.Hour

// SetMute removes the mutes that ended before ForgetBefore, and then adds Mute if it has an ID. If
// that ID exists, the op can only change Until: the higher Revision wins, and then the earlier end.
// The op may therefore be repeated, and the two sides of a pair can merge in any order.
type SetMute struct {
	Mute
	ForgetBefore time.Time // zero removes nothing
}

// muteList is a list of at most maxMutes mutes, sorted by ID. It is copied on write.
type muteList []Mute

// Mutes lists all mutes, including ended ones. The caller must not change the list. Each change
// allocates a new list, so the caller can detect changes by the address of the first element.
func (s *State) Mutes() []Mute {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.mutes
}

// Mute returns the mute with this ID, even if it has ended.
func (s *State) Mute(id string) (m Mute, ok bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	i, ok := s.mutes.find(id)
	if !ok {
		return Mute{}, false
	}
	return s.mutes[i], true
}

func (ms muteList) find(id string) (int, bool) {
	return slices.BinarySearchFunc(ms, id, func(m Mute, id string) int { return strings.Compare(m.ID, id) })
}

func (ms *muteList) set(op SetMute) (Result, Parts) {
	var parts []Part
	list := make(muteList, 0, len(*ms)+1)
	for _, m := range *ms {
		if !op.ForgetBefore.IsZero() && m.Until.Before(op.ForgetBefore) {
			parts = append(parts, mutePart(m.ID))
		} else {
			list = append(list, m)
		}
	}

	switch i, known := list.find(op.ID); {
	case op.ID == "":
	case !known:
		list = slices.Insert(list, i, op.Mute)
		parts = append(parts, mutePart(op.ID))
	case op.Supersedes(list[i]):
		list[i].Until = op.Until
		list[i].Revision = op.Revision
		parts = append(parts, mutePart(op.ID))
	}

	// Evict a mute rather than reject the op, which would keep a node from rejoining. Choosing the
	// earliest end evicts ended mutes before active ones.
	if len(list) > maxMutes {
		earliest := slices.MinFunc(list, func(a, b Mute) int { return a.Until.Compare(b.Until) })
		i, _ := list.find(earliest.ID)
		list = slices.Delete(list, i, i+1)
		parts = append(parts, mutePart(earliest.ID))
	}
	if len(parts) > 0 {
		*ms = list
	}
	return Result{}, partsOf(parts...)
}

// addMutes hands over all mutes. It includes ended ones, because this side may have ended them
// early.
func (m *merger) addMutes() {
	for _, mute := range m.state.Mutes() {
		m.add(SetMute{Mute: mute})
	}
}

func validateMute(op *SetMute) error {
	if size := len(op.Host) + len(op.Alert) + len(op.Object) + len(op.By) + len(op.Comment); size > maxMuteTextBytes {
		return fmt.Errorf("a mute's texts of %d bytes are more than the %d they may have", size, maxMuteTextBytes)
	}
	return errors.Join(checkOptionalName("mute", op.ID), checkOptionalName("destination", op.Destination),
		checkTime(op.From), checkTime(op.Until), checkTime(op.ForgetBefore))
}

func (f *codec) mute(x *Mute) {
	f.string(&x.ID)
	f.time(&x.From)
	f.time(&x.Until)
	f.string(&x.Host, &x.Alert, &x.Destination)
	f.number(&x.SettingsVersion)
	f.bool(&x.All)
	f.bool(&x.Alarms)
	f.string(&x.By, &x.Comment)
}

func (f *codec) setMute(x *SetMute) {
	f.mute(&x.Mute)
	f.time(&x.ForgetBefore)
	f.muteExtension(&x.Mute)
	f.muteListFields(&x.Mute)
}

func (f *codec) muteExtension(x *Mute) {
	f.string(&x.Object)
	f.bool(&x.AtEndMonitors)
}

func (f *codec) muteListFields(x *Mute) {
	hosts := x.Hosts.Names()
	f.strings(&hosts)
	if f.in != nil {
		x.Hosts = hostname.NewList(hosts...)
	}
	f.number(&x.Revision)
}

// These marks precede the optional fields of a stored mute. A release takes a mark that it does not
// know for the fields of a later release, and stops.
const (
	muteExtensionMark = 1
	muteListMark      = 2
)

// storedMute codes a mute that is a whole part, or a whole record of a snapshot. Optional fields are
// omitted while they are zero, as in the mutes that releases without them have stored.
func (f *codec) storedMute(x *Mute) {
	f.mute(x)
	if f.optionalMark(muteExtensionMark, x.Object != "" || x.AtEndMonitors) {
		f.muteExtension(x)
	}
	if f.optionalMark(muteListMark, !x.Hosts.IsZero() || x.Revision > 0) {
		f.muteListFields(x)
	}
}

// optionalMark writes the mark if it is needed, or reads it if it is next. It reports whether the
// mark is there.
func (f *codec) optionalMark(mark byte, isNeeded bool) bool {
	isThere := isNeeded
	if f.in != nil {
		isThere = len(f.in.unread) > 0 && f.in.unread[0] == mark
	}
	if isThere {
		f.byte(&mark)
	}
	return isThere
}

// mutePart returns the part of one mute. Each mute is its own part, because the whole list could
// exceed the size of a request to etcd.
func mutePart(id string) Part { return Part{Kind: PartMute, Name: id} }

func listMutes(s *State) (out []Part) {
	for _, m := range s.mutes {
		out = append(out, mutePart(m.ID))
	}
	return out
}

func findMute(s *State, p Part) *Mute {
	i, known := s.mutes.find(p.Name)
	if !known {
		return nil
	}
	return &s.mutes[i]
}

func putMute(s *State, p Part, _ uint64, m Mute) error {
	if m.ID != p.Name {
		return errRecord
	}
	i, known := s.mutes.find(m.ID)
	later := s.mutes[i:]
	if known {
		later = later[1:]
	}
	s.mutes = slices.Concat(s.mutes[:i], muteList{m}, later)
	return nil
}

func removeMute(s *State, p Part) {
	if i, known := s.mutes.find(p.Name); known {
		s.mutes = slices.Concat(s.mutes[:i], s.mutes[i+1:])
	}
}
