package api

import (
	"net/http"

	"github.com/gorilla/mux"

	"scomconnector/api/page"
)

// routes returns the router for the API that openapi.yaml describes.
func routes(s *server, metrics http.Handler) *mux.Router {
	// Do not redirect paths with doubled slashes: Moogsoft's scripts for close requests produce
	// such paths, and do not follow redirects.
	r := mux.NewRouter().SkipClean(true)
	r.NotFoundHandler = http.HandlerFunc(s.notFound)
	r.MethodNotAllowedHandler = methodNotAllowed(r)

	get := func(path string, h http.Handler) { r.Handle(path, h).Methods(http.MethodGet, http.MethodHead) }
	read := func(path string, h http.HandlerFunc) { get(path, s.requireReader(h)) }
	s.leaderRoutes = mux.NewRouter().SkipClean(true)
	write := func(method, path string, route writeRoute, h writeHandler) {
		r.Handle(path, s.requireWriter(route, h)).Methods(method)
	}
	writeOnLeader := func(method, path string, route writeRoute, h writeHandler) {
		s.handleOnLeader(method, path, route, h)
		write(method, path, route, s.askLeader)
	}
	act := func(method, path string, action operatorAction) {
		write(method, path, action.writeRoute, func(r *http.Request, by string) (writeResult, error) {
			return s.perform(r, by, action, urlValues(r))
		})
	}
	s.handleActionsOnLeader()
	s.handleOnLeader(http.MethodGet, alertsPath, writeRoute{}, s.listAlerts)
	s.handleOnLeader(http.MethodGet, alertsPath+"/{id}", writeRoute{}, s.describeAlert)
	s.handleOnLeader(http.MethodGet, tracePath, writeRoute{}, s.searchRecord)
	s.handleOnLeader(http.MethodGet, journalPath, writeRoute{}, forWitness(Records.ListJournal, s))
	s.handleOnLeader(http.MethodGet, reportPath, writeRoute{}, forWitness(Records.Report, s))

	get("/healthz", http.HandlerFunc(s.healthz))
	get("/readyz", http.HandlerFunc(s.readyz))
	get("/leader", http.HandlerFunc(s.leader))
	get("/metrics", s.requireReader(metrics))
	read("/api/v1/status", s.status)
	read("/api/v1/config", s.config)
	read("/api/v1/config/versions", s.configVersions)
	read("/api/v1/config/public-keys", s.publicKeys)
	read("/api/v1/parked", s.parked)
	read(parkedPath, s.parkedEntry)
	read("/api/v1/outbox", s.outbox)
	read("/api/v1/parked-requests", s.parkedRequests)
	read("/api/v1/cursors", s.cursors)
	read("/api/v1/mutes", s.mutes)
	read("/api/v1/members", s.members)
	read("/api/v1/loglevel", s.logLevel)
	read("/api/v1/maintenance", s.maintenance)
	read("/", s.overviewPage)
	read("/destinations", s.livePageHandler("destinations"))
	read("/mutes", s.livePageHandler("mutes"))
	read("/system", s.livePageHandler("system"))
	read("/scom", s.livePageHandler("system"))
	read("/cluster", s.livePageHandler("system"))
	read("/page.js", scriptHandler(page.Script))
	read("/zone.js", scriptHandler(page.ZoneScript))
	read("/settings", s.settingsPage)
	read("/help", s.helpPage)
	read("/openapi.yaml", serveOpenAPI)
	read("/maintenance", s.maintenancePage)
	read("/act/{act}", s.actionPage)
	read("/api/v1/plans/{name}", s.plan)
	read(tracePath, s.trace)
	read("/history", s.historyPage)
	read("/api/v1/history", s.history)
	read("/journal", s.journalPage)
	read(journalPath, s.journal)
	read(reportPath, s.report)
	read("/alerts", s.alertsPage)
	read("/alerts/{id}", s.alertPage)
	read(alertsPath, s.openAlerts)
	read(alertsPath+"/{id}", s.openAlert)
	read("/api/v1/people", s.people)
	read("/api/v1/events", s.events)
	get(logonPath, http.HandlerFunc(s.logonPage))

	r.Handle(closePath, http.HandlerFunc(s.handleClose)).Methods(http.MethodPost)
	act(http.MethodPost, "/api/v1/parked-requests/{id}/retry", retryRequestAction)
	act(http.MethodDelete, "/api/v1/parked-requests/{id}", removeRequestAction)
	act(http.MethodPost, parkedPath+"/retry", retryAlertAction)
	act(http.MethodDelete, parkedPath, removeAlertAction)
	act(http.MethodPost, alertsPath+"/{id}/send", sendAction)
	act(http.MethodPost, alertsPath+"/{id}/acknowledge", acknowledgeAction)
	act(http.MethodPost, alertsPath+"/{id}/close", closeAction)
	act(http.MethodDelete, "/api/v1/mutes/{id}", endMuteAction)
	act(http.MethodPost, "/api/v1/mutes/{id}/extend", extendMuteAction)
	act(http.MethodPost, "/api/v1/people/{name}", addPersonAction)
	act(http.MethodDelete, "/api/v1/people/{name}", removePersonAction)

	slow := writeRoute{timeout: remoteTimeout}
	slowRepeatable := writeRoute{timeout: remoteTimeout, isRepeatable: true}
	writeOnLeader(http.MethodPut, "/api/v1/config", slowRepeatable, s.applyConfig)
	writeOnLeader(http.MethodPost, "/api/v1/config/preview", writeRoute{isRepeatable: true}, s.previewConfig)
	writeOnLeader(http.MethodPost, "/api/v1/config/test", slow, s.testConfig) // a repeat would log on again
	writeOnLeader(http.MethodPost, "/api/v1/reconcile/confirm", writeRoute{}, s.confirmVanished)
	writeOnLeader(http.MethodPost, "/api/v1/simulate", slowRepeatable, s.simulate)
	writeOnLeader(http.MethodPost, alertsPath+"/send-open", slow, withJSONBody(s.sendOpen)) // a repeat could page twice
	writeOnLeader(http.MethodPost, "/api/v1/try", slowRepeatable, withJSONBody(s.try))
	writeOnLeader(http.MethodPost, "/api/v1/mutes", slowMuteRoute, withJSONBody(s.addMute))
	writeOnLeader(http.MethodPost, "/api/v1/mutes/preview", slowMuteRoute, withJSONBody(s.previewMute))
	writeOnLeader(http.MethodPost, "/api/v1/mutes/computers", slowMuteRoute, s.listComputers)

	write(http.MethodPost, "/api/v1/config/proxy-passwords", slow, withJSONBody(s.proxyPasswords))
	write(http.MethodPost, "/api/v1/cursors/rewind", writeRoute{}, withJSONBody(s.rewind))
	write(http.MethodPost, "/api/v1/maintenance", writeRoute{}, withJSONBody(s.maintain))
	write(http.MethodPost, "/api/v1/transfer", writeRoute{}, withJSONBody(s.transferTo))
	write(http.MethodPost, "/api/v1/takeover", writeRoute{timeout: takeoverTimeout}, withJSONBody(s.takeOver))
	write(http.MethodPut, "/api/v1/loglevel", writeRoute{}, withJSONBody(s.setLogLevel))
	write(http.MethodPost, "/api/v1/loglevel", writeRoute{}, withJSONBody(s.setLogLevel))
	write(http.MethodDelete, "/api/v1/members/{id}", writeRoute{}, s.removeMember)

	r.HandleFunc("/maintenance", s.submitMaintenanceForm).Methods(http.MethodPost)
	r.HandleFunc("/act/{act}", s.submitActionForm).Methods(http.MethodPost)
	r.HandleFunc("/alerts/{id}", s.submitAlertForm).Methods(http.MethodPost)
	r.HandleFunc(logonPath, s.logOn).Methods(http.MethodPost)
	r.HandleFunc("/logoff", logOff).Methods(http.MethodPost)
	return r
}

// parkedPath is the route of one parked entry. A pipeline's name contains a slash, but a key does
// not.
const parkedPath = "/api/v1/parked/{pipeline:.+}/{key}"

// methodNotAllowed returns a handler that responds with 405 and lists the route's methods in the
// Allow header.
func methodNotAllowed(r *mux.Router) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodDelete} {
			other := *req
			other.Method = method
			var match mux.RouteMatch
			if r.Match(&other, &match) && match.MatchErr == nil {
				w.Header().Add("Allow", method)
			}
		}
		rejectRequest(w, req, errMethod)
	})
}
