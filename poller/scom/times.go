package scom

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// A position is compared with the times in rows and with the dates in criteria, and both are poorly
// documented. Whether lastmodified is UTC is not documented; lastmodifiedutc says so by its name.
// Dates in criteria are documented without a zone, in GMT, and it is not said how a date with a Z
// is read: .NET makes it a local time by default.
//
// So after each log-on the client picks an alert and asks SCOM whether it was modified in the
// second that its row shows. That compares column, criteria and database, for an alert of any age
// and in any zone, half hours included. If they disagree and the column is UTC by its name, or
// comes from the SDK, the other form of dates is tried; so it is if the configured form is refused.
// A column that is not UTC is refused and not corrected: when summer time ends, an hour of local time comes twice, and a
// change in the second one would look older than one in the first, and be dropped.

// The forms of dates in criteria.
const (
	formISO   = "iso"
	formSpace = "space"
)

// errUnproven: rows came, or the form of dates has changed, before it was known that the times are UTC.
var errUnproven = errors.New("the times are not proven to be UTC")

// namesUTC reports whether the server offers the column whose name says that it is UTC.
func (s *session) namesUTC() bool {
	return slices.ContainsFunc(s.offered, func(name string) bool { return strings.EqualFold(strings.TrimSpace(name), "lastmodifiedutc") })
}

// beginTimes is what a new session knows of times.
func (s *session) beginTimes(form string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.form, s.utc = form, s.namesUTC()
}

// named reports whether the times in rows are those of columns that are UTC by their names.
func (s *session) named() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.utc
}

// believed reports whether the times in rows are known to be UTC, so that a difference comes from how
// dates in criteria are read. All times of the SDK are UTC.
func (s *session) believed() bool { return s.named() || s.sdk != "" }

// withoutUTC is for a server that lists columns in UTC and does not fill them: from now on the
// others are asked for.
func (s *session) withoutUTC() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.utc = false
	s.columns = rest.ChooseColumns(slices.DeleteFunc(slices.Clone(s.offered), func(name string) bool {
		return strings.HasSuffix(strings.ToLower(strings.TrimSpace(name)), "utc")
	}))
}

// looked notes that an alert to test the times on is looked for, and reports whether that was so within the last minute.
func (s *session) looked() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.sampled) < time.Minute {
		return true
	}
	s.sampled = time.Now()
	return false
}

func (s *session) times() (form string, proven bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.form, s.proven
}

// otherForm changes to the form of dates that was not tried in this session, if there is one; used is the one that was refused.
func (s *session) otherForm(used string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.form != used {
		return true // another poll has changed it
	}
	if s.formsTried {
		return false
	}
	s.formsTried, s.proven = true, false
	if s.form == formISO {
		s.form = formSpace
	} else {
		s.form = formISO
	}
	return true
}

// useForm returns to a form of dates that the server reads, though not as UTC.
func (s *session) useForm(form string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.form = form
}

func (s *session) prove() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.proven = true
}

// read asks the session's console for q and hands the rows over, after a test of the times if that
// is still to be done.
func (c *console) read(ctx context.Context, s *session, q alert.Query, row func(alert.Row) error) (alert.Answer, error) {
	for try := range 3 { // the form may change once, and the first alert of all may come between test and poll
		if _, proven := s.times(); !proven && (try > 0 || !s.looked()) {
			if err := c.settleTimes(ctx, s, q.Slow); err != nil {
				return alert.Answer{}, err
			}
		}
		if err := c.learnStates(ctx, s, time.Hour); err != nil {
			return alert.Answer{}, err
		}
		if err := c.learnGroups(ctx, s, q); err != nil {
			return alert.Answer{}, err
		}
		_, proven := s.times()
		odd := &unsettled{session: s, row: row}
		answer, err := c.query(ctx, s, q, func(r alert.Row) error {
			if !proven && r.Alert != nil {
				return errUnproven
			}
			return odd.take(r)
		})
		if errors.Is(err, errUnproven) {
			continue
		}
		if err == nil {
			err = c.settleStates(ctx, s, odd)
		}
		if err == nil {
			c.noteRows(ctx, s, q, answer.Rows)
		}
		return answer, err
	}
	return alert.Answer{}, rest.Failf(alert.CauseAnswer, "the times in its rows could not be tested: the alerts change too fast; retrying at the next poll")
}

