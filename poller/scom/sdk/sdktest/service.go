package sdktest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
)

func newBuildContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), 2*time.Minute)
}

// Service simulates the Data Access Service of a management server. It is safe for concurrent use.
type Service struct {
	Host   string // a loopback address for this service alone, because the port is always 5724
	group  *scomtest.Group
	events *scomtest.Group // stores events as alerts, because both use the same criteria syntax

	mu                sync.Mutex // guards all below
	listener          net.Listener
	conns             map[net.Conn]int // process id of each connection's client; 0 before its logon
	faults            Faults
	queuedFaults      []Faults      // applied in turn as the current faults run out
	faultsChanged     chan struct{} // closed when the faults change
	requestCounts     map[string]int
	alertRowCount     int
	servers           []Server
	agents            []Agent
	agentIndex        map[string]int // index into agents, by agent id
	latency           time.Duration
	version           string
	unavailable       map[string]bool      // ids of the objects whose agents do not respond
	translations      map[[2]string]string // translated alert names, by language and English name
	heartbeatInterval time.Duration        // time between two heartbeats of an agent
	wg                sync.WaitGroup
}

// Faults are the failures that the service simulates. The zero value is a healthy service.
type Faults struct {
	// Request limits the faults to one kind of request, such as connect, alerts, instances
	// (computers), update, rule, or task (the agent's part of a monitor reset). client.respond has all
	// kinds. It may also be scomtest.OpenAlertsPath. Empty means all requests.
	Request string
	Count   int // clears the faults after this many requests; 0 means never

	Delay        time.Duration // delay before the request is processed
	Hang         bool          // sends no response; closes the connection when the faults change
	Drop         bool          // closes the connection without executing the request
	ExecuteFirst bool          // executes the request before Hang, Drop, Kill or Exceptions applies
	Kill         bool          // kills the client's process, as kill -9 does
	Exceptions   []string      // pairs of name and message to throw, outermost exception first
	// StopAtRow makes the client send the request "stop" when it reads the description of the row with
	// this index. A test can thus interrupt a response in the middle. Shorter responses do not count
	// towards Count.
	StopAtRow int
}

// Serve starts a service for the management group. The service stops when the test ends.
func Serve(t testing.TB, group *scomtest.Group) *Service {
	t.Helper()
	s := &Service{
		group:         group,
		events:        scomtest.New(scomtest.Options{NoVersionLog: true}),
		conns:         map[net.Conn]int{},
		faultsChanged: make(chan struct{}),
		requestCounts: map[string]int{},
		latency:       time.Millisecond,
		version:       "7.2.11719.0",
		unavailable:   map[string]bool{},
		translations:  map[[2]string]string{},
	}
	for range 100 { // all of 127.0.0.0/8 is loopback
		s.Host = fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(254), rand.IntN(256), 1+rand.IntN(254))
		if s.Start() == nil {
			break
		}
	}
	if s.listener == nil {
		t.Fatal("no address of this machine has port 5724 free")
	}
	t.Cleanup(s.Stop)
	return s
}

// Start lets the service listen again after a Stop.
func (s *Service) Start() error {
	l, err := (&net.ListenConfig{}).Listen(context.Background(), "tcp", net.JoinHostPort(s.Host, "5724"))
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listener = l
	s.wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			s.mu.Lock()
			s.conns[c] = 0
			s.mu.Unlock()
			s.wg.Go(func() { s.serve(c) })
		}
	})
	return nil
}

// Stop stops the service, and closes all connections.
func (s *Service) Stop() {
	s.mu.Lock()
	if s.listener != nil {
		_ = s.listener.Close()
	}
	s.mu.Unlock()
	s.Disconnect()
	s.SetFaults(Faults{}) // releases hanging requests, so that they finish
	s.wg.Wait()
}

// Disconnect closes all connections, as a restart does.
func (s *Service) Disconnect() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		_ = c.Close()
	}
}

