package logging

import (
	"strings"

	"github.com/hashicorp/go-hclog"
)

// oneLineLogger writes a multi-line error, such as a result of errors.Join, on one line. hclog
// would write a line for each part.
type oneLineLogger struct {
	hclog.Logger
	unlimited hclog.Logger // the same logger, but repeated lines are not suppressed
}

var lineJoiner = strings.NewReplacer(":\n", ": ", "\n", "; ")

// flattenErrors replaces each multi-line error in args with a single line of text. It does not
// modify the caller's slice.
func flattenErrors(args []any) []any {
	copied := false
	for i, a := range args {
		err, ok := a.(error)
		if !ok {
			continue
		}
		text := err.Error()
		if !strings.Contains(text, "\n") {
			continue
		}
		if !copied {
			args = append([]any(nil), args...)
			copied = true
		}
		args[i] = lineJoiner.Replace(text)
	}
	return args
}

// Log, Trace, Debug, Info, Warn, Error, With, Named and ResetNamed implement hclog.Logger.
func (l oneLineLogger) Log(level hclog.Level, msg string, args ...any) {
	l.Logger.Log(level, msg, flattenErrors(args)...)
}
func (l oneLineLogger) Trace(msg string, args ...any) { l.Logger.Trace(msg, flattenErrors(args)...) }
func (l oneLineLogger) Debug(msg string, args ...any) { l.Logger.Debug(msg, flattenErrors(args)...) }
func (l oneLineLogger) Info(msg string, args ...any)  { l.Logger.Info(msg, flattenErrors(args)...) }
func (l oneLineLogger) Warn(msg string, args ...any)  { l.Logger.Warn(msg, flattenErrors(args)...) }
func (l oneLineLogger) Error(msg string, args ...any) { l.Logger.Error(msg, flattenErrors(args)...) }
func (l oneLineLogger) With(args ...any) hclog.Logger {
	args = flattenErrors(args)
	return oneLineLogger{Logger: l.Logger.With(args...), unlimited: l.unlimited.With(args...)}
}
func (l oneLineLogger) Named(name string) hclog.Logger {
	return oneLineLogger{Logger: l.Logger.Named(name), unlimited: l.unlimited.Named(name)}
}
func (l oneLineLogger) ResetNamed(name string) hclog.Logger {
	return oneLineLogger{Logger: l.Logger.ResetNamed(name), unlimited: l.unlimited.ResetNamed(name)}
}

// Milestones returns the logger for changes of state, such as new settings. Its lines are never
// suppressed as repeats.
func (l oneLineLogger) Milestones() hclog.Logger {
	return oneLineLogger{Logger: l.unlimited, unlimited: l.unlimited}
}
