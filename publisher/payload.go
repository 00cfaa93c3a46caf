package publisher

import (
	"cmp"
	"io"
	"math"
	"net/http"
	"strings"
	"sync"

	"scomconnector/poller/alert"
)

// payload is a request body: the head, the picked events of a batch separated by commas, and the
// tail. It reads the events in place, without copying them. The HTTP client may still read the body
// after it has returned a response, when the caller already reuses the events' memory. detach
// prevents that.
type payload struct {
	mu             sync.Mutex // guards all below, against the HTTP client's writing goroutine
	tail           []byte
	skipBytes      int // see RequestFormat.skipBytes
	batch          []alert.Event
	pick           []int  // indices into batch
	nextChunkIndex int    // position in the sequence event, comma, event, ..., tail
	chunk          []byte // the unread part of the current chunk
	unreadBytes    int
	detached       bool
	// onProgress is called by each Read that returns data.
	onProgress func()
}

// newRequestFormat returns the format of cfg's Kind. Its MaxEvents and MaxBytes are always set, and
// MaxBytes includes the limit of cfg.
func newRequestFormat(cfg Config) RequestFormat {
	format := cfg.Kind.RequestFormat()
	format.MaxEvents = cmp.Or(format.MaxEvents, math.MaxInt)
	format.MaxBytes = min(cmp.Or(format.MaxBytes, math.MaxInt), cfg.MaxPayloadBytes)
	return format
}

// skipBytes returns how many leading bytes of each event the head already contains.
func (f *RequestFormat) skipBytes() int {
	if f.HeadOpensEvent {
		return len("{")
	}
	return 0
}

// headFor returns the text before the picked events. If the head opens an event that has no fields,
// the head's final comma is dropped.
func (f *RequestFormat) headFor(batch []alert.Event, pick []int) string {
	if f.HeadOpensEvent && len(pick) > 0 && string(batch[pick[0]].Body) == "{}" {
		return strings.TrimSuffix(f.Head, ",")
	}
	return f.Head
}

// capacity returns how many bytes of a body are available for events.
func (f *RequestFormat) capacity() int { return f.MaxBytes - len(f.Head) - len(f.Tail) }

// size returns the length of the body that holds the picked events.
func (f *RequestFormat) size(batch []alert.Event, pick []int) int {
	n := len(f.headFor(batch, pick)) + len(f.Tail) + max(len(pick)-1, 0)
	for _, i := range pick {
		n += len(batch[i].Body) - f.skipBytes()
	}
	return n
}

func newPayload(f *RequestFormat, batch []alert.Event, pick []int, progress func()) *payload {
	return &payload{
		tail:        []byte(f.Tail),
		skipBytes:   f.skipBytes(),
		batch:       batch,
		pick:        pick,
		chunk:       []byte(f.headFor(batch, pick)),
		unreadBytes: f.size(batch, pick),
		onProgress:  progress,
	}
}

var comma = []byte{','}

// Read fills buf as far as it can, because the HTTP client writes the result of each Read at once.
func (p *payload) Read(buf []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.detached {
		return 0, http.ErrBodyReadAfterClose
	}
	if p.unreadBytes == 0 {
		return 0, io.EOF
	}
	p.onProgress()
	n := 0
	for n < len(buf) && p.unreadBytes > 0 {
		if len(p.chunk) == 0 {
			p.chunk = p.nextChunk()
		}
		copied := copy(buf[n:], p.chunk)
		p.chunk = p.chunk[copied:]
		n += copied
		p.unreadBytes -= copied
	}
	return n, nil
}

// nextChunk returns the next part of the body after the head: an event, a comma or the tail.
func (p *payload) nextChunk() []byte {
	k := p.nextChunkIndex
	p.nextChunkIndex++
	switch {
	case k >= 2*len(p.pick)-1:
		return p.tail
	case k%2 == 1:
		return comma
	}
	return p.batch[p.pick[k/2]].Body[p.skipBytes:]
}

// Close detaches the payload. The HTTP client calls it.
func (p *payload) Close() error {
	p.detach()
	return nil
}

// detach makes further reads fail, and releases the events. It reports whether the whole body had
// been read.
func (p *payload) detach() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.detached = true
	p.batch = nil
	p.chunk = nil
	return p.unreadBytes == 0
}