// SetFaults replaces the faults.
func (s *Service) SetFaults(f Faults) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults = f
	s.queuedFaults = nil
	close(s.faultsChanged)
	s.faultsChanged = make(chan struct{})
}

// SetLatency sets how long each call to the server takes. The default is 1 ms.
func (s *Service) SetLatency(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latency = d
}

// SetVersion sets the version that later logons report, by default that of SCOM 2016. Whether a close
// is rejected still depends on the version of the scomtest.Group.
func (s *Service) SetVersion(version string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.version = version
}

// SetUnavailable marks the agent of the monitored object with this id as not responding.
func (s *Service) SetUnavailable(object string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unavailable[object] = true
}

// Translate sets the name that alerts with the given English name have in a language such as DEU.
func (s *Service) Translate(language, english, name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.translations[[2]string{language, english}] = name
}

// QueueFaults adds faults that apply after the current faults, which must have a Count.
func (s *Service) QueueFaults(f Faults) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queuedFaults = append(s.queuedFaults, f)
}

// Kill kills a process, as kill -9 does.
func Kill(pid int) error {
	p, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	return p.Kill()
}

// RequestCount returns how many requests of this kind the service has received.
func (s *Service) RequestCount(request string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requestCounts[request]
}

// AlertRowCount returns how many rows the service has found for queries of alerts.
func (s *Service) AlertRowCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.alertRowCount
}

// ConnectedPIDs returns the sorted process ids of the clients that are logged on.
func (s *Service) ConnectedPIDs() []int {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []int
	for _, pid := range s.conns {
		if pid != 0 {
			all = append(all, pid)
		}
	}
	slices.Sort(all)
	return all
}

// faultsFor counts a request, and returns the faults that apply to it. fields are the kind of request
// and its arguments. The channel is closed when these faults are replaced.
func (s *Service) faultsFor(fields []string) (Faults, <-chan struct{}) {
	kinds := []string{fields[0]}
	if fields[0] == "alerts" && strings.Contains(fields[2], scomtest.OpenAlertsCriteria) {
		kinds = append(kinds, scomtest.OpenAlertsPath)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, kind := range kinds {
		s.requestCounts[kind]++
	}
	f := s.faults
	if f.Request != "" && !slices.Contains(kinds, f.Request) {
		return Faults{Delay: s.latency}, nil
	}
	f.Delay += s.latency
	if f.StopAtRow == 0 {
		s.countFault()
	}
	return f, s.faultsChanged
}

// countFault counts a request that the faults have affected, and moves on to the queued faults when
// Count runs out. The caller holds s.mu.
func (s *Service) countFault() {
	if s.faults.Count == 0 {
		return
	}
	s.faults.Count--
	if s.faults.Count == 0 {
		s.faults = Faults{}
		if len(s.queuedFaults) > 0 {
			s.faults = s.queuedFaults[0]
			s.queuedFaults = s.queuedFaults[1:]
		}
	}
}

// client is the service's state for one connection.
type client struct {
	*Service
	conn     net.Conn
	user     string // empty until the client has logged on
	role     string
	language string
	pid      int
}

// serve handles the requests of one connection. A request is one line. The response has a line for
// each row, beginning with a space, and then "+" for success, or "-" and an exception.
func (s *Service) serve(conn net.Conn) {
	c := &client{Service: s, conn: conn}
	defer func() {
		_ = conn.Close()
		s.mu.Lock()
		delete(s.conns, conn)
		s.mu.Unlock()
	}()
	in := bufio.NewReaderSize(conn, 1<<20)
	out := bufio.NewWriterSize(conn, 64<<10)
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		fields := decodeLine(strings.TrimSuffix(line, "\n"))
		faults, faultsChanged := s.faultsFor(fields)
		if faults.Delay > 0 {
			select {
			case <-time.After(faults.Delay):
			case <-faultsChanged:
			}
		}
		fails := faults.Hang || faults.Drop || faults.Kill || len(faults.Exceptions) > 0
		var rows [][]string
		if !fails || faults.ExecuteFirst {
			rows, err = c.respond(fields, faults.StopAtRow)
		}
		if faults.StopAtRow > 0 && len(rows) > faults.StopAtRow {
			s.mu.Lock()
			s.countFault()
			s.mu.Unlock()
		}
		if faults.Hang {
			<-faultsChanged
			return
		}
		if faults.Kill {
			_ = Kill(c.pid) // the process may have exited already
		}
		if faults.Drop || faults.Kill {
			return
		}
		statusLine := "+"
		if exception, ok := errors.AsType[sdkException](err); ok {
			statusLine = "-" + encodeLine(exception)
		}
		if len(faults.Exceptions) > 0 {
			rows = nil
			statusLine = "-" + encodeLine(faults.Exceptions)
		}
		for _, r := range rows {
			_, _ = out.WriteString(" " + encodeLine(r) + "\n")
		}
		_, _ = out.WriteString(statusLine + "\n")
		if out.Flush() != nil {
			return
		}
	}
}

