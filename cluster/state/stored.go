package state

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"scomconnector/poller/alert"
)

// This file serves backends that store the state in parts. The parts of the delivered map are in
// stored_delivered.go.

// Stored is one encoded part. A nil Content means that the part does not exist.
type Stored struct {
	Part    Part
	Content []byte
	// Order is the position of a pending close request; requests are carried out sorted by Order
	// and ID. Other parts ignore it.
	Order uint64
}

// partCodec defines how the parts of one kind are named, encoded and loaded.
type partCodec struct {
	kind PartKind
	// prefix begins the path of each part. parseName parses the rest of a path into p, and is nil
	// if the kind has only one part.
	prefix    string
	parseName func(p *Part, rest string) error
	// list returns the existing parts; it is nil for a single part that always exists.
	list func(s *State) []Part
	// encode appends the part to b. It returns false if the part does not exist.
	encode func(s *State, p Part, b []byte) ([]byte, bool)
	// load is the inverse of encode.
	load   func(s *State, p Part, order uint64, r *reader) error
	remove func(s *State, p Part)
}

// partCodecs has a row for each kind of part, except those of the delivered map. A new kind needs a
// row here and, if it has several parts, a case in Part.String.
var partCodecs = []partCodec{
	singlePartCodec(PartMeta, "meta", func(f *codec, s *State) { f.meta(&s.contents) }),
	singlePartCodec(PartLeaders, "leaders", func(f *codec, s *State) {
		codeList(f, &s.leaderChanges, 1, (*codec).leaderChange)
	}),
	singlePartCodec(PartMaintenance, "maintenance", func(f *codec, s *State) {
		codeList(f, (*[]Maintenance)(&s.maintenance), 1, (*codec).maintenance)
	}),
	singlePartCodec(PartNotes, "notes", func(f *codec, s *State) { codeList(f, (*[]Note)(&s.notes), 1, (*codec).note) }),
	singlePartCodec(PartLogons, "logons", func(f *codec, s *State) {
		codeList(f, (*[]LogonBlock)(&s.logons), 1, (*codec).logon)
		if f.in != nil {
			s.logons = s.logons.withoutAttempts()
		}
	}),
	oldPasswordMarksCodec,
	multiPartCodec(PartMute, "mute/", parsePlainName, listMutes, findMute, (*codec).storedMute, putMute, removeMute),
	multiPartCodec(PartRecord, "record/", parsePlainName, listRecords, findRecord, (*codec).record, putRecord, removeRecord),
	multiPartCodec(PartConfig, "config/", parseConfigName, listConfigs, findConfig, (*codec).config,
		putConfig, removeConfig),
	{PartPipeline, "pipe/", parsePipelineName, listPipelines, encodePipeline, putPipeline, func(s *State, p Part) {
		delete(s.pipelines, p.Pipeline)
	}},
	multiPartCodec(PartParked, "parked/", parsePipelineAndKey, listParked, findParked, (*codec).parked,
		putParked, removeParked),
	multiPartCodec(PartSendRequest, "order/", parsePipelineAndKey, listSendRequests, findSendRequest, (*codec).sendRequest,
		putSendRequest, removeSendRequest),
	multiPartCodec(PartOutbox, "outbox/", parseRequestName,
		requestLister(PartOutbox, func(s *State) map[string]*pendingRequest { return s.outbox.byID }),
		findPending, (*codec).pendingRequest, putPending, removePending),
	multiPartCodec(PartParkedRequest, "parked-request/", parseRequestName,
		requestLister(PartParkedRequest, func(s *State) map[string]*ParkedRequest { return s.outbox.parked }),
		func(s *State, p Part) *ParkedRequest {
			return s.outbox.parked[p.Request]
		}, (*codec).parkedRequest, putParkedRequest, removeParkedRequest),
	multiPartCodec(PartCompleted, "settled/", parseRequestName,
		requestLister(PartCompleted, func(s *State) map[string]*CompletedRequest { return s.outbox.completedByID }),
		func(s *State, p Part) *CompletedRequest {
			return s.outbox.completedByID[p.Request]
		}, (*codec).storedCompletedRequest, putCompleted, func(s *State, p Part) { s.outbox.removeCompleted(p.Request) }),
}

