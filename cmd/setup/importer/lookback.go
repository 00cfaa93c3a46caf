package importer

import (
	"fmt"
	"time"

	"scomconnector/cmd/settings"
)

// maxStartDelay is the time that is allowed between the import and the first start. It is added to
// InitialLookback, which counts back from that start.
const maxStartDelay = 24 * time.Hour

// setInitialLookback makes the first start reach back to the position of Moogsoft's connector, up
// to settings.MaxLookback. It leaves InitialLookback alone if that is set, or if its default is
// enough.
func (im *importer) setInitialLookback(position, now time.Time) {
	if im.textOf("InitialLookback") != "" {
		return // the operator has set it
	}

	lookback := (now.Sub(position) + maxStartDelay + time.Hour - 1).Truncate(time.Hour)
	positionText := position.Format("2006-01-02 15:04Z")
	switch {
	case lookback <= settings.ClusterDefaults().InitialLookback:
		im.addFinding("InitialLookback", false,
			"Moogsoft's connector had read up to %s; the default of 24h reaches further back, if the first start is soon",
			positionText)
		return
	case lookback > settings.MaxLookback:
		lookback = settings.MaxLookback
		im.report = append(im.report, Finding{Key: "InitialLookback", Text: fmt.Sprintf(
			"is the longest possible, 168h; Moogsoft's connector had read up to %s, "+
				"and by default SCOM has deleted alerts that were resolved before that. All open alerts are sent in any case",
			positionText)})
	default:
		im.report = append(im.report, Finding{Key: "InitialLookback", Text: fmt.Sprintf(
			"is set to %dh, so that a first start within a day continues where Moogsoft's connector stopped, %s; "+
				"if the start is later, add that time. All open alerts are sent in any case",
			int(lookback.Hours()), positionText)})
	}

	if err := im.set("InitialLookback", fmt.Sprintf("%dh", int(lookback.Hours()))); err != nil {
		im.report = append(im.report, Finding{Key: "InitialLookback", Text: err.Error(), Open: true})
		return
	}
	im.addComment("InitialLookback",
		"Moogsoft's connector had read up to "+positionText+"; this is only for the first start")
}