// query asks for q in the session's form of dates.
func (c *console) query(ctx context.Context, s *session, q alert.Query, row func(alert.Row) error) (alert.Answer, error) {
	form, proven := s.times()
	text, err := rest.Criteria(q, form)
	if err != nil {
		return alert.Answer{}, err
	}
	rep, err := c.ask(ctx, s, text, q.Group, q.Slow)
	if f, ok := errors.AsType[*rest.Failure](err); ok && f.Class == alert.FaultCriteria && (q.From != 0 || q.To != 0) && s.otherForm(form) {
		return alert.Answer{}, errUnproven
	}
	if err != nil {
		return alert.Answer{}, err
	}
	defer rep.close()
	if proven && !s.named() {
		row = neverAhead(dateOf(rep), row)
	}
	answer, err := c.consume(ctx, s, rep, row)
	return answer, unwrapOwn(err)
}

// neverAhead refuses rows that are ahead of the console's clock: what passed the test in winter may be an hour ahead in summer.
func neverAhead(date alert.Millis, row func(alert.Row) error) func(alert.Row) error {
	return func(r alert.Row) error {
		if r.Alert != nil && date != 0 {
			if one := (sample{r.ID, alert.MillisOf(r.Alert.LastModified), date}); one.ahead() > mostAhead {
				return notUTC(one, one.ahead(), one.clock())
			}
		}
		return row(r)
	}
}

// unwrapOwn unwraps the errors of this file's own callbacks, which are between the caller's and the
// rows.
func unwrapOwn(err error) error {
	own, ok := errors.AsType[rest.CallbackError](err)
	if !ok {
		return err
	}
	if _, refused := errors.AsType[*rest.Failure](own.Err); refused || errors.Is(own.Err, errUnproven) || errors.Is(own.Err, errEnough) {
		return own.Err
	}
	return err
}

// sample is an alert on which times are tested.
type sample struct {
	id   alert.ID
	at   alert.Millis
	seen alert.Millis // the console's clock then; zero without one
}

func (o sample) ahead() time.Duration { return o.at.Sub(o.seen) }
func (o sample) clock() string {
	return "the console's own clock says " + o.seen.Time().Format(time.RFC3339) +
		" (if that clock was set back instead, change this alert in SCOM, or wait until the clock has caught up)"
}

// settleTimes makes sure that the session's times are UTC, if there is an alert to test them on.
func (c *console) settleTimes(ctx context.Context, s *session, slow bool) error {
	var odd sample   // an alert that shows that the first form of dates was not read as UTC
	var wrong string // that form
	for range 6 {    // the alert may change, the form of dates, and the column
		one, same, err := c.compare(ctx, s, slow)
		if f, ok := errors.AsType[*rest.Failure](err); ok && f.Class == alert.FaultCriteria && wrong != "" { // the other form is refused
			s.useForm(wrong)
			return c.refuseTimes(ctx, s, odd, slow)
		}
		switch {
		case errors.Is(err, errUnproven):
			continue
		case err != nil:
			return err
		case one.id.IsZero():
			c.noteNothing()
			return nil
		case same && one.seen != 0 && one.ahead() > mostAhead:
			return notUTC(one, one.ahead(), one.clock())
		case same:
			s.prove()
			return nil
		}
		// Its time is not what SCOM compares with.
		if form, _ := s.times(); s.believed() && s.otherForm(form) {
			odd, wrong = one, form
			continue
		}
		return c.refuseTimes(ctx, s, one, slow)
	}
	return rest.Failf(alert.CauseAnswer, "the times in its rows could not be tested: the alerts change too fast; retrying at the next poll")
}

// compare finds an alert, and reports whether SCOM compares it by the time that its row shows. The error is errUnproven if it has changed
// in between.
func (c *console) compare(ctx context.Context, s *session, slow bool) (one sample, same bool, err error) {
	if one, err = c.sample(ctx, s, slow); err != nil || one.id.IsZero() {
		return one, false, err
	}
	if same, err = c.agrees(ctx, s, one, slow); err != nil || same {
		return one, same, err
	}
	again, err := c.first(ctx, s, alert.Query{IDs: []alert.ID{one.id}, Slow: slow})
	if err == nil && again.at != one.at {
		err = errUnproven
	}
	return one, false, err
}

// mostAhead is how far a time may be ahead of the console's clock: the clocks of database and console differ, by minutes at
// most within one domain. No zone that people live in is nearer to UTC than an hour.
const mostAhead = 20 * time.Minute

// errEnough ends the reading of an answer when one row is enough.
var errEnough = errors.New("enough")

// sample finds an alert: among the latest, since few of them are asked for, else among the open ones. None has the zero id.
func (c *console) sample(ctx context.Context, s *session, slow bool) (sample, error) {
	now := alert.MillisOf(time.Now())
	for _, q := range []alert.Query{{From: now.Add(-15 * time.Minute), Slow: slow}, {From: now.Add(-24 * time.Hour), Slow: true}, {Open: true, Slow: true}} {
		one, err := c.first(ctx, s, q)
		if err != nil {
			return one, err
		}
		if !one.id.IsZero() {
			c.noteSample(one.id)
			return one, nil
		}
	}
	return sample{}, nil
}

