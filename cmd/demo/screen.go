package demo

import (
	"fmt"
	"io"
)

// screen prints the demo's output, with one progress line at the bottom. It is not safe for
// concurrent use.
type screen struct {
	out           io.Writer
	isTerminal    bool
	onWriteError  func() // called when a write fails, as when the reader of a pipe has exited
	progressWidth int    // length of the progress line that is on the screen
}

// printLine replaces the progress line with a permanent line of text.
func (s *screen) printLine(format string, args ...any) {
	if s.progressWidth > 0 {
		s.showProgress("")
		s.write("\r")
	}
	s.write(fmt.Sprintf(format, args...) + "\n")
}

// showProgress overwrites the last line of a terminal, and does nothing for other output. It uses
// no escape sequences, because older Windows consoles would print them.
func (s *screen) showProgress(text string) {
	if s.isTerminal {
		s.write(fmt.Sprintf("\r%-*s", s.progressWidth, text))
		s.progressWidth = len(text)
	}
}

func (s *screen) write(text string) {
	if _, err := io.WriteString(s.out, text); err != nil {
		s.onWriteError()
	}
}
