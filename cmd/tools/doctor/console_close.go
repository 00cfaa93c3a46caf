package doctor

import (
	"context"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/scom"
)

// checkClose closes the alert that the operator has named, if any, at the first usable console.
func (run *checkRun) checkClose(ctx context.Context, client *scom.Client, parts []*reportPart, usable []bool) {
	tested := run.opt.ProbeWriteAlert == ""
	for i, p := range parts {
		switch {
		case !usable[i]: // already reported as skipped
		case run.opt.ProbeWriteAlert == "":
			p.add("close", notTried("to test this, --probe-write ID closes one alert"))
		case tested:
			p.add("close", notTried("it was tested at another console"))
		default:
			tested = true
			client.UseConsole(i)
			p.add("close", closeAndVerify(ctx, client, run.opt.ProbeWriteAlert))
		}
	}
}

func closeAndVerify(ctx context.Context, client *scom.Client, idText string) finding {
	id, err := alert.ParseID(idText)
	if err != nil {
		return failed(err.Error(), "give --probe-write an alert's id, as the page or SCOM shows it")
	}

	result, err := closeWhenReady(ctx, client, id)
	if err != nil {
		remedy := "check the web console"
		if f, is := alert.FaultOf(err); is && f.Class == alert.FaultAuth {
			remedy = alert.CauseMayNotChange.Remedy()
		}
		return failed(errorText(err), remedy)
	}
	if rejection, isRejected := result.Rejections[id]; isRejected {
		return warned("the account may close alerts, but SCOM rejected this close: "+rejection.Text,
			"try another alert: one of a rule, or of a healthy monitor")
	}
	if result.Unattributed != nil {
		return warned("SCOM rejected the close: "+result.Unattributed.Text,
			"try another alert: one of a rule, or of a healthy monitor")
	}

	stillOpen := false
	_, err = client.Poll(ctx, alert.Query{IDs: []alert.ID{id}}, func(r alert.Row) error {
		if r.Alert != nil && !r.Alert.Closed() {
			stillOpen = true
		}
		return nil
	})
	if err != nil {
		return warned("SCOM accepted the close, but the alert could not be read again: "+errorText(err),
			"check in SCOM's console that the alert is closed")
	}
	if stillOpen {
		return warned("SCOM accepted the close, but still shows the alert open",
			"try another alert: one of a rule, or of a healthy monitor")
	}
	return passed("alert %s is closed", id)
}

// closeWhenReady closes an alert, and retries while the client defers the close by up to a second.
// That happens with the SDK, whose process for closes logs on after its process for polls.
func closeWhenReady(ctx context.Context, client *scom.Client, id alert.ID) (alert.WriteResult, error) {
	for {
		result, err := client.SetState(ctx, []alert.ID{id}, alert.StateClosed,
			"Closed by scomconnector doctor, to test its account's permission")
		fault, isFault := alert.FaultOf(err)
		if !isFault || fault.InDoubt || fault.RetryAfter == 0 || fault.RetryAfter > time.Second ||
			!retry.Sleep(ctx, fault.RetryAfter) {
			return result, err
		}
	}
}
