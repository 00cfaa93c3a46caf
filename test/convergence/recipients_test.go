package convergence

import (
	"cmp"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"scomconnector/publisher/publishertest"
)

// recipient is a person in a history of storms, and the destination through which they are notified.
// They know only what its titles and texts say. Only the test's goroutine uses it.
type recipient struct {
	destination
	resolveAfter time.Duration // zero: they leave incidents open

	read      int                  // how many of the receiver's arrivals
	incidents map[string]message   // by key: triggered, and not yet resolved by the connector. Empty for readers
	toResolve map[string]time.Time // by key
	knowledge map[*stormAlert]*knowledge
	topics    map[string]*topic // by name
}

// knowledge is what a recipient knows of an alert's latest failure.
type knowledge struct {
	toldAt time.Time // when a notification last named or counted it; zero: none has
	named  bool      // it was sent by itself
	// twin is a dead server's other alert, if either may stand for both. See checkSecondAlertWaits.
	twin *stormAlert
}

// topic is what a recipient has got about all alerts of one name.
type topic struct {
	notified []message // in order
	// warnedAt is when a message last showed that alerts are open, and allClear is the last close
	// that did not.
	warnedAt time.Time
	allClear message

	pages, maxPages int // of the present day
	pagesAtRestart  int // when the connector last forgot its count of the name's alerts
}

// message is an event as a person reads it.
type message struct {
	event
	name    string
	server  int  // zero for a storm's summary
	objects int  // the number in the title of a storm's summary
	flaps   bool // it is the summary of a flapping monitor
}

var (
	// stormTitle matches what follows the alert's name in a title.
	stormTitle   = regexp.MustCompile(`^( \(keeps returning\))? on (?:srv(\d+)\.|(\d+) objects?\b)`)
	messageTitle = regexp.MustCompile(`^\pS ([\w ]+): `)
)

// parseMessage reports false for an event that is about none of the storms' alerts, such as an alarm.
func parseMessage(e event) (m message, ok bool) {
	for _, name := range stormNames {
		_, place, _ := strings.Cut(e.title, name)
		if parts := stormTitle.FindStringSubmatch(place); parts != nil {
			m = message{event: e, name: name, flaps: parts[1] != ""}
			m.server, _ = strconv.Atoi(parts[2])  // zero if the part is empty
			m.objects, _ = strconv.Atoi(parts[3]) // zero if the part is empty
			return m, true
		}
	}
	return m, false
}

func (m message) isStormSummary() bool { return m.server == 0 }
func (m message) isSummary() bool      { return m.isStormSummary() || m.flaps }

// mentions reports whether the message names the alert's server, in its title or in a summary's list.
func (m message) mentions(a *stormAlert) bool {
	namesServer := m.server == a.server || strings.Contains(m.text, serverName(a.server))
	return m.name == a.name && namesServer
}

// addRecipients returns the destinations of a person who acknowledges incidents, one who resolves
// them, and the readers of ntfy and a chat. They have their types' default texts.
func (s *storms) addRecipients() (all []destination) {
	add := func(name string, kind dialect, remind time.Duration) *recipient {
		kind.mapping = nil
		keys := *kind.vendor
		keys.changes = "open-close"
		keys.remind = remind
		p := &recipient{
			destination: destination{receiver: s.newReceiver(name, &kind), sending: keys, name: name, filter: filters[0]},
			incidents:   map[string]message{},
			toResolve:   map[string]time.Time{},
			knowledge:   map[*stormAlert]*knowledge{},
			topics:      map[string]*topic{},
		}
		for _, name := range stormNames {
			p.topics[name] = &topic{}
		}
		s.recipients = append(s.recipients, p)
		all = append(all, p.destination)
		return p
	}

	titledPager, titledChat := *pagerDuty, *slack
	titledPager.decode = decodeIncidentTitle
	titledChat.decode = decodeChatTitles
	add("acknowledger", titledPager, pick(s.site, 0, time.Hour))
	add("resolver", titledPager, pick(s.site, 0, time.Hour)).resolveAfter = s.between(time.Minute, 4*time.Minute)
	add("ntfy", *ntfy, 0)
	add("chat", titledChat, pick(s.site, 0, time.Hour))
	return all
}