func codecForKind(k PartKind) *partCodec {
	i := slices.IndexFunc(partCodecs, func(sp partCodec) bool { return sp.kind == k })
	if i < 0 {
		return nil
	}
	return &partCodecs[i]
}

// RemovablePartPaths returns a path for each kind of part that a state may lack, except those of
// the delivered maps. A path that ends in a slash is the prefix of all parts of its kind.
func RemovablePartPaths() (paths []string) {
	for _, row := range partCodecs {
		if row.list != nil {
			paths = append(paths, row.prefix)
		}
	}
	return paths
}

// ParsePart is the inverse of Part.String for all parts that ExportPart accepts. The error wraps
// ErrUnknownCommand for a part of a newer release.
func ParsePart(path string) (Part, error) {
	for i := range partCodecs {
		row := &partCodecs[i]
		rest, ok := strings.CutPrefix(path, row.prefix)
		if !ok || (row.parseName == nil) != (rest == "") {
			continue
		}
		p := Part{Kind: row.kind}
		if row.parseName != nil {
			if err := row.parseName(&p, rest); err != nil {
				return Part{}, fmt.Errorf("part %q: %w", path, err)
			}
		}
		return p, nil
	}
	return Part{}, fmt.Errorf("part %q: %w", path, ErrUnknownCommand)
}

// ExportPart encodes the current content of a part. It panics for a part of the delivered map.
func (s *State) ExportPart(p Part) Stored {
	s.mu.RLock()
	defer s.mu.RUnlock()
	row := codecForKind(p.Kind)
	if row == nil {
		panic(fmt.Sprintf("state: %v is not stored as one part", p))
	}
	b, ok := row.encode(s, p, nil)
	if !ok {
		return Stored{Part: p}
	}
	if b == nil {
		b = []byte{}
	}
	stored := Stored{Part: p, Content: b}
	if q := s.outbox.byID[p.Request]; p.Kind == PartOutbox && q != nil {
		stored.Order = q.seq
	}
	return stored
}

// StoredParts lists all existing parts, except those of the delivered maps.
func (s *State) StoredParts() Parts {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var all []Part
	for i := range partCodecs {
		row := &partCodecs[i]
		if row.list == nil {
			all = append(all, Part{Kind: row.kind})
			continue
		}
		all = append(all, row.list(s)...)
	}
	return partsOf(all...)
}

// Install adds, replaces or removes parts, atomically for readers. A pipeline must precede its
// parked entries and send requests. After an error, some parts may have been installed.
func (s *State) Install(parts ...Stored) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, stored := range parts {
		row := codecForKind(stored.Part.Kind)
		if stored.Content == nil {
			row.remove(s, stored.Part)
		} else {
			r := &reader{unread: stored.Content}
			err := row.load(s, stored.Part, stored.Order, r)
			if err := errors.Join(err, r.finishPart()); err != nil {
				return fmt.Errorf("part %s: %w", stored.Part, err)
			}
		}
		switch stored.Part.Kind {
		case PartOutbox, PartParkedRequest, PartCompleted:
			s.outboxNotifier.notify()
		}
	}
	return nil
}

// finishPart is finish for a separately stored part. It treats trailing bytes as the fields of a
// newer release.
func (r *reader) finishPart() error {
	err := r.finish()
	if errors.Is(err, errTrailing) {
		return fmt.Errorf("%w: %w", err, ErrUnknownCommand)
	}
	return err
}

// singlePartCodec returns the codec of a kind that has only one part.
func singlePartCodec(k PartKind, prefix string, code func(*codec, *State)) partCodec {
	return partCodec{
		kind: k, prefix: prefix,
		encode: func(s *State, _ Part, b []byte) ([]byte, bool) { return appendEncoded(b, s, code), true },
		load: func(s *State, _ Part, _ uint64, r *reader) error {
			code(&codec{in: r}, s)
			return r.err
		},
		remove: func(*State, Part) {}, // this release never removes such a part
	}
}

