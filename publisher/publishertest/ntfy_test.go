package publishertest_test

import (
	"net/http"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/publisher/publishertest"
)

func TestNtfyReadsJSONOnlyAtItsRoot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const body = `{"topic":"scom","title":"Disk full","priority":5,"tags":["warning"],"click":"https://scom/a","other":1}`
		server := publishertest.NewNtfy(publishertest.NtfySetup{})
		wantAnswer(t, postJSON(server, "/", "", body), http.StatusOK, `"event":"message"`)
		wantAnswer(t, postJSON(server, "/ops", "", body), http.StatusOK, "")

		now := time.Now()
		want := []publishertest.Notification{
			{Topic: "scom", Title: "Disk full", Message: "triggered", Priority: 5, Tags: []string{"warning"}, Click: "https://scom/a", At: now},
			{Topic: "ops", Message: body, Priority: 3, At: now},
		}
		if got := server.Notifications(); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestNtfyRefusesFaultyRequests(t *testing.T) {
	server := publishertest.NewNtfy(publishertest.NtfySetup{Tokens: map[string]string{"tk_right": "scom", "tk_other": "erp"}})
	withMessage := func(size int) string { return `{"topic":"scom","message":"` + strings.Repeat("x", size) + `"}` }
	for body, code := range map[string]string{
		`[{"topic":"scom"}]`:              "40024",
		`{"topic":"scom","priority":"5"}`: "40024",
		`{"topic":"scom","tags":"a"}`:     "40024",
		`{"topic":"scom","priority":6}`:   "40007",
		`{"topic":"my topic"}`:            "40009",
		withMessage(4096):                 "40014",
	} {
		wantAnswer(t, postJSON(server, "/", "Bearer tk_right", body), http.StatusBadRequest, `"code":`+code)
	}
	wantAnswer(t, postJSON(server, "/", "Bearer tk_right", withMessage(4095)), http.StatusOK, "")
	wantAnswer(t, postJSON(server, "/", "Bearer tk_right", withMessage(8192)), http.StatusRequestEntityTooLarge, "")
	wantAnswer(t, postJSON(server, "/", "Bearer tk_wrong", withMessage(1)), http.StatusUnauthorized, "40101")
	wantAnswer(t, postJSON(server, "/", "tk_right", withMessage(1)), http.StatusForbidden, "40301")
	wantAnswer(t, postJSON(server, "/", "Bearer tk_other", withMessage(1)), http.StatusForbidden, "40301")
}

func TestNtfyLocksOutTheValidTokensOfAnAddressAfterFailedLogons(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const body = `{"topic":"scom"}`
		server := publishertest.NewNtfy(publishertest.NtfySetup{Tokens: map[string]string{"tk_right": "scom"}})
		for range 30 {
			wantAnswer(t, postJSON(server, "/", "Bearer tk_wrong", body), http.StatusUnauthorized, "40101")
		}
		wantAnswer(t, postJSON(server, "/", "Bearer tk_right", body), http.StatusTooManyRequests, "42909")
		synctest.Sleep(time.Minute)
		wantAnswer(t, postJSON(server, "/", "Bearer tk_right", body), http.StatusOK, "")
		wantAnswer(t, postJSON(server, "/", "Bearer tk_wrong", body), http.StatusUnauthorized, "40101")
		wantAnswer(t, postJSON(server, "/", "Bearer tk_right", body), http.StatusTooManyRequests, "42909")
	})
}

func TestNtfyLimitsBurstsAndDays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const body = `{"topic":"scom"}`
		server := publishertest.NewNtfy(publishertest.NtfySetup{DailyLimit: 61})
		for range 60 {
			wantAnswer(t, postJSON(server, "/", "", body), http.StatusOK, "")
		}
		wantAnswer(t, postJSON(server, "/", "", body), http.StatusTooManyRequests, "42901")
		synctest.Sleep(5 * time.Second)
		wantAnswer(t, postJSON(server, "/", "", body), http.StatusOK, "")
		wantAnswer(t, postJSON(server, "/", "", body), http.StatusTooManyRequests, "42901")
		synctest.Sleep(time.Hour)
		wantAnswer(t, postJSON(server, "/", "", body), http.StatusTooManyRequests, "42908")
		synctest.Sleep(23 * time.Hour)
		wantAnswer(t, postJSON(server, "/", "", body), http.StatusOK, "")
	})
}
