package scomtest

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"uuid"
)

// Options describes a management group. The zero value is a healthy SCOM 2022.
type Options struct {
	// Version is 1801, 1807, 2019, 2019UR1, 2022 (the default) or 2025.
	Version string
	Name    string // the management group's name; default CONTOSO-MG
	// Accounts may log on at every console. The default is DefaultAccount alone.
	Accounts []Account
	// LockAfter locks an account after this many consecutive failed logons that count towards a
	// lockout; 0 means never. The count restarts after LockWindow (default 30 minutes) without such a
	// failure.
	LockAfter  int
	LockWindow time.Duration
	// NoPasswordHistory also counts logons with the two previous passwords towards a lockout.
	NoPasswordHistory bool
	// SessionLifetime is how long a session lasts. The default is 24 hours.
	SessionLifetime time.Duration

	Seed uint64
	Now  func() time.Time // default time.Now

	// LateCommit returns the random delay between a version's LastModified and the time when it
	// becomes visible. If it is nil, versions are visible at once.
	LateCommit func(*rand.Rand) time.Duration
	// DuplicateEvery adds one duplicate to a response for every so many rows. The default is 50, and a
	// negative value adds none.
	DuplicateEvery int
	// Shape is the JSON format of responses.
	Shape Shape

	// ResetOnClose is an administrator's setting in SCOM 2022: a close of an unhealthy monitor's alert
	// resets the monitor instead of being rejected.
	ResetOnClose bool
	// BracedFailures prints the ids of alerts that could not be changed in braces and upper case, as
	// .NET may print a GUID.
	BracedFailures bool
	// DateForms is the date format that criteria accept: "iso" (with T and Z), "space", "us" (month
	// first) or "none". By default both of the first two work, because Microsoft's own examples and
	// public clients use either.
	DateForms string
	// UnknownDatesMatchNothing makes a date in any other format match no alert, as NULL does, instead
	// of being rejected.
	UnknownDatesMatchNothing bool
	// RowLimit truncates a response to this many rows, and keeps the oldest. 0 means no limit.
	RowLimit int
	// ScopeAsText limits a query to its SCOM group by appending AND and a condition to the text of the
	// criteria.
	ScopeAsText bool
	// SpaceZone replaces UTC as the time zone of dates in the format "space", which name no zone.
	SpaceZone *time.Location
	// ISOZone converts dates in the format "iso" to this zone's wall-clock time before they are
	// compared. By default, .NET parses a time with a Z into local time.
	ISOZone *time.Location
	// NewResources enables, on any Version, the routes that are documented since SCOM 2022. Whether
	// 2019 has them is not documented.
	NewResources bool
	// BadCriteriaStatus is the HTTP status of {"errorMessage":...} for bad criteria, default 400.
	BadCriteriaStatus int
	// StateNames are the names of the resolution states. nil means DefaultStateNames().
	StateNames map[int]string
	// BadCriteriaAsPage makes IIS replace SCOM's error about bad criteria with its own HTML page.
	BadCriteriaAsPage bool
	// Groups maps the full name of each SCOM group to the ids of its monitored objects. A query's
	// groupId (2022 and later) is that name, or the GroupID of that name.
	Groups map[string][]string
	// GroupDisplayNames maps a group's full name to its display name, which defaults to the full name.
	GroupDisplayNames map[string]string
	// GroupsByIDOnly does not accept a name as groupId. UnknownGroupIsEmpty returns no rows for an
	// unknown group, instead of an error.
	GroupsByIDOnly, UnknownGroupIsEmpty bool
	// NoGroupList disables the route data/scomGroups.
	NoGroupList bool
	// Computers are the names that the route data/state lists, in addition to ManagementServer and the
	// names in GroupComputers.
	Computers []string
	// GroupComputers maps a group's full name, as in Groups, to the names of its computers. A group
	// that is missing from Groups has no alerts.
	GroupComputers map[string][]string
	ComputersForm  ComputersForm
	ComputersScope ComputersScope

	// CacheBytes limits the cache of encoded rows. The default is 64 MiB; a negative value disables
	// it.
	CacheBytes int64
	// BufferResponses encodes a whole response in memory before sending its first byte, as if another
	// machine had done the encoding.
	BufferResponses bool
	// NoVersionLog disables the log behind [Group.Versions], for a demo that runs for days. Otherwise
	// Raise and Update panic once the log holds maxLoggedVersions versions.
	NoVersionLog bool
	// KeepPastVersions keeps all fields of every version, for [Group.PastVersions] and [Faults.Lag].
	KeepPastVersions bool
}

