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
	get("/healthz", http.HandlerFunc(s.healthz))
	get("/readyz", http.HandlerFunc(s.readyz))
	get("/leader", http.HandlerFunc(s.leader))
	get("/metrics", s.requireReader(metrics))
	get("/api/v1/status", s.requireReader(http.HandlerFunc(s.status)))
	get("/api/v1/config", s.requireReader(http.HandlerFunc(s.config)))
	get("/api/v1/config/versions", s.requireReader(http.HandlerFunc(s.configVersions)))
	get("/api/v1/config/public-keys", s.requireReader(http.HandlerFunc(s.publicKeys)))
	get("/api/v1/parked", s.requireReader(http.HandlerFunc(s.parked)))
	get(parkedPath, s.requireReader(http.HandlerFunc(s.parkedEntry)))
	get("/api/v1/outbox", s.requireReader(http.HandlerFunc(s.outbox)))
	get("/api/v1/parked-requests", s.requireReader(http.HandlerFunc(s.parkedRequests)))
	get("/api/v1/cursors", s.requireReader(http.HandlerFunc(s.cursors)))
	get("/api/v1/mutes", s.requireReader(http.HandlerFunc(s.mutes)))
	get("/api/v1/members", s.requireReader(http.HandlerFunc(s.members)))
	get("/api/v1/loglevel", s.requireReader(http.HandlerFunc(s.logLevel)))
	get("/api/v1/maintenance", s.requireReader(http.HandlerFunc(s.maintenance)))
	get("/", s.requireReader(http.HandlerFunc(s.overviewPage)))
	get("/destinations", s.requireReader(s.livePageHandler("destinations")))
	get("/mutes", s.requireReader(s.livePageHandler("mutes")))
	get("/scom", s.requireReader(s.livePageHandler("scom")))
	get("/cluster", s.requireReader(s.livePageHandler("cluster")))
	get("/page.js", s.requireReader(scriptHandler(page.Script)))
	get("/zone.js", s.requireReader(scriptHandler(page.ZoneScript)))
	get("/settings", s.requireReader(http.HandlerFunc(s.settingsPage)))
	get("/help", s.requireReader(http.HandlerFunc(s.helpPage)))
	get("/openapi.yaml", s.requireReader(http.HandlerFunc(serveOpenAPI)))
	get("/maintenance", s.requireReader(http.HandlerFunc(s.maintenancePage)))
	get("/act/{act}", s.requireReader(http.HandlerFunc(s.actionPage)))
	get("/api/v1/plans/{name}", s.requireReader(http.HandlerFunc(s.plan)))
	get("/api/v1/trace", s.requireReader(http.HandlerFunc(s.trace)))
	get("/history", s.requireReader(http.HandlerFunc(s.historyPage)))
	get("/api/v1/history", s.requireReader(http.HandlerFunc(s.history)))
	get("/alerts", s.requireReader(http.HandlerFunc(s.alertsPage)))
	get("/api/v1/events", s.requireReader(http.HandlerFunc(s.events)))

	r.Handle(closePath, http.HandlerFunc(s.handleClose)).Methods(http.MethodPost)
	r.Handle("/api/v1/parked-requests/{id}/retry", s.actionRoute(retryRequestAction)).Methods(http.MethodPost)
	r.Handle("/api/v1/parked-requests/{id}", s.actionRoute(removeRequestAction)).Methods(http.MethodDelete)
	r.Handle("/api/v1/config", s.requireOperator(writeTimeout, s.applyConfig)).Methods(http.MethodPut)
	r.Handle("/api/v1/config/preview", s.requireOperator(writeTimeout, s.previewConfig)).Methods(http.MethodPost)
	r.Handle("/api/v1/config/proxy-passwords",
		s.requireOperator(remoteTimeout, withJSONBody(s.proxyPasswords))).Methods(http.MethodPost)
	r.Handle("/api/v1/config/test", s.requireOperator(remoteTimeout, s.testConfig)).Methods(http.MethodPost)
	r.Handle(parkedPath+"/retry", s.actionRoute(retryAlertAction)).Methods(http.MethodPost)
	r.Handle(parkedPath, s.actionRoute(removeAlertAction)).Methods(http.MethodDelete)
	r.Handle("/api/v1/cursors/rewind", s.requireOperator(writeTimeout, withJSONBody(s.rewind))).Methods(http.MethodPost)
	r.Handle("/api/v1/reconcile/confirm", s.requireOperator(writeTimeout, s.confirmVanished)).Methods(http.MethodPost)
	r.Handle("/api/v1/simulate", s.requireOperator(remoteTimeout, s.simulate)).Methods(http.MethodPost)
	r.Handle("/api/v1/alerts/{id}/send", s.actionRoute(sendAction)).Methods(http.MethodPost)
	r.Handle("/api/v1/alerts/send-open",
		s.requireOperator(remoteTimeout, withJSONBody(s.sendOpen))).Methods(http.MethodPost)
	r.Handle("/api/v1/mutes", s.requireOperator(writeTimeout, withJSONBody(s.addMute))).Methods(http.MethodPost)
	r.Handle("/api/v1/mutes/preview",
		s.requireOperator(remoteTimeout, withJSONBody(s.previewMute))).Methods(http.MethodPost)
	r.Handle("/api/v1/mutes/{id}", s.actionRoute(endMuteAction)).Methods(http.MethodDelete)
	r.Handle("/api/v1/try", s.requireOperator(remoteTimeout, withJSONBody(s.try))).Methods(http.MethodPost)
	r.Handle("/api/v1/maintenance", s.requireOperator(writeTimeout, withJSONBody(s.maintain))).Methods(http.MethodPost)
	r.Handle("/api/v1/transfer", s.requireOperator(writeTimeout, withJSONBody(s.transferTo))).Methods(http.MethodPost)
	r.Handle("/api/v1/takeover", s.requireOperator(takeoverTimeout, withJSONBody(s.takeOver))).Methods(http.MethodPost)
	r.Handle("/api/v1/loglevel", s.requireOperator(writeTimeout, withJSONBody(s.setLogLevel))).Methods(http.MethodPut,
		http.MethodPost)
	r.Handle("/api/v1/members/{id}", s.requireOperator(writeTimeout, s.removeMember)).Methods(http.MethodDelete)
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
