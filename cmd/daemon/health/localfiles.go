package health

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
)

// editedFileFindings reports the settings files with an edit that is not in use. The leader also
// reports those of the other members.
func (in *Snapshot) editedFileFindings() (out []finding) {
	for _, m := range in.View.Members {
		advice := ""
		switch {
		case m.NodeID == in.View.NodeID:
			advice = in.FileAdvice
		case in.View.Leading:
			advice = in.EditedFiles[m.NodeID]
		}
		if advice != "" {
			key := Key{Area: AreaOther, Cause: alert.CauseFileNotInUse, Subject: m.NodeID}
			f := degradedFinding(key, wording.Facts{Subject: m.NodeID, Advice: advice})
			f.alsoWarning = true
			out = append(out, f)
		}
	}
	return out
}

// dataLossFindings reports that a single node has started again without its data.
func (in *Snapshot) dataLossFindings() []finding {
	if in.DataLostAt.IsZero() {
		return nil
	}
	f := degradedFinding(Key{Area: AreaOther, Cause: alert.CauseDataMissing}, wording.Facts{})
	f.since = in.DataLostAt
	f.alsoWarning = true
	return []finding{f}
}
