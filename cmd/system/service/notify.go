package service

import (
	"context"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// notifier is the Supervisor for systemd. It implements the sd_notify(3) protocol, which sends one
// datagram for each change and is too small to justify a library.
type notifier struct {
	socket       string
	beatInterval time.Duration // minimum time between two watchdog messages; 0 if there is no watchdog
	lastBeat     atomic.Int64  // UnixNano of the last watchdog message
}

// newNotifier configures a notifier from systemd's environment variables. ok is false if systemd
// expects no notifications.
func newNotifier(getenv func(string) string, pid int) (n *notifier, ok bool) {
	socket := getenv("NOTIFY_SOCKET")
	if !strings.HasPrefix(socket, "/") && !strings.HasPrefix(socket, "@") {
		return nil, false
	}
	n = &notifier{socket: socket}
	usec, err := strconv.ParseInt(getenv("WATCHDOG_USEC"), 10, 64)
	owner := getenv("WATCHDOG_PID")
	isForThisProcess := owner == "" || owner == strconv.Itoa(pid)
	if err == nil && usec > 0 && isForThisProcess {
		n.beatInterval = time.Duration(usec) * time.Microsecond / 4
	}
	return n, true
}

// sendTimeout limits sending one datagram to the local socket.
const sendTimeout = time.Second

// send ignores errors, because an unresponsive service manager must not stop the delivery of
// alerts.
func (n *notifier) send(state string) {
	ctx, cancel := context.WithTimeout(context.Background(), sendTimeout)
	defer cancel()
	var d net.Dialer
	conn, err := d.DialContext(ctx, "unixgram", n.socket)
	if err != nil {
		return
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(sendTimeout)); err != nil {
		return
	}
	_, _ = conn.Write([]byte(state))
}

// Ready implements Supervisor.
func (n *notifier) Ready() { n.send("READY=1") }

// Verdict implements Supervisor. `systemctl status` shows the sentence.
func (n *notifier) Verdict(sentence string) {
	n.send("STATUS=" + strings.Map(func(r rune) rune {
		if r < ' ' {
			return ' '
		}
		return r
	}, sentence))
}

// Beat implements Supervisor.
func (n *notifier) Beat() {
	if n.beatInterval == 0 {
		return
	}
	now := time.Now().UnixNano()
	last := n.lastBeat.Load()
	if now-last < n.beatInterval.Nanoseconds() || !n.lastBeat.CompareAndSwap(last, now) {
		return
	}
	n.send("WATCHDOG=1")
}

// Stopping implements Supervisor.
func (n *notifier) Stopping() { n.send("STOPPING=1") }