// multiPartCodec returns the codec of a kind that has one part for each T. find returns nil if the
// part does not exist.
func multiPartCodec[T any](k PartKind, prefix string, parseName func(*Part, string) error, list func(*State) []Part, find func(*State, Part) *T,
	code func(*codec, *T), put func(*State, Part, uint64, T) error, remove func(*State, Part)) partCodec {
	return partCodec{
		kind: k, prefix: prefix, parseName: parseName, list: list, remove: remove,
		encode: func(s *State, p Part, b []byte) ([]byte, bool) {
			x := find(s, p)
			if x == nil {
				return nil, false
			}
			return appendEncoded(b, x, code), true
		},
		load: func(s *State, p Part, order uint64, r *reader) error {
			var x T
			code(&codec{in: r}, &x)
			if r.err != nil {
				return r.err
			}
			return put(s, p, order, x)
		},
	}
}

func parsePlainName(p *Part, rest string) error {
	p.Name = rest
	return nil
}

func parseConfigName(p *Part, rest string) (err error) {
	p.Version, err = strconv.ParseUint(rest, 10, 64)
	return err
}

func listConfigs(s *State) (out []Part) {
	for _, c := range s.configs {
		out = append(out, Part{Kind: PartConfig, Version: c.Version})
	}
	return out
}

func findConfig(s *State, p Part) *ConfigVersion {
	i, ok := s.configs.find(p.Version)
	if !ok {
		return nil
	}
	return &s.configs[i]
}

func putConfig(s *State, p Part, _ uint64, c ConfigVersion) error {
	if c.Version != p.Version {
		return errNumber
	}
	i, known := s.configs.find(c.Version)
	list := slices.Clone(s.configs)
	if known {
		list[i] = c
	} else {
		list = slices.Insert(list, i, c)
	}
	s.configs = list
	s.pipelineSetupNotifier.notify()
	return nil
}

func removeConfig(s *State, p Part) {
	if i, known := s.configs.find(p.Version); known {
		s.configs = slices.Delete(slices.Clone(s.configs), i, i+1)
		s.pipelineSetupNotifier.notify()
	}
}

func parsePipelineName(p *Part, rest string) error {
	p.Pipeline = rest
	return nil
}

func listPipelines(s *State) (out []Part) {
	for name := range maps.Keys(s.pipelines) {
		out = append(out, Part{Kind: PartPipeline, Pipeline: name})
	}
	return out
}

func encodePipeline(s *State, part Part, b []byte) ([]byte, bool) {
	p, ok := s.pipelines[part.Pipeline]
	if !ok {
		return nil, false
	}
	f := codec{out: b}
	f.position(&p.position, snapshotVersion)
	return f.out, true
}

func putPipeline(s *State, part Part, _ uint64, r *reader) error {
	p, known := s.pipelines[part.Pipeline]
	if !known {
		p = newPipeline()
	}
	oldRewinds := p.rewinds
	(&codec{in: r}).position(&p.position, snapshotVersion)
	if p.rewinds != oldRewinds {
		s.notifyRewound()
	}
	if r.err == nil {
		s.pipelines[part.Pipeline] = p
	}
	return r.err
}

func parsePipelineAndKey(p *Part, rest string) error {
	pipeline, id, found := strings.CutLast(rest, "/")
	if !found {
		return errShort
	}
	key, err := alert.ParseID(id)
	p.Pipeline = pipeline
	p.Key = key
	return err
}

func listParked(s *State) (out []Part) {
	for name, p := range s.pipelines {
		for key := range p.parked {
			out = append(out, Part{Kind: PartParked, Pipeline: name, Key: key})
		}
	}
	return out
}

func findParked(s *State, part Part) *Parked { return s.pipelines.get(part.Pipeline).parked[part.Key] }

func putParked(s *State, part Part, _ uint64, e Parked) error {
	p := s.pipelines[part.Pipeline]
	if p == nil || e.Key != part.Key {
		return errRecord
	}
	removeParked(s, part)
	p.parked[e.Key] = &e
	p.parkedBytes += e.size()
	return nil
}

func removeParked(s *State, part Part) {
	if p := s.pipelines[part.Pipeline]; p != nil && p.parked[part.Key] != nil {
		p.parkedBytes -= p.parked[part.Key].size()
		delete(p.parked, part.Key)
	}
}
