package api

import (
	"net/http"
	"time"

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
	write := func(method, path string, timeout time.Duration, h writeHandler) {
		r.Handle(path, s.requireWriter(operatorOnly, timeout, h)).Methods(method)
	}
	postMute := func(path string, timeout time.Duration, h writeHandler) {
		r.Handle(path, s.requireWriter(allowsMuteToken, timeout, h)).Methods(http.MethodPost)
	}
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
	read("/scom", s.livePageHandler("scom"))
	read("/cluster", s.livePageHandler("cluster"))
	read("/page.js", scriptHandler(page.Script))
	read("/zone.js", scriptHandler(page.ZoneScript))
	read("/settings", s.settingsPage)
	read("/help", s.helpPage)
	read("/openapi.yaml", serveOpenAPI)
	read("/maintenance", s.maintenancePage)
	read("/act/{act}", s.actionPage)
	read("/api/v1/plans/{name}", s.plan)
	read("/api/v1/trace", s.trace)
	read("/history", s.historyPage)
	read("/api/v1/history", s.history)
	read("/alerts", s.alertsPage)
	read("/api/v1/events", s.events)

	r.Handle(closePath, http.HandlerFunc(s.handleClose)).Methods(http.MethodPost)
	r.Handle("/api/v1/parked-requests/{id}/retry", s.actionRoute(retryRequestAction)).Methods(http.MethodPost)
	r.Handle("/api/v1/parked-requests/{id}", s.actionRoute(removeRequestAction)).Methods(http.MethodDelete)
	write(http.MethodPut, "/api/v1/config", remoteTimeout, s.applyConfig)
	write(http.MethodPost, "/api/v1/config/preview", writeTimeout, s.previewConfig)
	write(http.MethodPost, "/api/v1/config/proxy-passwords", remoteTimeout, withJSONBody(s.proxyPasswords))
	write(http.MethodPost, "/api/v1/config/test", remoteTimeout, s.testConfig)
	r.Handle(parkedPath+"/retry", s.actionRoute(retryAlertAction)).Methods(http.MethodPost)
	r.Handle(parkedPath, s.actionRoute(removeAlertAction)).Methods(http.MethodDelete)
	write(http.MethodPost, "/api/v1/cursors/rewind", writeTimeout, withJSONBody(s.rewind))
	write(http.MethodPost, "/api/v1/reconcile/confirm", writeTimeout, s.confirmVanished)
	write(http.MethodPost, "/api/v1/simulate", remoteTimeout, s.simulate)
	r.Handle("/api/v1/alerts/{id}/send", s.actionRoute(sendAction)).Methods(http.MethodPost)
	write(http.MethodPost, "/api/v1/alerts/send-open", remoteTimeout, withJSONBody(s.sendOpen))
	postMute("/api/v1/mutes", writeTimeout, withJSONBody(s.addMute))
	postMute("/api/v1/mutes/preview", remoteTimeout, withJSONBody(s.previewMute))
	postMute("/api/v1/mutes/computers", remoteTimeout, s.listComputers)
	r.Handle("/api/v1/mutes/{id}", s.actionRoute(endMuteAction)).Methods(http.MethodDelete)
	r.Handle("/api/v1/mutes/{id}/extend", s.actionRoute(extendMuteAction)).Methods(http.MethodPost)
	write(http.MethodPost, "/api/v1/try", remoteTimeout, withJSONBody(s.try))
	write(http.MethodPost, "/api/v1/maintenance", writeTimeout, withJSONBody(s.maintain))
	write(http.MethodPost, "/api/v1/transfer", writeTimeout, withJSONBody(s.transferTo))
	write(http.MethodPost, "/api/v1/takeover", takeoverTimeout, withJSONBody(s.takeOver))
	write(http.MethodPut, "/api/v1/loglevel", writeTimeout, withJSONBody(s.setLogLevel))
	write(http.MethodPost, "/api/v1/loglevel", writeTimeout, withJSONBody(s.setLogLevel))
	write(http.MethodDelete, "/api/v1/members/{id}", writeTimeout, s.removeMember)
	r.Handle("/maintenance", http.HandlerFunc(s.submitMaintenanceForm)).Methods(http.MethodPost)
	r.Handle("/act/{act}", http.HandlerFunc(s.submitActionForm)).Methods(http.MethodPost)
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
