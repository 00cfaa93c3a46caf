package logging

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/DeRuina/timberjack"
	"github.com/hashicorp/go-hclog"
)

// Config sets the log's level, format and outputs.
type Config struct {
	Level       string // one of Levels; if empty, INFO
	Format      string // "text" or "json"; if empty, text
	File        string // if empty, the console is used
	MaxSizeMB   int    // size at which the file is rotated
	MaxBackups  int    // number of rotated files to keep
	EventSource string // source name in the Windows Application log; if empty, that log is not used
}

// Levels lists the log levels, the quietest first. They are those of Moogsoft's connector.
var Levels = []string{"OFF", "FATAL", "ERROR", "WARN", "INFO", "DEBUG", "ALL"}

// ParseLevel returns the level in upper case, and whether it exists.
func ParseLevel(word string) (level string, known bool) {
	level = strings.ToUpper(strings.TrimSpace(word))
	return level, slices.Contains(Levels, level)
}

// hclogLevels maps each of Levels to hclog's level. FATAL means the ERROR lines with the key
// "fatal".
var hclogLevels = map[string]hclog.Level{
	"OFF":   hclog.Off,
	"FATAL": hclog.Error,
	"ERROR": hclog.Error,
	"WARN":  hclog.Warn,
	"INFO":  hclog.Info,
	"DEBUG": hclog.Debug,
	"ALL":   hclog.Trace,
}

// Log is an open log. It is safe for concurrent use.
type Log struct {
	logger, audit hclog.Logger
	unlimited     hclog.Logger // like logger, but repeated lines are not suppressed
	fatalOnly     atomic.Bool  // the level is FATAL
	verbose       atomic.Bool  // the level is DEBUG or ALL, so repeated lines are written too
	repeats       *repeatLimiter
	closers       []io.Closer

	mu    sync.Mutex // guards level, and keeps it equal to the loggers' level
	level string
}

