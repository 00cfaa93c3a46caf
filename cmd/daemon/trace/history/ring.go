package history

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"hash/fnv"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"scomconnector/poller/kit/human"
)

const (
	// retentionDays is how far back the history goes.
	retentionDays = 32
	slotsPerDay   = 24 * 60
	ringSlots     = retentionDays * slotsPerDay
	// rowBytes is the size of an encoded row, including its checksum.
	rowBytes = 36
	// maxTexts limits the node names and causes that one ring stores, and maxTextBytes the length
	// of each.
	maxTexts     = 2000
	maxTextBytes = 200
)

var crcTable = crc32.MakeTable(crc32.Castagnoli)

// row is one minute of one node.
type row struct {
	minute                          uint32 // since 1970; 0 means that there is no row
	stoppedSeconds, degradedSeconds uint8
	delivered, filtered, late       uint32
	maxDelayMillis                  uint32
	settingsVersion                 uint16 // the lower 16 bits
	leaderHash, causeHash           uint32 // keys of ring.texts; 0 means none
}

func (r *row) appendTo(b []byte) []byte {
	le := binary.LittleEndian
	start := len(b)
	b = append(le.AppendUint32(b, r.minute), r.stoppedSeconds, r.degradedSeconds)
	b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, r.delivered), r.filtered), r.late)
	b = le.AppendUint16(le.AppendUint32(b, r.maxDelayMillis), r.settingsVersion)
	b = le.AppendUint32(le.AppendUint32(b, r.leaderHash), r.causeHash)
	return le.AppendUint32(b, crc32.Checksum(b[start:], crcTable))
}

// decodeRow returns the zero row if b is empty or damaged.
func decodeRow(b []byte) (r row) {
	le := binary.LittleEndian
	if le.Uint32(b) == 0 || crc32.Checksum(b[:rowBytes-4], crcTable) != le.Uint32(b[rowBytes-4:]) {
		return r
	}
	return row{
		minute:          le.Uint32(b),
		stoppedSeconds:  b[4],
		degradedSeconds: b[5],
		delivered:       le.Uint32(b[6:]),
		filtered:        le.Uint32(b[10:]),
		late:            le.Uint32(b[14:]),
		maxDelayMillis:  le.Uint32(b[18:]),
		settingsVersion: le.Uint16(b[22:]),
		leaderHash:      le.Uint32(b[24:]),
		causeHash:       le.Uint32(b[28:]),
	}
}

// ring holds the last 32 days of one node, in the same layout as its file. Each minute has a fixed
// slot, and is overwritten 32 days later.
type ring struct {
	path       string                // without a suffix; empty if the ring is in memory only
	days       [retentionDays][]byte // encoded rows; nil for a day without any
	newest     uint32                // the newest minute
	texts      map[uint32]string     // node names and causes, by hash
	textOrder  []uint32              // the keys of texts, oldest first
	dirtySlots map[int]bool
	savedTexts int // how many of textOrder are in the file
}

func openRing(dir, node string) *ring {
	r := &ring{texts: map[uint32]string{}, dirtySlots: map[int]bool{}}
	if dir == "" {
		return r
	}

	r.path = filepath.Join(dir, node)
	if f, err := os.Open(r.path + ringSuffix); err == nil {
		defer f.Close()
		r.load(bufio.NewReaderSize(f, slotsPerDay*rowBytes))
	}

	text, _ := os.ReadFile(r.path + textSuffix) // without this file, only the leaders and causes are lost
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSuffix(line, "\n")
		if utf8.ValidString(line) {
			r.intern(line)
		}
	}
	r.savedTexts = len(r.textOrder)
	return r
}

// load reads the rows of a file, and skips any that are damaged.
func (r *ring) load(file io.Reader) {
	b := make([]byte, rowBytes)
	for i := range ringSlots {
		if _, err := io.ReadFull(file, b); err != nil {
			return
		}
		if minute := decodeRow(b).minute; minute != 0 && int(minute%ringSlots) == i {
			copy(r.slot(i), b)
			r.newest = max(r.newest, minute)
		}
	}
}

