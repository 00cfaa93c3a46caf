package scaffold

import (
	"errors"
	"io"
	"time"
)

// Options are init's flags.
type Options struct {
	Primary   string            // host name or IP address
	Secondary string            // host name or IP address; optional
	Witness   string            // host name or IP address; optional
	Etcd      []string          // endpoints of an etcd that replaces the witness; optional
	Scom      []string          // hosts of the SCOM servers
	Lam       []string          // URLs of Moogsoft's LAMs
	ScomUser  string            // DOMAIN\user; optional
	Api       string            // "rest" or "sdk"; if empty, "rest" or the choice of the imported file
	Auth      string            // "network", "windows" or "kerberos", for web consoles; if empty, see NeedsWindows
	Import    string            // path of the SCOMConnectorConfig.json of Moogsoft's connector; optional
	PollTime  string            // path of that connector's SCOMLastPollTime.json; if empty, searched next to Import
	LogConfig string            // path of its SCOMConnector.exe.config; if empty, searched next to Import and above
	Answers   map[string]string // values, by key, that the import cannot determine
	Out       string            // parent of the nodes' folders
	Name      string            // distinguishes connectors on one machine; if empty, the default folder and service
	Port      int               // HTTP port; the cluster uses the next. If 0, the imported port or the default
	NoHTTPS   bool              // the pages and the API use plain HTTP
	// NoTokenFrom lists the addresses that need no read or callback token. If it is empty, an import
	// lists Moogsoft's servers.
	NoTokenFrom []string
	// LookUp returns a host's IP addresses. If it is nil, no name is looked up.
	LookUp func(host string) []string
	// Destination is the type of destination that the user chose instead of a LAM, if any. It is
	// meant for a later "destination add".
	Destination string
	// UserTypesPassword is set if a user is about to type SCOM's password. The run is then interactive
	// anyway, so optional prompts cannot block a script.
	UserTypesPassword bool
	// ReplacesUnfinishedInstall is set if the answers of an unfinished installation are discarded.
	// The user may then be asked for the nodes again.
	ReplacesUnfinishedInstall bool
	// NeedsWindows reports whether the web console at url requires Windows authentication. If it is
	// nil, no console is probed.
	NeedsWindows func(url string) bool
	// GOOS is the operating system that the files and commands are written for. The default is the
	// running one.
	GOOS string
	// Packaged is set if a Linux package installed the program and its service.
	Packaged bool
	// Now is the time at which the certificates are issued. The default is the current time.
	Now time.Time
}

// HasLAM reports whether alerts go to Moogsoft.
func (o *Options) HasLAM() bool { return len(o.Lam) > 0 || o.Import != "" }

// ErrUsage marks errors in the flags.
var ErrUsage = errors.New("wrong use of init")

// ErrExists means that a folder exists already.
var ErrExists = errors.New("already exists")

// usageError is an error in the flags or answers. It matches ErrUsage.
type usageError string

func (u usageError) Error() string      { return string(u) }
func (usageError) Is(target error) bool { return target == ErrUsage }

// Init creates the nodes' folders, and prints the remaining steps to out. If in is not nil, Init
// prompts there for missing options.
func Init(o Options, in io.Reader, out io.Writer) error {
	if in != nil {
		if err := o.validateGiven(); err != nil {
			return err
		}
		if err := promptForInit(&o, in, out); err != nil {
			return err
		}
	}

	p, err := newPlan(o)
	if err != nil {
		return err
	}
	folders, err := p.buildFolders()
	if err != nil {
		return err
	}
	if err := writeFolders(o.Out, folders); err != nil {
		return err
	}
	return p.printNextSteps(out)
}
