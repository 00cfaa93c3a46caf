package service

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"syscall"
	"time"
)

// Spec describes a node, or an SDK gateway, that runs as a service.
type Spec struct {
	Name            string // the service's name
	Account         string // the account to run under; if empty, the platform's default
	Password        string // the password of a Windows account that needs one
	Program         string // absolute path of this program
	NodeFile        string // absolute path of node.json
	ConfigFile      string // absolute path of the cluster's settings; if empty, next to NodeFile
	Home            string // the folder of NodeFile, which holds settings and secrets
	DataDir         string
	Writable        []string // further private folders that the node writes to, such as the log's
	LogFile         string   // if empty, the default log file
	Shared          []string // folders that others also write to; their owner and rights are not changed
	Ports           []string // the ports that the service listens on
	ComputerAccount string   // on Windows, this machine's account, DOMAIN\MACHINE$; empty outside a domain
	Description     string   // if empty, the description of a node
	Arguments       []string // the command line of a gateway, which has no NodeFile
	Readable        []string // other files and folders that the service reads
	NeedsJIT        bool     // the service starts a .NET program, which generates code at run time
}

// DefaultName is the name of a node's service, unless another is given.
const DefaultName = "scomconnector"

// GatewayName is the name of a gateway's service.
const GatewayName = DefaultName + "-gateway"

// StartTimeout and StopTimeout limit how long the service manager waits. A node stops within ten
// seconds.
const (
	StartTimeout = 90 * time.Second
	StopTimeout  = 20 * time.Second
)

// arguments returns the service's command line, without the program.
func (s *Spec) arguments() []string {
	if len(s.Arguments) > 0 {
		return s.Arguments
	}
	args := []string{"run", "--node", s.NodeFile}
	if s.ConfigFile != "" {
		args = append(args, "--config", s.ConfigFile)
	}
	return args
}

// Plan is an ordered list of changes to the machine.
type Plan interface {
	// String describes the plan for a person. On Linux it is an equivalent shell script.
	String() string
}

// Manager is a service manager. The calls that change the machine need an administrator.
type Manager interface {
	// PlanInstall and PlanUninstall compute the necessary changes, without making them.
	PlanInstall(s Spec) (Plan, error)
	PlanUninstall(name string) (Plan, error)
	// Execute carries out a plan that this Manager made, and reports each step.
	Execute(ctx context.Context, p Plan, report func(string)) error
	// Start returns once the node has reported that it is ready, and Stop once the service has
	// stopped.
	Start(ctx context.Context, name string) error
	Stop(ctx context.Context, name string) error
	// Running reports whether the service is running. It fails if the service is not installed.
	Running(ctx context.Context, name string) (bool, error)
}

// ErrNoManager means that this machine runs no supported service manager.
var ErrNoManager = errors.New("no systemd runs on this machine")

// ErrNotAdministrator means that the operation needs an administrator.
var ErrNotAdministrator = errors.New("only an administrator may do this")

// ErrLogon means that Windows does not let the service's account log on.
var ErrLogon = errors.New("the service's account may not log on (Windows error 1069)")

// ErrInvalidName means that a service cannot have the given name.
var ErrInvalidName = errors.New("not a valid name for a service")

// ErrPackaged means that a package has installed the service, so another copy of the program must
// not replace it.
var ErrPackaged = errors.New(
	"a package has installed scomconnector on this machine, and keeps its program and service up to date")

// ErrInvalidLocation means that a service cannot have its files at the given path.
var ErrInvalidLocation = errors.New("not a valid place for a service's files")

// locationError is an ErrInvalidLocation with its reason.
type locationError string

func (m locationError) Error() string      { return string(m) }
func (locationError) Is(target error) bool { return target == ErrInvalidLocation }

// checkServiceName rejects a name that could have a special meaning in a unit, a path or a registry
// key.
func checkServiceName(name string) error {
	if name == "" || len(name) > 80 {
		return fmt.Errorf("%q is %w: use 1 to 80 letters, digits, hyphens and underscores", name, ErrInvalidName)
	}
	if !serviceNamePattern.MatchString(name) {
		return fmt.Errorf("%q is %w: use only letters, digits, hyphens and underscores", name, ErrInvalidName)
	}
	return nil
}

var serviceNamePattern = regexp.MustCompile(`^[\w-]+$`)

// Starter describes who started this process: a service manager or a person.
type Starter struct {
	Supervisor
	IsManaged   bool        // a service manager started the process
	ServiceName string      // set only on Windows, where the manager provides it
	StopSignals []os.Signal // the signals that should stop this process
}

// stopSignals returns the signals that should stop a process. On Windows, a background process also
// receives SIGTERM when any user logs off, so a service must ignore that signal. The service
// manager stops a service by other means.
func stopSignals(goos string, background bool) []os.Signal {
	if goos == "windows" && background {
		return []os.Signal{os.Interrupt}
	}
	return []os.Signal{os.Interrupt, syscall.SIGTERM}
}

// Supervisor receives the node's state on behalf of the service manager that started this process,
// such as systemd. Calls may overlap and must return promptly. The node does not depend on their
// success.
type Supervisor interface {
	// Ready reports that the node is serving.
	Ready()
	// Verdict reports the one-sentence summary of the node's status, whenever it changes.
	Verdict(sentence string)
	// Beat is called about once a second, after the node has read its own state. If the calls stop,
	// the node is hung.
	Beat()
	// Stopping reports that the node has begun an orderly shutdown.
	Stopping()
}

// NopSupervisor is the Supervisor of a process that a person has started.
type NopSupervisor struct{}

// Ready, Verdict, Beat and Stopping do nothing.
func (NopSupervisor) Ready()         {}
func (NopSupervisor) Verdict(string) {}
func (NopSupervisor) Beat()          {}
func (NopSupervisor) Stopping()      {}
