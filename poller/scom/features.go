package scom

import (
	"context"
	"net/http"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// Support says whether a server has a feature.
type Support string

// The values of Support.
const (
	Supported      Support = "yes"
	Unsupported    Support = "no"
	SupportUnknown Support = "unknown"
)

// Features lists the optional parts of SCOM's API that a console has been seen to support since its
// last log-on. The REST API does not report SCOM's version number.
type Features struct {
	LoggedOnAt time.Time // zero before the first log-on, when all other fields are unknown
	Role       string    // the account's role, as SCOM names it; empty if SCOM does not report it
	SDKVersion string    // set only for an SDK gateway, where the features of web consoles are unknown

	CSRF            Support // the CSRF token, since SCOM 2019 UR1
	AlertColumns    Support // the path resources/alertColumns
	ManagementGroup Support // the path data/ManagementGroup, documented since SCOM 2022
	// AlertDetails is the path data/alertDetails, documented since SCOM 2022. It is needed to
	// change an alert's owner, ticket and custom fields.
	AlertDetails Support
	ResetMonitor Support // the path data/resetMonitorByAlertId, documented since SCOM 2022
	UTCColumns   Support // the column lastmodifiedutc

	DateForm string // format of dates in query criteria: "iso", "space" or "us"
	// TimeCheck says in words whether the times in rows were verified to be UTC.
	TimeCheck string
}

// The values of Features.TimeCheck.
const (
	timesTested   = "UTC, tested against SCOM's own comparison"
	timesFailed   = "not usable: the console has failed its test"
	timesUntested = "not tested yet: SCOM has shown no alert to test them on"
)

// releases maps the prefix of an SDK version to the name of the SCOM release.
var releases = []struct{ prefix, name string }{
	{"7.0.", "2012"},
	{"7.1.", "2012 R2"},
	{"7.2.", "2016"},
	{"7.3.", "1801 or 1807"},
	{"10.19.", "2019"},
	{"10.22.", "2022"},
	{"10.25.", "2025"},
}

// Version describes the SCOM version that these features imply.
func (f Features) Version() string {
	for _, r := range releases {
		if strings.HasPrefix(f.SDKVersion, r.prefix) {
			return r.name + " (SDK " + f.SDKVersion + ")"
		}
	}
	switch {
	case f.LoggedOnAt.IsZero():
		return "unknown"
	case f.SDKVersion != "":
		return "SDK " + f.SDKVersion
	case f.CSRF == Unsupported:
		return "1801, 1807 or 2019 before UR1"
	case f.ManagementGroup == Supported && f.AlertDetails == Supported:
		return "2022 or later, or a late 2019"
	case f.ManagementGroup == Unsupported && f.AlertDetails == Unsupported:
		return "2019 UR1 or later, before 2022"
	}
	return "2019 UR1 or later"
}

// featureProbeTimeout limits each request that detects an optional feature.
const featureProbeTimeout = 2 * time.Second

// detectFeatures finds out which optional features the console has. Its requests change nothing in
// SCOM: one is for an alert that does not exist, and the other is a GET to the path for resetting
// monitors, which accepts only POST. The session stays valid if any of this fails.
func (c *console) detectFeatures(ctx context.Context, s *session) {
	f := Features{
		LoggedOnAt: time.Now(), Role: s.role, SDKVersion: s.sdkVersion, CSRF: Unsupported, AlertColumns: Unsupported,
		UTCColumns: SupportUnknown, ManagementGroup: SupportUnknown,
		AlertDetails: c.detectAlertDetails(ctx, s), ResetMonitor: c.detectResetMonitor(ctx, s),
	}
	if s.hasCookie(rest.CookieCSRF) {
		f.CSRF = Supported
	}
	if s.offeredColumns != nil {
		f.AlertColumns = Supported
		f.UTCColumns = Unsupported
		if s.hasUTCColumn() {
			f.UTCColumns = Supported
		}
	}
	if f.SDKVersion != "" {
		f.CSRF = SupportUnknown
		f.UTCColumns = SupportUnknown
	}
	s.mu.Lock()
	s.features = f
	s.mu.Unlock()
}

// detectAlertDetails requests the details of an alert that does not exist. If SCOM itself responds,
// even with an error message, the path exists.
func (c *console) detectAlertDetails(ctx context.Context, s *session) Support {
	resp, err := c.probeFeature(ctx, request{
		method:     "GET",
		path:       rest.PathAlertDetails + "/" + (alert.ID{}).String(),
		session:    s,
		repeatable: true,
	})
	switch {
	case err != nil:
	case resp.status == http.StatusOK && !rest.LooksLikeHTML(resp.body), rest.SCOMErrorMessage(resp.body) != "" &&
		(resp.status == http.StatusNotFound || resp.status == http.StatusBadRequest):
		return Supported
	case resp.status == http.StatusNotFound, resp.status == http.StatusMethodNotAllowed,
		resp.status == http.StatusNotImplemented:
		return Unsupported
	}
	return SupportUnknown
}

// detectResetMonitor sends a GET to a path that accepts only POST. A 405 shows that the path
// exists.
func (c *console) detectResetMonitor(ctx context.Context, s *session) Support {
	resp, err := c.probeFeature(ctx, request{method: "GET", path: rest.PathResetMonitor, session: s, repeatable: true})
	switch {
	case err != nil:
	case resp.status == http.StatusMethodNotAllowed:
		return Supported
	case resp.status == http.StatusNotFound:
		return Unsupported
	}
	return SupportUnknown
}

// probeFeature is like fetch, but gives up after featureProbeTimeout.
func (c *console) probeFeature(ctx context.Context, r request) (response, error) {
	ctx, cancel := context.WithTimeout(ctx, featureProbeTimeout)
	defer cancel()
	return c.fetch(ctx, r)
}

// knownFeatures returns the features that this session has detected. group is the management group
// that the console reported, if any.
func (s *session) knownFeatures(group string) Features {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.features
	f.DateForm = s.timeCheck.dateForm
	f.TimeCheck = timesUntested
	if s.timeCheck.proven {
		f.TimeCheck = timesTested
	} else if s.timeCheck.failed {
		f.TimeCheck = timesFailed
	}
	for path, support := range map[string]*Support{
		rest.PathAlertDetails: &f.AlertDetails,
		rest.PathResetMonitor: &f.ResetMonitor,
	} {
		if _, missing := s.missingPaths.Load(path); missing { // a real call has found the path missing
			*support = Unsupported
		}
	}
	f.ManagementGroup = s.groupNameSupport
	if group != "" {
		f.ManagementGroup = Supported
	}
	return f
}
