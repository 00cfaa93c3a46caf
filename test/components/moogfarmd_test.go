package components

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dop251/goja"
)

// moogfarmd runs a moobot by the rules of Moogsoft's reference:
//
//   - Each thread of a moolet has its own copy of the moobot, and only Constants is shared. It has no atomic operation.
//   - Only the moolet Scheduler may schedule jobs. It has one thread, and may not listen for events.
//   - A job that has failed runs again only if it was scheduled so.
//   - Only updateClosedAlert changes a closed alert, and nothing changes an archived one.
//
// Where the reference is silent, a call that it does not allow throws.
type moogfarmd struct {
	t      *testing.T
	source string

	release7 bool // there is neither Bot nor updateClosedAlert

	client    *http.Client // with the CAs that Java trusts; nil: the default
	preempt   func()       // called before each use of Constants and of MoogDb
	now       time.Time
	threads   []*mooletThread // of AlertMgr, which take events in turn
	turn      int
	scheduler *mooletThread
	constants map[string]string

	alerts []*moogAlert // alert_id is the index plus 1
	log    strings.Builder
	posts  []*http.Request
}

// stockThreads is what moog_farmd.conf gives a moolet that names no number.
const stockThreads = 10

const alertID = "5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01"

type mooletThread struct {
	moolet   string
	vm       *goja.Runtime
	handlers map[string]string // function names by event type
	job      string
	rerun    bool // the job also runs after a failure
}

// moogAlert is a row of Moogsoft's database.
type moogAlert struct {
	fields   map[string]any
	info     map[string]any
	archived bool
	writes   int
}

const moogOpened, moogClosed = 2, 9

// load starts both moolets.
func load(t *testing.T, source string) *moogfarmd {
	m := &moogfarmd{t: t, source: source}
	m.start("alert_manager.conf", "scheduler.conf")
	return m
}

// start starts or restarts moogfarmd with these moolets. Only the alerts outlast it.
func (m *moogfarmd) start(files ...string) {
	m.threads, m.scheduler, m.constants, m.preempt, m.now = nil, nil, map[string]string{}, func() {}, time.Now()
	for _, file := range files {
		m.startMoolet(file)
	}
}

// startMoolet starts or restarts one moolet, as farmd_ctrl does.
func (m *moogfarmd) startMoolet(file string) {
	m.t.Helper()
	conf := configuration(m.t, file)
	if conf["moobot"] != "AlertMgr.js" || conf["run_on_startup"] != true {
		m.t.Fatalf("%s does not run the moobot: %v", file, conf)
	}
	if conf["classname"] == "CScheduler" {
		if conf["name"] != "Scheduler" || conf["threads"] != int64(1) {
			m.t.Fatalf("a scheduler needs the name Scheduler and one thread: %v", conf)
		}
		m.scheduler = m.newThread("Scheduler")
		return
	}
	m.threads = nil
	for range stockThreads {
		m.threads = append(m.threads, m.newThread(conf["name"].(string)))
	}
}

func (m *moogfarmd) newThread(moolet string) *mooletThread {
	m.t.Helper()
	th := &mooletThread{moolet: moolet, vm: goja.New(), handlers: map[string]string{}}
	th.vm.SetTimeSource(func() time.Time { return m.now })
	m.must(th.vm.Set("MooBot", map[string]any{"loadModule": func(name string) (map[string]any, error) { return m.module(th, name) }}))
	if !m.release7 {
		m.must(th.vm.Set("Bot", map[string]any{"getMooletName": func() string { return moolet }}))
	}
	_, err := th.vm.RunScript("AlertMgr.js", m.source)
	m.must(err)
	return th
}

func (m *moogfarmd) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *moogfarmd) module(th *mooletThread, name string) (map[string]any, error) {
	line := func(level string) func(string) { return func(s string) { fmt.Fprintln(&m.log, level, s) } }
	switch {
	case name == "Events" && th.moolet != "Scheduler":
		return map[string]any{"onEvent": func(function, event string) map[string]any {
			return map[string]any{"listen": func() { th.handlers[event] = function }}
		}}, nil
	case name == "Scheduler" && th.moolet == "Scheduler":
		return map[string]any{"scheduleJob": func(this *goja.Object, function string, _, _ int, rerun bool) error {
			if this != th.vm.GlobalObject() {
				return errors.New("the first argument must be this")
			}
			th.job, th.rerun = function, rerun
			return nil
		}}, nil
	case name == "Constants":
		return m.constantsModule(), nil
	case name == "Logger":
		return map[string]any{"debug": line("debug"), "info": line("info"), "warning": line("warning")}, nil
	case name == "MoogDb.V2":
		return m.moogDB(th), nil
	case name == "REST.V2":
		return map[string]any{"sendPost": m.sendPost}, nil
	}
	return nil, fmt.Errorf("the moolet %s cannot load %s", th.moolet, name)
}

func (m *moogfarmd) constantsModule() map[string]any {
	return map[string]any{
		"eventType": func(name string) string { return name },
		"remove":    func(key string) { m.preempt(); delete(m.constants, key) },
		"get": func(key string) any {
			m.preempt()
			if value, has := m.constants[key]; has {
				return value
			}
			return nil
		},
		"put": func(key string, value any) error {
			m.preempt()
			text, is := value.(string)
			if !is {
				return errors.New("threads would share an object of Rhino's, which has no locks")
			}
			m.constants[key] = text
			return nil
		},
	}
}