// Open opens the log. If the log file's folder is missing, it is created with access for this
// account only.
func Open(cfg Config, console io.Writer) (*Log, error) {
	l := &Log{}
	out, events, err := l.openOutputs(cfg, console)
	if err != nil {
		return nil, err
	}

	opts := hclog.LoggerOptions{
		Name: "scomconnector", JSONFormat: cfg.Format == "json", TimeFormat: "2006-01-02T15:04:05.000Z07:00",
		Mutex: new(sync.Mutex), Output: out, Level: hclog.Info,
	}
	audit := hclog.New(&opts)
	l.audit = oneLineLogger{Logger: audit, unlimited: audit}.Named("audit")

	if events != nil {
		opts.Output = teeWriter{Writer: out, events: events}
	}
	opts.Exclude = l.exclude
	filtered := hclog.New(&opts)
	opts.Exclude = nil
	l.unlimited = hclog.New(&opts)
	l.logger = oneLineLogger{Logger: filtered, unlimited: l.unlimited}
	l.repeats = &repeatLimiter{lines: map[string]*repeatedLine{}, writeCount: func(r *repeatedLine) {
		msg, args := r.summary()
		l.unlimited.Log(r.level, msg, args...)
	}}

	if err := l.SetLevel(cmp.Or(cfg.Level, "INFO")); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// openOutputs opens the log's main output and, if it is configured and available, the event log.
func (l *Log) openOutputs(cfg Config, console io.Writer) (io.Writer, hclog.LevelWriter, error) {
	out := console
	if cfg.File != "" {
		if err := os.MkdirAll(filepath.Dir(cfg.File), 0o700); err != nil {
			return nil, nil, fmt.Errorf("folder of Log.File: %w", err)
		}
		// Open the file once to detect errors. Timberjack opens it only for the first line, when
		// nobody would see an error, and renames a file that it cannot open.
		probe, err := os.OpenFile(cfg.File, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err == nil {
			err = probe.Close()
		}
		if err != nil {
			return nil, nil, fmt.Errorf("Log.File: %w", err)
		}
		file := &logFile{cfg: cfg, Logger: newRotator(cfg)}
		l.closers = append(l.closers, file)
		out = fallbackWriter{file: file, console: console}
	}

	if cfg.EventSource == "" {
		return out, nil, nil
	}
	events, err := openEventLog(cfg.EventSource)
	if err != nil { // the node can run without a second log
		fmt.Fprintln(console, "warning: the event log cannot be used:", err)
		return out, nil, nil
	}
	l.closers = append(l.closers, events)
	return out, events, nil
}

// fallbackWriter writes a line to the console if writing it to the file fails, as on a full disk.
// The logger would drop the line silently.
type fallbackWriter struct{ file, console io.Writer }

func (f fallbackWriter) Write(p []byte) (int, error) {
	if n, err := f.file.Write(p); err == nil {
		return n, nil
	}
	return f.console.Write(p)
}

// logFile is a rotating file. It needs no lock, because the logger writes one line at a time.
type logFile struct {
	*timberjack.Logger
	cfg      Config
	lastFile os.FileInfo // the file that the last line went to; nil if unknown
}

func newRotator(cfg Config) *timberjack.Logger {
	return &timberjack.Logger{Filename: cfg.File, MaxSize: cfg.MaxSizeMB, MaxBackups: cfg.MaxBackups, FileMode: 0o600}
}

func (f *logFile) Write(p []byte) (int, error) {
	// Another program, such as logrotate, may rotate the file too. It must then be opened again, or
	// the lines would go to the renamed file, or leave a hole in a truncated file. A closed rotator
	// does not rotate, so it is replaced.
	current, err := os.Stat(f.Filename)
	if err != nil || f.lastFile == nil || !os.SameFile(current, f.lastFile) {
		if err := f.Close(); err != nil {
			return 0, err
		}
		f.Logger = newRotator(f.cfg)
	}
	f.lastFile = current

	n, err := f.Logger.Write(p)
	if err == nil {
		return n, nil
	}

	// Rotation fails if the file cannot be renamed, as on Windows while another program has it
	// open. Append directly and let the file grow, because Timberjack would drop each line.
	out, openErr := os.OpenFile(f.Filename, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if openErr != nil {
		return n, err
	}
	more, err := out.Write(p[n:])
	return n + more, errors.Join(err, out.Close())
}

// Logger returns the logger of the node.
func (l *Log) Logger() hclog.Logger { return l.logger }

// Audit returns the logger for the changes that people make. It ignores the level.
func (l *Log) Audit() hclog.Logger { return l.audit }

// Level returns the current level.
func (l *Log) Level() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.level
}

// SetLevel changes the level until the next start. Letter case is ignored.
func (l *Log) SetLevel(word string) error {
	level, known := ParseLevel(word)
	if !known {
		return fmt.Errorf("the level of the log is one of %s, not %.20q", strings.Join(Levels, ", "), word)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.level = level
	l.fatalOnly.Store(level == "FATAL")
	l.verbose.Store(level == "DEBUG" || level == "ALL")
	l.logger.SetLevel(hclogLevels[level])
	l.unlimited.SetLevel(hclogLevels[level])
	if level == "FATAL" { // only fatal lines pass, and those are written through l.logger
		l.unlimited.SetLevel(hclog.Off)
	}
	return nil
}

// exclude is hclog's filter. It keeps fatal lines, and drops all other lines at level FATAL.
// Otherwise it drops lines that repeat too often, unless the level is verbose.
func (l *Log) exclude(level hclog.Level, msg string, args ...any) bool {
	for i := 0; i+1 < len(args); i += 2 {
		if args[i] == "fatal" {
			return false
		}
	}
	if l.fatalOnly.Load() {
		return true
	}
	return !l.verbose.Load() && l.repeats.suppress(level, msg, args)
}

// Close closes the log, after which nothing may be logged.
func (l *Log) Close() error {
	l.repeats.close()
	var err error
	for _, c := range l.closers {
		err = errors.Join(err, c.Close())
	}
	return err
}

// teeWriter writes each line to the main output and to the Windows event log.
type teeWriter struct {
	io.Writer
	events hclog.LevelWriter
}

func (w teeWriter) LevelWrite(level hclog.Level, p []byte) (int, error) {
	n, err := w.Write(p)
	_, eventErr := w.events.LevelWrite(level, p)
	return n, errors.Join(err, eventErr)
}
