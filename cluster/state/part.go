package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"scomconnector/poller/alert"
)

// PartKind is the kind of a Part.
type PartKind uint8

// The kinds of parts, in the order in which Parts lists them.
const (
	PartMeta             PartKind = iota // token, leader, cluster id, management group, totals of dropped pipelines
	PartLeaders                          // the list of leader changes
	PartMaintenance                      // the flags of all nodes
	PartNotes                            // the merge notes
	PartLogons                           // the logon blocks
	PartConfig                           // one version of the settings
	PartPipeline                         // a pipeline's position, totals and raised alarms
	PartDelta                            // the changes that one command made to a pipeline's delivered map
	PartBase                             // a pipeline's delivered map as a whole
	PartParked                           // one parked entry
	PartSendRequest                      // one send request
	PartOutbox                           // one pending close request
	PartParkedRequest                    // one parked close request
	PartCompleted                        // one completed close request
	partOldPasswordMarks                 // only skipped; see oldPasswordMarksCodec
	PartMute                             // one mute
	PartRecord                           // one Record
)

// Part identifies one part of the state, so that a backend without snapshots can store only the
// parts that changed. If Apply returns a part that does not exist afterwards, the command removed
// it.
type Part struct {
	Kind     PartKind
	Pipeline string   // for PartPipeline, PartDelta, PartBase, PartParked and PartSendRequest
	Key      alert.ID // the entry's key for PartParked, or the alert's ID for PartSendRequest
	Version  uint64   // for PartConfig
	Request  string   // the request's ID, for PartOutbox, PartParkedRequest and PartCompleted
	Name     string   // the ID for PartMute, or TABLE/KEY for PartRecord
}

// String returns the part's path, such as "parked/default/<key>".
func (p Part) String() string {
	row := codecForKind(p.Kind)
	switch p.Kind {
	case PartDelta:
		return "delta/" + p.Pipeline
	case PartBase:
		return "base/" + p.Pipeline
	case PartMute, PartRecord:
		return row.prefix + p.Name
	case PartConfig:
		return fmt.Sprintf("%s%d", row.prefix, p.Version)
	case PartPipeline:
		return row.prefix + p.Pipeline
	case PartParked, PartSendRequest:
		return row.prefix + p.Pipeline + "/" + p.Key.String()
	case PartOutbox, PartParkedRequest, PartCompleted:
		return row.prefix + p.Request
	}

	if row == nil {
		return fmt.Sprintf("part-%d", p.Kind)
	}
	return row.prefix // the kind has only one part
}

func (p Part) compare(q Part) int {
	return cmp.Or(cmp.Compare(p.Kind, q.Kind), strings.Compare(p.Pipeline, q.Pipeline),
		cmp.Compare(p.Version, q.Version), compareIDs(p.Key, q.Key), strings.Compare(p.Request, q.Request),
		strings.Compare(p.Name, q.Name))
}

// Parts is a sorted set of parts. When it lists changes, it may include a part whose content stayed
// the same.
type Parts []Part

func partsOf(p ...Part) Parts {
	slices.SortFunc(p, Part.compare)
	return slices.Compact(p)
}