func (m *moogfarmd) moogDB(th *mooletThread) map[string]any {
	write := func(id int64, state int, info map[string]any) bool {
		m.preempt()
		a := m.alerts[id-1]
		if a.archived || a.fields["state"] != state {
			return false
		}
		maps.Copy(a.info, info)
		a.writes++
		return true
	}
	db := map[string]any{
		"getAlert": func(id int) (map[string]any, error) {
			m.preempt()
			if m.alerts[id-1].archived {
				return nil, errors.New("no such alert")
			}
			return m.cevent(th, m.alerts[id-1]), nil
		},
		"setAlertCustomInfo": func(id int64, info map[string]any, merge bool) bool {
			if !merge {
				m.t.Error("the moobot replaces all of custom_info")
			}
			return write(id, moogOpened, info)
		},
	}
	if !m.release7 {
		db["updateClosedAlert"] = func(event map[string]any) bool {
			value := event["value"].(func(string) any)
			info, _ := value("custom_info").(map[string]any)
			return write(value("alert_id").(int64), moogClosed, info)
		}
	}
	return db
}

// cevent is a copy of the alert as it is now.
func (m *moogfarmd) cevent(th *mooletThread, a *moogAlert) map[string]any {
	fields := maps.Clone(a.fields)
	info, err := json.Marshal(a.info)
	m.must(err)
	event := map[string]any{
		"value":          func(name string) any { return fields[name] },
		"set":            func(name string, value any) { fields[name] = value },
		"evaluateFilter": func(filter string) bool { return filter == fmt.Sprintf("agent == '%v'", fields["agent"]) },
		"getCustomInfo":  func() (goja.Value, error) { return th.vm.RunString("(" + string(info) + ")") },
	}
	return event
}

// sendPost is REST.V2's in both forms: an object of parameters, and the manual's (url, text).
func (m *moogfarmd) sendPost(first any, body string) (map[string]any, error) {
	var p struct {
		URL, Body string
		Headers   map[string]string
		Timeout   int
	}
	if url, is := first.(string); is {
		p.URL, p.Body = url, body
	} else {
		text, err := json.Marshal(first)
		m.must(err)
		decoder := json.NewDecoder(strings.NewReader(string(text)))
		decoder.DisallowUnknownFields()
		m.must(decoder.Decode(&p))
	}
	var latin1 []byte // the default of Java's HTTP client
	for _, r := range p.Body {
		latin1 = append(latin1, byte(min(r, 0xff)))
	}
	req, err := http.NewRequest(http.MethodPost, p.URL, strings.NewReader(string(latin1)))
	if err != nil {
		return nil, err
	}
	for name, value := range p.Headers {
		req.Header.Set(name, value)
	}
	m.posts = append(m.posts, req)
	resp, err := cmp.Or(m.client, http.DefaultClient).Do(req)
	if err != nil {
		return map[string]any{"success": false, "status_code": 0, "response": err.Error()}, nil
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	return map[string]any{"success": resp.StatusCode/100 == 2, "status_code": resp.StatusCode, "response": string(answer)}, err
}

// raise stores an open alert of SCOM's with this custom_info.
func (m *moogfarmd) raise(id, info string) *moogAlert {
	m.t.Helper()
	a := &moogAlert{fields: map[string]any{
		"alert_id": int64(len(m.alerts) + 1), "state": moogOpened,
		"agent": "SCOM", "external_id": id, "agent_location": "CONTOSO-MG", "description": "Plätte voll",
	}}
	m.must(json.Unmarshal([]byte(info), &a.info))
	m.alerts = append(m.alerts, a)
	return a
}

func (m *moogfarmd) nextThread() *mooletThread {
	m.turn++
	return m.threads[m.turn%len(m.threads)]
}

// close closes the alert as an operator does.
func (m *moogfarmd) close(a *moogAlert) *moogAlert { return m.closeIn(m.nextThread(), a) }

func (m *moogfarmd) closeIn(th *mooletThread, a *moogAlert) *moogAlert {
	a.fields["state"] = moogClosed
	m.must(th.call(th.handlers["AlertClose"], m.cevent(th, a)))
	return a
}

// update tells AlertMgr of a change, as with AlertUpdate in its event_handlers.
func (m *moogfarmd) update(a *moogAlert) *moogAlert {
	th := m.nextThread()
	m.must(th.call(th.handlers["AlertUpdate"], m.cevent(th, a)))
	return a
}

// runJob runs Scheduler's job once.
func (m *moogfarmd) runJob() {
	if !m.scheduler.rerun {
		m.t.Error("one failure would end the job for good")
	}
	m.must(m.scheduler.call(m.scheduler.job, nil))
}

func (th *mooletThread) call(function string, argument any) error {
	f, is := goja.AssertFunction(th.vm.Get(function))
	if !is {
		return fmt.Errorf("the moobot of %s has no function %q; it handles %q", th.moolet, function, slices.Sorted(maps.Keys(th.handlers)))
	}
	_, err := f(goja.Undefined(), th.vm.ToValue(argument))
	return err
}

// expect checks closedAtSource.
func (m *moogfarmd) expect(a *moogAlert, want string) {
	m.t.Helper()
	if got := a.info["closedAtSource"]; got != want {
		m.t.Errorf("closedAtSource of alert %d is %v, want %s; log:\n%s", a.fields["alert_id"], got, want, m.log.String())
	}
}
