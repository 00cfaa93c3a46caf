package delivery

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
)

// flaky is a source whose first query succeeds and whose other queries fail.
type flaky struct {
	mirror.Source
	asked int
}

func (f *flaky) Poll(context.Context, alert.Query, func(alert.Row) error) (alert.Response, error) {
	if f.asked++; f.asked == 1 {
		return alert.Response{Console: "scom1", Rows: 3}, nil
	}
	return alert.Response{}, errors.New("HTTP 503")
}

func TestEachQuestionToSCOMIsInTheLogAtDebug(t *testing.T) {
	for level, want := range map[hclog.Level]struct{ answered, failed int }{hclog.Debug: {1, 2}, hclog.Info: {0, 0}} {
		var log bytes.Buffer
		g := &managementGroupSource{Source: &flaky{}, onResponse: func() {}, log: hclog.New(&hclog.LoggerOptions{Output: &log, Level: level})}
		g.hasAgreed.Store(true)
		for range 3 {
			_, _ = g.Poll(t.Context(), alert.Query{}, nil) // only the log is checked
		}
		answered, failed := strings.Count(log.String(), "queried SCOM:"), strings.Count(log.String(), "SCOM query failed:")
		if answered != want.answered || failed != want.failed || strings.Count(log.String(), "HTTP 503") != want.failed {
			t.Errorf("%v: got %d answers and %d failures, want %d and %d, in\n%s", level, answered, failed, want.answered, want.failed, log.String())
		}
	}
}