// sdkException is an exception for the SDK to throw: its name and its message.
type sdkException []string

func (e sdkException) Error() string { return strings.Join(e, ": ") }

var errNoPermission = sdkException{
	"UnauthorizedAccessEnterpriseManagementException", "The user does not have sufficient permission to perform the operation.",
}

// respond executes a request and returns its rows. fields are the kind of request and its arguments.
func (c *client) respond(fields []string, stopAt int) ([][]string, error) {
	if fields[0] == "connect" {
		c.language = fields[4]
		return c.connect(fields[1], fields[2], fields[3])
	}
	if fields[0] == "task" { // the agent's part of a "reset", on a separate connection
		return nil, c.resetMonitor(fields[1], fields[2])
	}
	if c.user == "" {
		return nil, errNoPermission
	}
	switch fields[0] {
	case "alerts":
		return c.alertRows(fields[1], fields[2], stopAt)
	case "events":
		return c.eventRows(fields[1], fields[2])
	case "update":
		return c.updateAlerts(fields[1], fields[2:])
	case "history":
		var rows [][]string
		for _, h := range c.group.History(fields[1]) {
			rows = append(rows, []string{h.ID, h.ModifiedBy, h.Comments, ticks(h.TimeModified)})
		}
		return rows, nil
	case "states":
		var rows [][]string
		for n, name := range c.group.StateNames() {
			rows = append(rows, []string{strconv.Itoa(n), name})
		}
		return rows, nil
	case "groups":
		return c.groupRows(fields[1]), nil
	case "instances":
		return c.instanceRows(fields[1], fields[2], fields[3] == "1")
	case "rule", "monitor":
		return c.workflowRows(fields[0], fields[1])
	case "knowledge":
		return c.articleRows(fields[1])
	case "object":
		c.mu.Lock()
		defer c.mu.Unlock()
		return [][]string{{formatBool(!c.unavailable[fields[1]])}}, nil
	case "reset":
		if strings.HasPrefix(c.role, "Read-") {
			return nil, errNoPermission
		}
		return nil, nil
	case "servers", "agents", "computers", "failover", "parents":
		return c.respondToAdmin(fields)
	case "stop", "classes":
		return nil, nil
	}
	return nil, sdkException{"NotSupportedException", fields[0]}
}

// CurrentUser is the account of a client that logs on without credentials.
const CurrentUser = `CONTOSO\own`

func (c *client) connect(user, password, pid string) ([][]string, error) {
	account := scomtest.Account{User: CurrentUser, Role: "Operator"}
	ok := user == null
	if !ok {
		account, ok = c.group.LogOn(user, password)
	}
	if !ok {
		return nil, errNoPermission
	}
	c.user = account.User
	c.role = account.Role
	c.pid, _ = strconv.Atoi(pid)
	c.mu.Lock()
	c.conns[c.conn] = c.pid
	version := c.version
	c.mu.Unlock()
	name, id := c.group.Identity()
	return [][]string{{name, id, version}}, nil
}
