package service

import (
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

// notifier is the Supervisor for systemd.
type notifier struct {
	messages     chan string   // waiting to be sent
	beatInterval time.Duration // minimum time between two watchdog messages; 0 if there is no watchdog
	lastBeat     atomic.Int64  // UnixNano of the last watchdog message
}

// newNotifier starts a notifier, which runs until the process exits. ok is false if systemd expects
// no notifications.
func newNotifier() (n *notifier, ok bool) {
	if os.Getenv("NOTIFY_SOCKET") == "" {
		return nil, false
	}
	watchdogTimeout, _ := daemon.SdWatchdogEnabled(false) // 0 if the variables are invalid
	n = &notifier{messages: make(chan string, 16), beatInterval: watchdogTimeout / 4}
	go func() {
		for message := range n.messages {
			_, _ = daemon.SdNotify(false, message)
		}
	}()
	return n, true
}

// send queues a message, or drops it if the queue is full. SdNotify has no timeout, and an
// unresponsive service manager must not stop the delivery of alerts.
func (n *notifier) send(message string) {
	select {
	case n.messages <- message:
	default:
	}
}

// Ready implements Supervisor.
func (n *notifier) Ready() { n.send(daemon.SdNotifyReady) }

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
	n.send(daemon.SdNotifyWatchdog)
}

// Stopping implements Supervisor.
func (n *notifier) Stopping() { n.send(daemon.SdNotifyStopping) }