// Account is a user account that may log on.
type Account struct {
	User     string // DOMAIN\user
	Password string
	Role     string // default Operator; "Read-Only Operator" may not change alerts
}

// DefaultAccount may log on if Options.Accounts is nil.
var DefaultAccount = Account{User: `CONTOSO\svc-moogsoft`, Password: "simulated", Role: "Operator"}

// maxLoggedVersions limits the version log. An entry takes about 100 bytes, and a test that needs half
// a GiB of them has gone wrong.
const maxLoggedVersions = 5_000_000

// releases lists SCOM's releases, oldest first.
var releases = []string{"1801", "1807", "2019", "2019UR1", "2022", "2025"}

// Group is a simulated management group: the alerts and accounts that its consoles share. It is safe
// for concurrent use.
type Group struct {
	opt     Options
	release int    // index into releases
	id      string // the management group's GUID

	rules       sync.Map     // maps a rule's id to its Rule
	clockOffset atomic.Int64 // sum of all calls of StepClock, in nanoseconds

	mu            sync.Mutex // guards all below
	rnd           *rand.Rand
	shape         Shape
	states        map[int]string // names of resolution states
	scope         func(*Alert) bool
	store         store
	responseCount uint64                 // seeds the shuffle of each response's rows
	encoders      map[string]*rowEncoder // by requested columns and Shape
	users         map[string]*userRecord // by user name in lower case
	members       map[string][]string    // object ids by SCOM group; never modified, only replaced
	past          archive

	computers computers
}

// New returns an empty management group. It panics on an unknown Version, which is a typo in a test.
func New(opt Options) *Group {
	opt.Version = cmp.Or(opt.Version, "2022")
	release := slices.Index(releases, opt.Version)
	if release < 0 {
		panic("scomtest: no SCOM " + opt.Version + ", there are " + strings.Join(releases, ", "))
	}
	opt.Name = cmp.Or(opt.Name, "CONTOSO-MG")
	if opt.Accounts == nil {
		opt.Accounts = []Account{DefaultAccount}
	}
	opt.SessionLifetime = cmp.Or(opt.SessionLifetime, 24*time.Hour)
	if opt.Now == nil {
		opt.Now = time.Now
	}
	opt.DuplicateEvery = cmp.Or(opt.DuplicateEvery, 50)
	opt.BadCriteriaStatus = cmp.Or(opt.BadCriteriaStatus, 400)
	if opt.StateNames == nil {
		opt.StateNames = DefaultStateNames()
	}
	opt.CacheBytes = cmp.Or(opt.CacheBytes, 64<<20)
	g := &Group{
		opt: opt, release: release, shape: opt.Shape,
		rnd:      rand.New(rand.NewPCG(opt.Seed, 0x5c0)),
		encoders: map[string]*rowEncoder{},
		states:   maps.Clone(opt.StateNames),
		users:    map[string]*userRecord{},
		members:  opt.Groups,
	}
	g.store = store{alerts: map[string]*alertEntry{}, keepsVersionLog: !opt.NoVersionLog, cacheLimit: opt.CacheBytes}
	g.id = newGUID(g.rnd)
	g.computers = computers{all: opt.Computers, form: opt.ComputersForm}
	for name, members := range opt.GroupComputers {
		g.SetGroupComputers(name, members...)
	}
	for i := range alertTemplates {
		g.SetRule(alertTemplates[i].rule())
	}
	return g
}

// SetShape changes the JSON format of later responses.
func (g *Group) SetShape(s Shape) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shape = s
}

// SetScope limits all consoles to the alerts for which inScope returns true, like the scope of a user
// role. nil removes the limit.
func (g *Group) SetScope(inScope func(*Alert) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.scope = inScope
}