// first is the first row of an answer that can be understood.
func (c *console) first(ctx context.Context, s *session, q alert.Query) (sample, error) {
	var one sample
	timeless := false
	answer, err := c.query(ctx, s, q, func(r alert.Row) error {
		if r.Alert == nil {
			timeless = timeless || errors.Is(r.Err, rest.ErrNoTime)
			return nil // another row will do
		}
		one = sample{id: r.ID, at: alert.MillisOf(r.Alert.LastModified)}
		return errEnough
	})
	if errors.Is(err, errEnough) {
		one.seen = answer.ServerDate
		return one, nil
	}
	if err == nil && timeless && s.named() {
		s.withoutUTC()
		return sample{}, errUnproven
	}
	return sample{}, err
}

// agrees asks SCOM whether the alert was modified in the second that its row shows.
func (c *console) agrees(ctx context.Context, s *session, one sample, slow bool) (bool, error) {
	from := one.at.Time().Truncate(time.Second)
	return c.matches(ctx, s, one.id, from, from.Add(time.Second), slow)
}

// matches asks SCOM whether the alert was modified within [from, to); a zero bound is none.
func (c *console) matches(ctx context.Context, s *session, id alert.ID, from, to time.Time, slow bool) (bool, error) {
	form, _ := s.times()
	text := "(Id = '" + id.String() + "') AND (LastModified >= '" + rest.CriteriaTime(from, form) + "')"
	if !to.IsZero() {
		text += " AND (LastModified < '" + rest.CriteriaTime(to, form) + "')"
	}
	rep, err := c.ask(ctx, s, text, "", slow)
	if f, ok := errors.AsType[*rest.Failure](err); ok && f.Class == alert.FaultCriteria && s.otherForm(form) {
		return false, errUnproven
	}
	if err != nil {
		return false, err
	}
	defer rep.close()
	answer, err := c.consume(ctx, s, rep, func(alert.Row) error { return nil })
	return answer.Rows > 0, err
}

// refuseTimes finds by how much the times are wrong, to say so in the error: zones differ by
// quarters of an hour.
func (c *console) refuseTimes(ctx context.Context, s *session, one sample, slow bool) error {
	const quarter = 15 * time.Minute
	at := one.at.Time().Truncate(time.Second)
	low, high := -15*4, 15*4 // quarters by which SCOM's time is later than the row's: at low yes, at high no
	for high-low > 1 {
		middle := (low + high) / 2
		later, err := c.matches(ctx, s, one.id, at.Add(time.Duration(middle)*quarter), time.Time{}, slow)
		if err != nil {
			return err
		}
		if later {
			low = middle
		} else {
			high = middle
		}
	}
	if s.believed() {
		zone := time.Duration(low) * quarter // a text without a zone is taken for one of the server's
		if form, _ := s.times(); form == formISO {
			zone = -zone // a text in UTC is turned into the server's time, and that is taken for UTC
		}
		return misread(one, zone)
	}
	return notUTC(one, -time.Duration(low)*quarter, "SCOM itself compares it as "+at.Add(time.Duration(low)*quarter).Format(time.RFC3339))
}

func notUTC(one sample, ahead time.Duration, proof string) *rest.Failure {
	f := rest.Failf(alert.CauseTimes, "its times are not UTC but %s: alert %s is dated %s, and %s. Local times repeat when summer time ends, so changes would be lost: "+
		"this console is not used. Set the web console server's time zone to UTC, or use a console that offers the column lastmodifiedutc",
		offset(ahead), one.id, one.at.Time().Format(time.RFC3339), proof)
	f.Away, f.Lasting, f.Plain = true, true, "returns times that are not UTC, and is not used"
	return f
}

// misread is a console that takes dates for local ones, in each form that it understands.
func misread(one sample, by time.Duration) *rest.Failure {
	f := rest.Failf(alert.CauseDates, "it reads dates in queries not as UTC but %s (tested on alert %s), so alerts would be left out: this console is not used. "+
		"Set the time zone of its server to UTC", offset(by), one.id)
	f.Away, f.Lasting, f.Plain = true, true, "reads dates in queries not as UTC, and is not used"
	return f
}

// offset is a difference of zones in words.
func offset(d time.Duration) string {
	word := "ahead of it"
	if d < 0 {
		d, word = -d, "behind it"
	}
	d = d.Round(time.Minute)
	return fmt.Sprintf("%d:%02d h %s", int(d.Hours()), int(d.Minutes())%60, word)
}
