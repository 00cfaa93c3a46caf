package summary

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

const (
	// StormWindow is the time over which a storm's alerts are counted. The window slides. Otherwise one
	// alert every four minutes would keep its name behind an acknowledged summary for ever.
	StormWindow = 5 * time.Minute
	// flapLimit is how many alerts a monitor may raise on one object within flapWindow.
	flapLimit  = 3
	flapWindow = 2 * time.Hour
	// maxReturns limits the remembered alerts of one monitor on one object.
	maxReturns = 200
)

// kinds are checksums of what an alert shares with others.
type kinds struct {
	storm uint64 // with the alerts of one storm
	flap  uint64 // with those of its monitor on the same object
}

func kindsOf(a *alert.Alert, route string) kinds {
	storm := checksum(a.Name, a.Severity, a.Priority, a.IsMonitorAlert, route)
	return kinds{storm: storm, flap: checksum(storm, cmp.Or(a.ObjectID, a.PrincipalName+a.ObjectPath+a.ObjectDisplayName))}
}

func checksum(values ...any) uint64 {
	sum := fnv.New64a()
	fmt.Fprintln(sum, values...)
	return sum.Sum64()
}

type arrival struct {
	key    uint64 // arrivals with the same key count once
	at     alert.Millis
	lasted time.Duration // how long the alert was open; zero if it still is
}

// arrivals holds the latest alerts of each kind, oldest first.
type arrivals map[uint64][]arrival

// add counts an alert once, and returns at most limit of the kind's alerts within the window.
func (all arrivals) add(kind uint64, next arrival, now alert.Millis, window time.Duration, limit int) []arrival {
	list := slices.DeleteFunc(all[kind], func(old arrival) bool { return old.key == next.key || !isWithin(old.at, now, window) })
	list = append(list, next)
	all[kind] = list[max(0, len(list)-limit):]
	return all[kind]
}

// isWithin reports whether t is recent. It may lie in the future, if SCOM's clock was set back.
func isWithin(t, now alert.Millis, window time.Duration) bool { return now.Sub(t).Abs() < window }

// counts finds storms and flapping among the alerts that are due at one destination.
type counts struct {
	due       arrivals                // by kinds.storm
	returns   arrivals                // by kinds.flap
	lastStorm map[uint64]alert.Millis // by kinds.storm
	sweptAt   alert.Millis
}

func newCounts() counts {
	return counts{due: arrivals{}, returns: arrivals{}, lastStorm: map[uint64]alert.Millis{}}
}

// addReturn counts a monitor's alert. It returns the number of its recent alerts on the same object,
// and how long those that were never sent have lasted together.
func (c *counts) addReturn(a *alert.Alert, kind kinds, now alert.Millis) (count int, lasted time.Duration) {
	next := arrival{key: checksum(a.ID), at: alert.MillisOf(a.TimeAdded)}
	if !isWithin(next.at, now, flapWindow) {
		return 0, 0
	}
	if hasEnded(a) {
		next.lasted = a.ClosedAt().Sub(next.at)
	}
	list := c.returns.add(kind.flap, next, now, flapWindow, maxReturns)
	for _, one := range list {
		lasted += one.lasted
	}
	return len(list), lasted
}

// addDue counts an alert that would page now. If more than limit have, it returns until when the next
// alert would exceed the limit too, and otherwise zero. Storms are counted when alerts are due, not
// when they were raised, so a backlog and the end of a mute need no rule of their own.
func (c *counts) addDue(a *alert.Alert, kind kinds, now alert.Millis, limit int) (stormUntil alert.Millis) {
	next := arrival{key: checksum(a.ID), at: now}
	if a.IsMonitorAlert { // each object counts once, or a few that flap would keep a storm going for ever
		next.key = kind.flap
	}
	list := c.due.add(kind.storm, next, now, StormWindow, limit+1)
	if len(list) <= limit {
		return 0
	}
	c.lastStorm[kind.storm] = now
	return list[1].at.Add(StormWindow)
}

// hadStorm reports whether alerts of this kind have recently exceeded the limit.
func (c *counts) hadStorm(kind kinds, now alert.Millis) bool {
	return isWithin(c.lastStorm[kind.storm], now, flapWindow)
}

// sweep forgets the kinds that have been quiet for longer than any window.
func (c *counts) sweep(now alert.Millis) {
	if isWithin(c.sweptAt, now, flapWindow) {
		return
	}
	c.sweptAt = now
	isQuiet := func(_ uint64, list []arrival) bool {
		return !slices.ContainsFunc(list, func(one arrival) bool { return isWithin(one.at, now, flapWindow) })
	}
	maps.DeleteFunc(c.due, isQuiet)
	maps.DeleteFunc(c.returns, isQuiet)
	maps.DeleteFunc(c.lastStorm, func(_ uint64, at alert.Millis) bool { return !isWithin(at, now, flapWindow) })
}
