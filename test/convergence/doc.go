// Package convergence tests the main promise: when the status is OK, every destination agrees with
// SCOM. It runs whole nodes through random histories in simulated time. Start with
// convergence_test.go.
//
// A seed determines the settings of a site (settings_test.go) and a history (history_test.go): what
// happens to alerts, which servers fail, which commands operators run, and which nodes crash
// (nodes_test.go). The checks (check_test.go) compare SCOM with receivers that keep state
// (receiver_test.go). They observe the nodes only through the HTTP API, and allow only the
// differences in exceptions_test.go. Some destinations are slow or fail throughout, and must not
// delay the others (neighbours_test.go).
//
// # What a seed varies
//
//   - The site has one node, a pair, or a pair with a witness. It has 1 to 5 destinations with
//     filters, mapped keys, and the same or different Groups. It reconciles every minute, every
//     half hour or daily. Some Filters use the management pack, whose look-ups can fail
//     (packs_test.go). The cache of open alerts has room for all, for about ten, or for none.
//   - The receivers include a LAM, APEX AIOps, a pager, a ticket system that responds with 404 to
//     an unknown close, an append-only table, four chats (vendors_test.go), a pager whose ends
//     people read (ntfy_test.go), and Jira with its separate address for closes, as its own type
//     and as a webhook. An alert ends there once all its aliases are closed (jira_test.go).
//     They can be slow, rate-limited or down, lose responses, reject some texts, or respond with
//     200 and a web page. Such a fault lasts for a while, or for the whole history while other
//     receivers are healthy. A single request can take 20 s (slowrequest_test.go).
//   - Alerts repeat, change severity and enter maintenance. They are acknowledged, resolved,
//     closed, reopened and groomed (deleted by SCOM). Maintenance and the members of groups change
//     without a new LastModified. Some alerts belong to dead servers and named instances, and the
//     lists of computers can fail (servers_test.go).
//   - Storms of alerts leave a slow receiver minutes behind. A storm's alerts end, are acknowledged
//     or enter maintenance before a pager has received them all.
//   - The console can be slow or down, also while the settings list a console of another management
//     group. It can lag by up to a minute, and reject logons or fail them with unknown errors. Some
//     consoles use other formats for times, dates or IDs. SCOM's clock steps back by up to 15
//     minutes, and forward by up to 60 days (clock_test.go).
//   - Operators send close requests, and close alerts in Moogsoft while a repeat is in flight. They
//     apply and roll back settings, rename destinations, move them to new, empty receivers
//     (moves_test.go), and use rewind, send, parked retry, maintenance and takeover.
//   - For SyncBack (people_test.go), people at PagerDuty and ServiceNow resolve, acknowledge, undo
//     that, and merge. Timers and tools end alerts, and other senders use the same IDs. The
//     vendor's API fails, its events and log entries are late, and its clock is wrong.
//   - Destinations, including chats, may have RemindMinutes (remind_test.go). Their histories have
//     alerts of monitors, resolves that SCOM does not follow, and maintenance windows that drop
//     triggers.
//   - Scripts acknowledge and resolve new alerts, whose rules fail again later (scripts_test.go).
//   - Mutes (mutes_test.go) cover a server, a name, an object, a destination or everything, and
//     there is a weekly window. Some are removed early. Half of them have AtEnd "monitors".
//   - Nodes stop, crash, are cut off, are far apart, or are behind a one-way firewall. They come
//     back with their own, old or empty data. A pair can be left with its older copy of the data,
//     or have two leaders, one of which may not reach SCOM.
//
// LastModified only identifies a version of an alert. The test tracks the order and the age of
// versions itself (alerts_test.go).
//
// # Checks during a run
//
// The leader's status and trace are compared with the receivers. While the status is OK, a change
// may take one minute to arrive. A change that no poll shows may take two, and one that looks older
// than its predecessor may take three. While SCOM and the nodes are healthy, a healthy receiver
// that lacks a new alert may be idle for at most a poll cycle and 2 s.
//
// A node may not start a trigger more than a second after its own poll has shown that the alert has
// ended. For a first trigger, the same holds once the alert is Acknowledged or excluded by the
// Filter (pages_test.go). An older or Acknowledged alert must be sent if, and only if, it has
// changed in a way that counts as new (news_test.go).
//
// An alert that is raised during a mute may not be opened at a receiver before the mute ends. If it
// closes before then, it may not be sent to a chat.
//
// When a person changes an alert at a destination with SyncBack, SCOM must follow within one minute
// without faults. The connector may not close an alert unless somebody has requested that since the
// alert was reopened. An alert that a tool has ended at the destination must make the status
// degraded, or "amber" (syncback_test.go). A close that has waited is skipped if, and only if, the
// alert's rule has failed since (lateclose_test.go).
//
// Each fourth seed also has a history of storms (storms_test.go): bursts, second waves, trickles,
// survivors, dead servers, flapping, and a rule that fails again on later days. Four people get them
// (recipients_test.go): one acknowledges incidents, one resolves them, and two read ntfy and a chat.
// Through mutes, edits, crashes and failovers, each alert that lasts must be named or counted within
// ten minutes, in a message that notifies them (promise_test.go). No last message may be a false
// all-clear, and the pages are bounded. Once an incident stands for an alert, one must do so at every
// moment.
//
// Each tenth seed also has a history of teams with a catch-all (teams_test.go). Through outages, mutes,
// renames and failovers, an alert must page the teams that select it, or else only the catch-all.
// After a split of the teams, each lasting fault must page its new pager, or else its previous one.
//
// # Checks at the end
//
// After the last fault, the site reconciles every minute. Two reconciles later, the receivers are
// compared with SCOM. A groomed alert is allowed the ten minutes for which it must be absent from
// SCOM. Then the status must become OK, with an operator who deals only with real faults
// (amber_test.go).
//
// With reminders, each monitor's alert that is due for one must be open at the receiver after two
// more intervals. A rule's alert must never have been sent again without a repeat. Then some rules
// fail again after the quiet interval, and that must reach each pager and chat once, with or without
// reminders (failures_test.go).
//
// # Extending and running the test
//
// Add a feature that affects delivery to this test, with a setting in drawSettings, a row in
// actions, or a new dialect (a kind of receiver).
//
// A seed fixes the settings and the history, but not how goroutines interleave, so a failure may
// need several runs to appear again:
//
//	go test ./test/convergence -seed 17 -count 20 -log
//	go test ./test/convergence -soak 5m -v         # new seeds
//	go test ./test/convergence -soak 5m -syncback
//
// A seed that finds a fault is not kept, because any change to the random draws gives it another
// history. Turn it into a scripted story (stories_test.go), or into a unit test that fails without
// the fix.
package convergence