// slot returns the bytes of the row at index i, and allocates its day if necessary.
func (r *ring) slot(i int) []byte {
	day := &r.days[i/slotsPerDay]
	if *day == nil {
		*day = make([]byte, slotsPerDay*rowBytes)
	}
	return (*day)[i%slotsPerDay*rowBytes:][:rowBytes]
}

const ringSuffix, textSuffix = ".minutes", ".texts"

// intern stores a text, shortened and on one line, and returns its hash. The hash of an empty text
// is 0.
func (r *ring) intern(text string) uint32 {
	text = human.Truncate(strings.Join(strings.Fields(strings.ToValidUTF8(text, "")), " "), maxTextBytes)
	if text == "" {
		return 0
	}

	h := fnv.New32a()
	h.Write([]byte(text)) //nolint:errcheck // never fails
	hash := max(h.Sum32(), 1)
	if _, known := r.texts[hash]; known {
		return hash
	}

	if len(r.textOrder) >= maxTexts { // forget the older half; rows that use those texts lose them
		for _, old := range r.textOrder[:maxTexts/2] {
			delete(r.texts, old)
		}
		r.textOrder = append([]uint32(nil), r.textOrder[maxTexts/2:]...)
		r.savedTexts = 0
	}
	r.texts[hash] = text
	r.textOrder = append(r.textOrder, hash)
	return hash
}

// rowAt returns the row of a minute, or the zero row.
func (r *ring) rowAt(minute uint32) row {
	i := int(minute % ringSlots)
	if r.days[i/slotsPerDay] == nil {
		return row{}
	}
	if stored := decodeRow(r.slot(i)); stored.minute == minute {
		return stored
	}
	return row{}
}

func (r *ring) put(newRow row) {
	i := int(newRow.minute % ringSlots)
	newRow.appendTo(r.slot(i)[:0])
	r.newest = max(r.newest, newRow.minute)
	r.dirtySlots[i] = true
}

// pendingWrite is a copy of a ring's unsaved changes, so that they can be written without holding
// the lock.
type pendingWrite struct {
	path          string
	rows          map[int][]byte // by slot
	texts         string         // one on each line
	replacesTexts bool           // texts replaces the file instead of being appended
}

// takeChanges returns the unsaved changes, and marks them as saved.
func (r *ring) takeChanges() pendingWrite {
	c := pendingWrite{path: r.path, rows: map[int][]byte{}, replacesTexts: r.savedTexts == 0}
	for i := range r.dirtySlots {
		c.rows[i] = bytes.Clone(r.slot(i))
	}
	for _, hash := range r.textOrder[r.savedTexts:] {
		c.texts += r.texts[hash] + "\n"
	}
	clear(r.dirtySlots)
	r.savedTexts = len(r.textOrder)
	return c
}

// markUnsaved makes the next save repeat a write that failed.
func (r *ring) markUnsaved(c pendingWrite) {
	for i := range c.rows {
		r.dirtySlots[i] = true
	}
	r.savedTexts = 0
}

// save writes the changes, and creates the folder if it is missing.
func (c pendingWrite) save() error {
	isEmpty := len(c.rows) == 0 && c.texts == ""
	if c.path == "" || isEmpty {
		return nil
	}
	if err := c.write(); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(c.path), 0o700); err != nil {
		return err
	}
	return c.write()
}

func (c pendingWrite) write() error {
	if c.texts != "" {
		mode := os.O_APPEND
		if c.replacesTexts {
			mode = os.O_TRUNC
		}
		f, err := os.OpenFile(c.path+textSuffix, os.O_CREATE|os.O_WRONLY|mode, 0o600)
		if err != nil {
			return err
		}
		_, err = f.WriteString(c.texts)
		if err = errors.Join(err, f.Close()); err != nil {
			return err
		}
	}

	f, err := os.OpenFile(c.path+ringSuffix, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	for i, b := range c.rows {
		if _, err = f.WriteAt(b, int64(i)*rowBytes); err != nil {
			break
		}
	}
	return errors.Join(err, f.Close())
}

func minuteOf(t time.Time) uint32 { return uint32(t.Unix() / 60) } //nolint:gosec // until the year 10136

func timeOf(minute uint32) time.Time { return time.Unix(int64(minute)*60, 0).UTC() }