// SetMembers replaces the monitored objects of a SCOM group. No alert's LastModified changes.
func (g *Group) SetMembers(group string, objects []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	members := map[string][]string{}
	maps.Copy(members, g.members)
	members[group] = slices.Clone(objects)
	g.members = members
}

// Raise adds an alert and returns its id. A zero LastModified becomes the current time, and is the
// default of TimeRaised, TimeAdded and TimeStateModified. The alert is visible at once, unless
// Options.LateCommit delays it.
func (g *Group) Raise(a Alert) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.raise(a, g.now().Add(g.randomCommitDelay()))
}

// RaiseLate adds an alert that becomes visible only after the given delay.
func (g *Group) RaiseLate(a Alert, late time.Duration) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.raise(a, g.now().Add(late))
}

// RaiseAll adds the alerts in one transaction: all alerts without a LastModified get the same time.
func (g *Group) RaiseAll(alerts []Alert) []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now()
	visibleAt := now.Add(g.randomCommitDelay())
	ids := make([]string, len(alerts))
	for i, a := range alerts {
		if a.LastModified.IsZero() {
			a.LastModified = now
		}
		ids[i] = g.raise(a, visibleAt)
	}
	return ids
}

// Repeat simulates a recurrence of the alert's problem: it raises RepeatCount and LastModified. It
// reports whether the alert exists and is open, because SCOM never repeats a closed alert.
func (g *Group) Repeat(id string) bool {
	return g.change(id, -1, nil, func(a *Alert) bool {
		if a.ResolutionState == Closed {
			return false
		}
		a.RepeatCount++
		a.LastModifiedBy = "System"
		return true
	})
}

// SetState sets the resolution state as the user named by, even if the alert's monitor is unhealthy.
// It reports whether the alert exists.
func (g *Group) SetState(id string, state int, by string) bool {
	row := &HistoryRow{ModifiedBy: by, Comments: fmt.Sprintf("Resolution state set to %d.", state)}
	now := g.now()
	return g.change(id, -1, row, func(a *Alert) bool {
		a.setState(state, by, now)
		return true
	})
}

// Update changes an alert as the user named by, and reports whether the alert exists. The change must
// not touch ID or LastModified.
func (g *Group) Update(id, by string, change func(*Alert)) bool {
	return g.UpdateLate(id, by, -1, change)
}

// UpdateLate is like Update, but the new version becomes visible only after the given delay. If late
// is negative, Options.LateCommit chooses the delay.
func (g *Group) UpdateLate(id, by string, late time.Duration, change func(*Alert)) bool {
	row := &HistoryRow{ModifiedBy: by, Comments: "Alert properties changed."}
	return g.change(id, late, row, func(a *Alert) bool {
		a.LastModifiedBy = by
		change(a)
		return true
	})
}

// Delete removes the alert without a trace, as SCOM's grooming does. It reports whether the alert
// existed.
func (g *Group) Delete(id string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.remove(strings.ToLower(id))
}

// Groom removes the closed alerts that were last modified before the given time, and returns their
// number. SCOM grooms daily, by default after 7 days, and never removes open alerts.
func (g *Group) Groom(before time.Time) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.store.revealDue(g.now())
	var gone []string
	for id, e := range g.store.alerts {
		if a := &e.newest.alert; a.ResolutionState == Closed && a.LastModified.Before(before) {
			gone = append(gone, id)
		}
	}
	for _, id := range gone {
		g.remove(id)
	}
	return len(gone)
}

// Snapshot lists the alerts that a console would return now, sorted by id.
func (g *Group) Snapshot() []Alert {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.store.revealDue(g.now())
	list := make([]Alert, 0, len(g.store.alerts))
	for _, e := range g.store.alerts {
		if e.visible != nil && g.isInScope(&e.visible.alert) {
			list = append(list, e.visible.alert)
		}
	}
	slices.SortFunc(list, func(a, b Alert) int { return strings.Compare(a.ID, b.ID) })
	return list
}

// JSONLines returns the given columns of all alerts, one row per line, encoded as by data/alert.
func (g *Group) JSONLines(columns []string) []byte {
	f := g.find(matchAll, nil, columns, 0)
	var b []byte
	for _, v := range f.rows {
		b = append(f.encoder.appendRow(b, &v.alert, f.now), '\n')
	}
	return b
}

