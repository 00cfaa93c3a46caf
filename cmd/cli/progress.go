package cli

import (
	"fmt"
	"io"
	"sync"

	v1 "scomconnector/api/v1"
)

// progressLine shows the current step on one terminal line, which each step overwrites. Without a
// terminal it prints nothing.
type progressLine struct {
	out io.Writer // nil if the output is not a terminal

	mu sync.Mutex // serialises show, because servers are tested concurrently
}

func newProgressLine(w io.Writer) *progressLine {
	if isTerminal(w) {
		return &progressLine{out: w}
	}
	return &progressLine{}
}

// clearLine returns to the start of the line and clears it, on every terminal since the VT100.
const clearLine = "\r\x1b[K"

func (p *progressLine) show(step string) {
	if p.out == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprint(p.out, clearLine+v1.OneLine(step))
}

func (p *progressLine) finish() {
	if p.out != nil {
		fmt.Fprint(p.out, clearLine)
	}
}
