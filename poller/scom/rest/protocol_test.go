package rest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

func TestCriteriaLeavesNoGapBetweenSlices(t *testing.T) {
	at := func(ms int) alert.Millis {
		return alert.MillisOf(time.Date(2026, 1, 2, 3, 4, 5, ms*1e6, time.UTC))
	}
	id := alert.ID{0xd3, 0x14}
	for _, c := range []struct {
		what string
		q    alert.Query
		form string
		want string
	}{
		{"everything", alert.Query{}, "iso", `(ResolutionState >= '0')`},
		{"from", alert.Query{From: at(733)}, "iso", `(LastModified >= '2026-01-02T03:04:05Z')`},
		{"from, spaced", alert.Query{From: at(733)}, "space", `(LastModified >= '2026-01-02 03:04:05')`},
		{"slice", alert.Query{From: at(0), To: at(1)}, "iso", `(LastModified >= '2026-01-02T03:04:05Z') AND (LastModified < '2026-01-02T03:04:06Z')`},
		{"slice of whole seconds", alert.Query{From: at(0), To: at(2000)}, "iso", `(LastModified >= '2026-01-02T03:04:05Z') AND (LastModified < '2026-01-02T03:04:07Z')`},
		{"open", alert.Query{Open: true}, "iso", `(ResolutionState <> '255')`},
		{"open and changed", alert.Query{Open: true, From: at(0)}, "iso", `(ResolutionState <> '255') AND (LastModified >= '2026-01-02T03:04:05Z')`},
		{"open or changed", alert.Query{Open: true, OpenOrChanged: true, From: at(999), To: at(999)}, "iso",
			`((ResolutionState <> '255') OR ((LastModified >= '2026-01-02T03:04:05Z') AND (LastModified < '2026-01-02T03:04:06Z')))`},
		{"closed", alert.Query{Closed: true, From: at(0)}, "iso", `(ResolutionState = '255') AND (LastModified >= '2026-01-02T03:04:05Z')`},
		{"open or any", alert.Query{Open: true, OpenOrChanged: true}, "iso", `(ResolutionState >= '0')`},
		{"from, month first", alert.Query{From: at(733)}, "us", `(LastModified >= '01/02/2026 03:04:05')`},
	} {
		if got := Criteria(c.q, c.form); got != c.want {
			t.Errorf("%s: got %s, want %s", c.what, got, c.want)
		}
	}
	const a, b = `'d3140000-0000-0000-0000-000000000000'`, `'00000000-0000-0000-0000-000000000000'`
	for want, got := range map[string]string{
		`Id IN (` + a + `,` + b + `)`: IDCriteria([]alert.ID{id, {}}, ""),
		`(Id IN (` + a + `)) AND (x)`: IDCriteria([]alert.ID{id}, "(x)"),
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAlertRequestIsWhatTheDocumentationShows(t *testing.T) {
	got, err := AlertRequest("(ResolutionState <> '255')", "", []string{"id", "name"})
	const want = `{"classId":null,"objectIds":{},"criteria":"(ResolutionState <> '255')","displayColumns":["id","name"]}`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}

func TestChooseColumnsAsksOnlyForWhatIsOffered(t *testing.T) {
	got := ChooseColumns([]string{"Age", "name", "LastModified", "LastModifiedUtc", "timeadded", "resolutionstate", "severity", "sitename", "newfangled"}, false)
	want := []string{"id", "lastmodifiedutc", "name", "resolutionstate", "severity", "sitename", "timeadded"}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for _, offered := range [][]string{nil, {"severity"}} {
		got := ChooseColumns(offered, false)
		for _, must := range []string{"id", "lastmodified", "lastmodifiedutc", "resolutionstate", "severity"} {
			if !slices.Contains(got, must) {
				t.Errorf("offered %v: %s is not asked for: %v", offered, must, got)
			}
		}
		if slices.Contains(got, "age") {
			t.Error("age is asked for: it brings a column that changes with every answer")
		}
	}
	for name, col := range columnNames {
		plain := strings.TrimSuffix(name, "utc")
		if !slices.Contains(ChooseColumns(nil, false), name) && !slices.Contains(ChooseColumns(nil, false), plain) {
			t.Errorf("column %s (%d) is understood but never asked for", name, col)
		}
	}
}

func TestResponsesAreClassified(t *testing.T) {
	for _, c := range []struct {
		status            int
		message           string
		expired, criteria bool
	}{
		{440, "", true, false},
		{401, "", true, false},
		{403, "", true, false},
		{400, "The criteria could not be parsed", false, true},
		{500, "Invalid Criteria expression", false, true},
		{500, "Die Kriterien konnten nicht analysiert werden.", false, true},
		{500, "Your session has expired", true, false},
		{500, "The Data Access service is not running", false, false},
		{503, "", false, false},
		{404, "", false, false},
		{400, "", false, false},
	} {
		if got := IsSessionExpired(c.status, c.message); got != c.expired {
			t.Errorf("%d %s: expired %v, want %v", c.status, c.message, got, c.expired)
		}
		if got := IsCriteriaRejected(c.status, c.message); got != c.criteria {
			t.Errorf("%d %s: criteria refused %v, want %v", c.status, c.message, got, c.criteria)
		}
	}
}

// Only some logon errors count against the account.
func TestLogOnErrorsAreClassified(t *testing.T) {
	for _, c := range []struct {
		status  int
		message string
		want    LogOnResult
		cause   alert.Cause
	}{
		{401, "", LogOnRejected, alert.CauseLogonRejected},
		{401, "The user name or password is incorrect.", LogOnRejected, alert.CauseLogonRejected},
		{403, "The user does not have sufficient permission to perform the operation.", LogOnRejected, alert.CauseNoRole},
		{400, "Der Benutzername oder das Kennwort ist falsch.", LogOnRejected, alert.CauseLogonRejected},
		{500, "The user name or password is incorrect.", LogOnRejected, alert.CauseLogonRejected},
		{500, "Der Benutzername oder das Kennwort ist falsch.", LogOnRejected, alert.CauseLogonRejected},
		{500, "Hiba. SecurityTokenValidationException", LogOnRejected, alert.CauseLogonRejected},
		{500, "Nincs elegendő engedélye.", LogOnInconclusive, alert.CauseServerError},
		{500, "An error has occurred.", LogOnInterrupted, alert.CauseServerError},
		{500, "Hiba. NullReferenceException", LogOnInterrupted, alert.CauseServerError},
		{500, "Der Data Access-Dienst wird nicht ausgeführt.", LogOnUnchecked, alert.CauseDataAccessService},
		{400, "Le service d’accès aux données n’est pas en cours d’exécution.", LogOnUnchecked, alert.CauseDataAccessService},
		{500, ErrorSummary([]byte(`{"errorMessage":"A szolgáltatás nem fut.","errorTrace":"Common.ServiceNotRunningException"}`)),
			LogOnUnchecked, alert.CauseDataAccessService},
		{500, ErrorSummary([]byte(`{"message":"Hiba.","exceptionType":"ServerDisconnectedException","inner":"InvalidCredentialException"}`)),
			LogOnRejected, alert.CauseLogonRejected},
		{500, "Logon failure for svc-database.", LogOnRejected, alert.CauseLogonRejected},
		{500, "Hiba. UnknownAuthorizationStoreException UnauthorizedAccessException", LogOnUnchecked, alert.CauseDatabase},
		{403, "The Data Access service is not running.", LogOnUnchecked, alert.CauseDataAccessService},
		{500, `Login failed for user 'CONTOSO\svc-das'.`, LogOnUnchecked, alert.CauseDatabase},
		{500, "The logon failed. UnknownChannelException", LogOnRejected, alert.CauseLogonRejected},
		{200, "Hiba.", LogOnInconclusive, alert.CauseServerError},
		{500, "", LogOnInterrupted, alert.CauseServerError},
		{502, "", LogOnInterrupted, alert.CauseServerError},
		{504, "", LogOnInterrupted, alert.CauseServerError},
		{500, "The Data Access service is either not running or not yet initialized. Check the event log for more information.",
			LogOnUnchecked, alert.CauseDataAccessService},
		{500, `Cannot open database "OperationsManager". The login failed. Login failed for user 'CONTOSO\das'.`, LogOnUnchecked, alert.CauseDatabase},
		{500, `Login failed for user 'CONTOSO\das'.`, LogOnUnchecked, alert.CauseDatabase},
		{500, `Login failed for user 'CONTOSO\svc'.`, LogOnRejected, alert.CauseLogonRejected},
		{404, "No HTTP resource was found that matches the request URI 'https://scom1/Wrong/authenticate'.", LogOnUnchecked, alert.CauseWrongPath},
		{404, "", LogOnUnchecked, alert.CauseWrongPath},
		{405, "The requested resource does not support http method 'POST'.", LogOnUnchecked, alert.CauseWrongPath},
		{503, "", LogOnUnchecked, alert.CauseServerError},
		{429, "slow down", LogOnUnchecked, alert.CauseServerError},
		{400, "", LogOnUnchecked, alert.CauseServerError},
	} {
		if got, cause := ClassifyLogOn(c.status, c.message, "svc"); got != c.want || cause != c.cause {
			t.Errorf("%d %s: got %d, %q; want %d, %q", c.status, c.message, got, cause, c.want, c.cause)
		}
	}
}

func TestParseTime(t *testing.T) {
	at := time.Date(2022, 5, 17, 3, 29, 36, 733_000_000, time.UTC)
	for s, want := range map[string]time.Time{
		"2022-05-17T03:29:36.7330000Z":       at,
		"2022-05-17T03:29:36.733Z":           at,
		"2022-05-17T03: 29: 36.7330000Z":     at,
		" 2022-05-17 03:29:36.733 ":          at,
		"2022-05-17T03:29:36.7330000":        at,
		"2022-05-17t03:29:36.733z":           at,
		"2022-05-17T05:29:36.7330000+02:00":  at,
		"2022-05-16T21:59:36.7330000-0530":   at,
		"/Date(1652758176733)/":              at,
		"/Date(1652758176733+0200)/":         at,
		"2022-05-17T03:29:36Z":               at.Truncate(time.Second),
		"2022-05-17T03:29:36.7339999999999Z": at.Add(999_999),
		"2024-02-29T00:00:00Z":               time.Date(2024, 2, 29, 0, 0, 0, 0, time.UTC),
	} {
		got, ok := parseTime([]byte(s))
		if !ok || !got.Equal(want) || got.Location() != time.UTC {
			t.Errorf("%q: got %v, %v, want %v", s, got, ok, want)
		}
	}
	for _, s := range []string{
		"", " ", "Z", "yesterday", "5/17/2022 3:29:36 AM", "17.05.2022 03:29:36", "2022-13-01T00:00:00Z", "2022-02-30T00:00:00Z",
		"2022-05-17", "2022-05-17T24:00:00Z", "2022-05-17T03:60:00Z", "2022-05-17T03:29:36.Z", "2022-05-17T03:29:36ZZ",
		"2022-05-1703:29:36Z", "2022-05-17T03:29:36+99:00", "0000-00-00T00:00:00Z", "/Date()/", "/Date(x)/", "/Date(-62135596800000)/", "/Date(1e9)/", "1652758176733",
		"2022-05-17T3:29:36.733Z", "2022-05-17T03:29:36,733Z", "2022-05-17T03:29:36.733+15:00", "2022-05-17T0 3:29:36.733Z", "2023-02-29T03:04:05.1Z",
	} {
		if got, ok := parseTime([]byte(s)); ok {
			t.Errorf("%q: got %v, want it refused", s, got)
		}
	}
}

func FuzzParseTime(f *testing.F) {
	for _, s := range []string{"2022-05-17T03:29:36.7330000Z", "2022-05-17 03: 29:36", "/Date(1652758176733+0200)/", "2022-05-17T03:29:36+0530"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		got, ok := parseTime([]byte(s))
		if !ok {
			return
		}
		if got.Location() != time.UTC {
			t.Errorf("%q: got %v, not UTC", s, got)
		}
		again, ok := parseTime([]byte(got.Format("2006-01-02T15:04:05.000000000Z")))
		if got.Year() >= 1 && got.Year() <= 9999 && (!ok || !again.Equal(got)) {
			t.Errorf("%q: got %v, which reads back as %v, %v", s, got, again, ok)
		}
		if want, err := time.Parse(time.RFC3339Nano, s); err == nil && !got.Equal(want) {
			t.Errorf("%q: got %v, time.Parse reads %v", s, got, want)
		}
	})
}
