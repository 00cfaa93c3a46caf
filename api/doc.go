// Package api serves a node's web pages, probes, metrics and JSON API over HTTP, and accepts close
// requests and operators' commands. Package daemon creates the handler, and its subpackages
// implement the interfaces in Deps. Start with api.go and routes.go.
//
//	h := api.New(api.Config{ReadToken: token}, api.Deps{Status: ..., Settings: ..., Log: ...})
//	srv := api.NewServer(h)
//	go srv.Serve(listener)
//
// The routes are:
//
//	GET /                the Overview, with /page.js to keep it up to date
//	GET /alerts, ...     the other pages: /alerts, /history, /destinations, /mutes, /system, /settings, /help
//	GET /alerts/ID       an alert or a summary; POST acknowledges, closes or mutes it
//	GET /logon           a form for a token; POST sets the cookie
//	GET /act/...         an action's plan and form, such as a failover or a mute; POST submits the form
//	GET /maintenance     the leader, the effect of maintenance, and a form; POST submits the form
//	GET /healthz         200 while the process can work, else 503 with one reason on each line
//	GET /readyz          200 when this node can accept a close request, else 503 with one reason on each line
//	GET /leader          200 on the node that polls, else 503: for a load balancer in front of the nodes
//	GET /metrics         Prometheus
//	GET /api/v1/...      the status, the settings, the outbox and the parked entries as JSON (/openapi.yaml)
//	GET /api/v1/plans/   an action's plan as JSON, which the commands print
//	GET /api/v1/events   server-sent events of the status
//	POST /event_post/    a moobot's request to close an alert, or to change it, on any node
//	PUT, POST, DELETE    an operator's changes: settings, parked entries, leadership
//
// The package does not depend on the components that it displays. One function returns the whole
// status as api/v1 types, so a page never needs a lock of the poller and a slow browser never holds
// one. Changes go through small interfaces such as Settings, Leadership and Actions, and close
// requests through CloseSubmitter. Each error carries its own HTTP status and hint.
//
// The pages (package page) work without JavaScript and load nothing from other hosts, because the
// machines that show them often have no internet access. The text of alerts is untrusted. To keep
// it from being executed, the content security policy allows only the node's own scripts, and no
// script on a page with a form.
//
// The same template renders a page and the fragment that a server-sent event carries; the script
// only inserts the fragment. Scripts also supply the reader's time zone, and show links to the
// other nodes when this node stops responding. Without scripts, most live pages reload. A page with a
// form is not live, so that a reload cannot erase a half-typed token.
//
// Reading, close requests and changes each need a token. If a token is not configured, only the
// node's own machine has its rights, since anyone logged on there could change the files anyway.
// Any page in a browser on that machine can send requests to localhost, so a foreign Origin or Host
// header is rejected. Listed addresses need no token to read or close, because Moogsoft's original
// script cannot send one. The three probes are open, since a load balancer cannot log on, but give
// their reasons only to readers.
//
// A write never takes its token from Basic authentication, which browsers send automatically. Every
// change is logged, and every rejected change is logged or counted. A request that needs the leader is
// authorised where it arrives, and then passed on by askLeader.
//
// Close requests usually come from moobots, which are scripts that run inside Moogsoft. These
// requests have more lenient rules, since moobots seldom retry: any number of slashes and any
// Content-Type are accepted, and only invalid requests are rate-limited. Every response is JSON
// with a "success" field, and status 200 means that the request is in the replicated outbox or
// needs no action.
//
// Forms follow the rules for changes. Those of people may rely on the logon's cookie, and those of
// operators carry the token in a field. Since old browsers send no Origin with a form, each also carries
// a one-time code, which is valid only for that form and for the machine that loaded the page.
package api
