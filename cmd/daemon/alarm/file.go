package alarm

import (
	"errors"
	"reflect"
	"time"
)

const fileName = "alarms.json"

// Releases up to 0.7.0 kept the same facts in these files.
const (
	oldNoLeaderFile = "noleader.json"
	oldStopFile     = "stopped.json"
	oldUnsharedFile = "unshared-alarms.json"
	oldMutesFile    = "alarm-mutes.json"
)

// content holds the alarms and mutes that must survive a restart. The other nodes may have no record
// of these alarms. So if this node stays down, or has missed a new address or key, a person must close
// them.
type content struct {
	Open     []entry     `json:"open,omitempty"`
	Unshared []open      `json:"unshared,omitempty"`
	Mutes    []savedMute `json:"mutes,omitempty"`
}

type entry struct {
	open
	RaisedAt time.Time `json:"raisedAt,omitzero"`
}

// file saves a content in DataDir.
type file struct {
	SenderConfig
	writeLock chan struct{} // held during a write; guards the fields below
	saved     *content      // nil before the first write
	warned    bool          // a failed write was logged, and none has succeeded since
}

// load reads the file, and adds its open alarms to the sender's.
func (s *sender) load() (*file, content) {
	f := &file{SenderConfig: s.SenderConfig, writeLock: make(chan struct{}, 1)}
	var c content
	if err := errors.Join(f.File(fileName).Read(&c), f.addOldFiles(&c)); err != nil {
		s.Log.Warn("the saved alarms and their mutes cannot be read; if an alarm of this node is open, close it by hand",
			"error", err)
	}
	s.add(c.Open...)
	return f, c
}

func (f *file) addOldFiles(c *content) error {
	var noLeader struct {
		Cluster  string               `json:"cluster"`
		RaisedAt map[string]time.Time `json:"at"` // by destination
	}
	var stops []stoppedNode
	var old content
	err := errors.Join(f.File(oldNoLeaderFile).Read(&noLeader), f.File(oldStopFile).Read(&stops),
		f.File(oldUnsharedFile).Read(&old.Unshared), f.File(oldMutesFile).Read(&old.Mutes))

	for name, at := range noLeader.RaisedAt {
		c.Open = append(c.Open, entry{open: open{Destination: name, Cluster: noLeader.Cluster, Kind: noLeaderKind}, RaisedAt: at})
	}
	for _, stop := range stops {
		c.Open = append(c.Open, stop.entry())
	}
	c.Unshared = append(c.Unshared, old.Unshared...)
	c.Mutes = append(c.Mutes, old.Mutes...)
	return err
}

// save writes c if it has changed, and reports whether it is on disk. It waits only briefly, so that
// a disk that hangs can hold back neither an alarm nor the end of the process.
func (f *file) save(c content) bool {
	select {
	case f.writeLock <- struct{}{}:
	default:
		return false
	}
	if reflect.DeepEqual(&c, f.saved) {
		<-f.writeLock
		return true
	}

	done := make(chan bool, 1)
	go func() {
		saved := f.write(c)
		<-f.writeLock
		done <- saved
	}()
	select {
	case saved := <-done:
		return saved
	case <-time.After(time.Second):
		return false
	}
}

func (f *file) write(c content) bool {
	if err := f.File(fileName).Write(c, len(c.Open)+len(c.Unshared)+len(c.Mutes)); err != nil {
		if !f.warned {
			f.Log.Warn("the alarms and their mutes cannot be saved; after a restart, an alarm may stay open or ignore a mute",
				"error", err)
		}
		f.warned = true
		return false
	}

	f.saved = &c
	f.warned = false
	for _, name := range []string{oldNoLeaderFile, oldStopFile, oldUnsharedFile, oldMutesFile} {
		_ = f.File(name).Write(nil, 0) // if a file stays, the next start only repeats its clears
	}
	return true
}