func decodeIncidentTitle(body []byte) ([]event, error) {
	var e struct{ Payload struct{ Summary string } }
	events, err := pagerDuty.decode(body)
	err = errors.Join(err, json.Unmarshal(body, &e))
	events[0].title = e.Payload.Summary
	return events, err
}

// decodeChatTitles returns an event for each title in a message. A chat has no keys, so the title
// serves as one.
func decodeChatTitles(body []byte) (events []event, err error) {
	post, err := publishertest.ReadSlackPost(body)
	for line := range strings.Lines(post.Text) {
		title := strings.TrimSpace(line)
		switch label := messageTitle.FindStringSubmatch(line); {
		case label != nil:
			events = append(events, event{key: title, title: title, closes: strings.HasSuffix(label[1], "losed")})
		case events == nil:
			return nil, errors.New("a message without a title")
		default:
			events[len(events)-1].text += line
		}
	}
	return events, err
}

// unread returns the messages that have arrived since its last call.
func (p *recipient) unread() (messages []message) {
	var arrivals []event
	p.change(func() { arrivals = slices.Clone(p.arrivals[p.read:]) })
	p.read += len(arrivals)

	titles := map[string]string{} // by key, because a resolve ends its incident whatever its title
	for key, m := range p.incidents {
		titles[key] = m.title
	}
	for _, e := range arrivals {
		if e.closes && !p.showsEnds {
			e.title = cmp.Or(titles[e.key], e.title)
		}
		titles[e.key] = e.title
		if m, ok := parseMessage(e); ok {
			messages = append(messages, m)
		}
	}
	return messages
}

// trackIncident follows the connector's triggers and resolves at a pager that keeps state.
func (p *recipient) trackIncident(m message) {
	switch {
	case p.showsEnds:
	case m.closes:
		delete(p.incidents, m.key)
		delete(p.toResolve, m.key)
	default:
		p.incidents[m.key] = m
		if m.notifies && p.resolveAfter > 0 {
			p.toResolve[m.key] = m.at.Add(p.resolveAfter)
		}
	}
}

// resolveDueIncidents resolves incidents at the pager, of which the connector does not learn.
func (p *recipient) resolveDueIncidents() {
	for key, due := range p.toResolve {
		if time.Now().After(due) {
			p.change(func() { p.open[key] = false })
			delete(p.toResolve, key)
		}
	}
}

// isOwnMessage reports whether the message is about this alert alone.
func (p *recipient) isOwnMessage(m message, a *stormAlert) bool {
	hasItsKey := p.isChatType() || strings.HasSuffix(m.key, a.id)
	return m.name == a.name && m.server == a.server && !m.flaps && hasItsKey
}

// hasIncidentFor reports whether an incident that stands for the alert is open, as far as the connector
// can know.
func (p *recipient) hasIncidentFor(a *stormAlert) bool {
	twin := p.knowledgeOf(a).twin
	if twin != nil && p.hasIncidentOfName(twin) {
		return true
	}
	return p.hasIncidentOfName(a)
}

func (p *recipient) hasIncidentOfName(a *stormAlert) bool {
	for _, m := range p.incidents {
		isItsSummary := m.name == a.name && m.isSummary()
		if isItsSummary || p.isOwnMessage(m, a) {
			return true
		}
	}
	return false
}

func (p *recipient) knowledgeOf(a *stormAlert) *knowledge {
	if p.knowledge[a] == nil {
		p.knowledge[a] = &knowledge{}
	}
	return p.knowledge[a]
}

// noteNewFault has the recipient expect a new notification, unless the rule's own incident is still
// open. That is an exception of the promise.
func (p *recipient) noteNewFault(a *stormAlert) {
	if open, _ := p.state("CONTOSO-MG::" + a.id); !open || p.showsEnds {
		*p.knowledgeOf(a) = knowledge{}
	}
}