// Get returns the alert's currently visible version.
func (g *Group) Get(id string) (Alert, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.store.revealDue(g.now())
	e := g.store.alerts[strings.ToLower(id)]
	if e == nil || e.visible == nil {
		return Alert{}, false
	}
	return e.visible.alert, true
}

// Len is the number of alerts in the database, visible or not.
func (g *Group) Len() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.store.alerts)
}

func (g *Group) now() time.Time { return g.opt.Now().Add(time.Duration(g.clockOffset.Load())).UTC() }

func (g *Group) isAtLeastRelease(version string) bool {
	return g.release >= slices.Index(releases, version)
}

func (g *Group) isInScope(a *Alert) bool { return g.scope == nil || g.scope(a) }

// randomCommitDelay returns how long a new version stays invisible. The caller holds mu.
func (g *Group) randomCommitDelay() time.Duration {
	if g.opt.LateCommit == nil {
		return 0
	}
	return g.opt.LateCommit(g.rnd)
}

// raise adds an alert that becomes visible at visibleAt. The caller holds mu.
func (g *Group) raise(a Alert, visibleAt time.Time) string {
	if a.ID == "" {
		a.ID = newGUID(g.rnd)
	}
	a.ID = strings.ToLower(a.ID)
	now := g.now()
	if a.LastModified.IsZero() {
		a.LastModified = now
	}
	for _, t := range []*time.Time{&a.TimeRaised, &a.TimeAdded, &a.TimeStateModified} {
		if t.IsZero() {
			*t = a.LastModified
		}
	}
	a.LastModifiedBy = cmp.Or(a.LastModifiedBy, "System")
	for _, t := range []*time.Time{&a.TimeRaised, &a.TimeAdded, &a.LastModified, &a.TimeResolved,
		&a.TimeStateModified, &a.StateLastModified, &a.MaintenanceChanged} {
		*t = sqlTime(*t)
	}
	g.add(a, now, visibleAt)
	return a.ID
}

// change commits the next version of an alert, unless edit returns false. The version becomes visible
// after the delay late. If late is negative, Options.LateCommit chooses the delay.
func (g *Group) change(id string, late time.Duration, row *HistoryRow, edit func(*Alert) bool) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.changeLocked(id, late, row, edit)
}

func (g *Group) changeLocked(id string, late time.Duration, row *HistoryRow, edit func(*Alert) bool) bool {
	e := g.store.alerts[strings.ToLower(id)]
	if e == nil {
		return false
	}
	a := e.newest.alert
	if !edit(&a) {
		return false
	}
	if late < 0 {
		late = g.randomCommitDelay()
	}
	now := g.now()
	// Consecutive versions of an alert never have the same LastModified, because a transaction takes
	// longer than a tick of SQL Server's clock. The later version looks older only if the clock was
	// set back.
	last := e.newest.alert.LastModified
	setBack := e.newest.clockOffset > g.clockOffset.Load()
	a.LastModified = sqlTime(now)
	if a.LastModified.Equal(last) || a.LastModified.Before(last) && !setBack {
		a.LastModified = nextSQLTime(last)
	}
	if row != nil {
		row.ID = newGUID(g.rnd)
		row.TimeModified = a.LastModified
		e.addHistoryRow(*row)
	}
	g.add(a, now, now.Add(late))
	return true
}

func (a *Alert) setState(state int, by string, now time.Time) {
	a.ResolutionState = state
	a.LastModifiedBy = by
	a.TimeStateModified = sqlTime(now)
	if state == Closed {
		a.ResolvedBy = by
		a.TimeResolved = sqlTime(now)
	} else {
		a.ResolvedBy = ""
		a.TimeResolved = time.Time{}
	}
}

// newGUID returns a random GUID in the format that SCOM prints.
func newGUID(r *rand.Rand) string {
	var b uuid.UUID
	binary.BigEndian.PutUint64(b[:8], r.Uint64())
	binary.BigEndian.PutUint64(b[8:], r.Uint64())
	b[6] = b[6]&0x0f | 0x40
	b[8] = b[8]&0x3f | 0x80
	return b.String()
}
