package preview

import (
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/cmd/daemon/delivery"
	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
	"scomconnector/publisher/normalise"
)

// noiseQuerySpan is the time range of one query of a noise report. It is limited because SCOM's web
// console builds each whole response in its memory.
const noiseQuerySpan = 6 * time.Hour

// NoiseReport analyses the alerts that were raised in the given number of past days. As it reads
// them, it calls progress with the percentage of that period and the number of alerts read so far.
func (r *DryRun) NoiseReport(ctx context.Context, days int, progress func(percent, alerts int)) (NoiseReport, error) {
	if !r.tried.HasDestination() {
		return NoiseReport{}, errors.New("the noise report needs a destination: add one with scomconnector destination add TYPE")
	}

	var selections []Selection
	// byGroup holds, for each SCOM group, the indexes of the destinations that get its alerts. The
	// key "" stands for all alerts.
	byGroup := map[string][]int{}
	var groupsOfTeams []string
	source := r.newSource()
	for i, d := range r.tried.AlertPipelines() {
		d.Mapping = nil // the Mapping only formats events, so skip the SCOM queries that its fields need
		filter, err := normalise.Compile(delivery.EventConfig(r.node, r.tried, r.triedGroup, d, normalise.MaxEventBytes))
		if err != nil {
			return NoiseReport{}, err
		}
		r.filterResults.Share(filter)
		source.encoders = append(source.encoders, filter)
		selections = append(selections, Selection{
			Name:           d.Name,
			Filter:         d.Filter,
			SummariseAfter: r.tried.SendPolicy(d).SummariseAfter,
			Policy:         delivery.PipelineConfig(r.tried, d, 0).Policy(filter),
		})
		groupsOfTeams = append(groupsOfTeams, d.GroupsOfTeams()...)
		if len(d.Groups) == 0 {
			byGroup[""] = append(byGroup[""], i)
		}
		for _, group := range d.Groups {
			byGroup[group] = append(byGroup[group], i)
		}
	}
	sources := map[string]mirror.Source{"": source}
	for _, group := range r.tried.AllGroups() {
		sources[group] = r.limitToGroups(source, []string{group})
	}

	since := time.Now().UTC().Truncate(time.Second).AddDate(0, 0, -days)
	noise := NewNoiseCounter(since, selections)
	// Read the oldest time range first, and leave the last range open-ended. The ranges select by
	// the time of the last change, so an alert that changes meanwhile moves to a range that is still
	// to be read.
	steps := days * int(24*time.Hour/noiseQuerySpan)
	rows := 0
read:
	for step := range steps {
		progress(100*step/steps, noise.Len())
		q := alert.Query{From: alert.MillisOf(since).Add(time.Duration(step) * noiseQuerySpan)}
		if step < steps-1 {
			q.To = q.From.Add(noiseQuerySpan)
		}
		r.readGroups(ctx, q, groupsOfTeams)
		if err := r.groups.fault(groupsOfTeams); err != nil {
			return NoiseReport{}, fmt.Errorf("read SCOM's alerts: %w", err)
		}
		for group, destinations := range byGroup {
			_, err := sources[group].Poll(ctx, q, func(row alert.Row) error {
				rows++
				if rows%1000 == 0 { // report progress within a range too, because it may hold a whole storm of alerts
					progress(100*step/steps, noise.Len())
				}
				return noise.Add(row, destinations)
			})
			if errors.Is(err, ErrTooManyAlerts) {
				break read
			} else if err != nil {
				return NoiseReport{}, fmt.Errorf("read SCOM's alerts: %w", err)
			}
		}
	}

	report := noise.Result()
	report.GlobalTemplate = FilterTemplate(r.tried.GlobalFilter)
	for i, filter := range source.encoders {
		if source.affects(filter) {
			report.Destinations[i].InexactReason = source.warning()
		}
	}
	return report, nil
}
