package operator

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/redact"
)

// Parked implements api.Parked. It covers all pipelines, including removed ones that are still
// stored.
type Parked struct {
	Cluster
	Delivery Delivery
	Titles   health.TitleFunc
}

// List implements api.Parked.
func (p Parked) List() []v1.ParkedEntry {
	all, _ := health.ParkedEntries(p.State, p.State.Pipelines(), math.MaxInt, p.Titles)
	return all
}

// Entry implements api.Parked.
func (p Parked) Entry(pipeline, key string) (v1.ParkedPayload, error) {
	id, err := parkedKey(key)
	if err != nil {
		return v1.ParkedPayload{}, err
	}
	e, ok := p.State.ParkedEntry(pipeline, id)
	if !ok {
		return v1.ParkedPayload{}, notParkedError(pipeline, key)
	}
	payload, err := state.Inflate(e.Payload)
	if err != nil {
		return v1.ParkedPayload{}, fmt.Errorf("unpack what was parked: %w", err)
	}
	redacted := redact.URLPasswords(strings.ToValidUTF8(string(payload), "\uFFFD")) // a Mapping may hold a password
	return v1.ParkedPayload{Entry: health.ParkedEntry(pipeline, e, p.Titles), Payload: redacted}, nil
}

// Remove implements api.Parked.
func (p Parked) Remove(ctx context.Context, pipeline, key string) error {
	id, err := parkedKey(key)
	if err != nil {
		return err
	}
	if len(pipeline) > state.MaxNameBytes {
		return notParkedError(pipeline[:state.MaxNameBytes], key)
	}
	res, err := p.Propose(ctx, state.Unpark{Pipeline: pipeline, Keys: []alert.ID{id}})
	if err = proposalError(res, err); errors.Is(err, api.ErrNotFound) {
		return notParkedError(pipeline, key)
	} else if err != nil {
		return err
	}
	p.awaitRemoved(ctx, pipeline, id)
	return nil
}

// awaitRemoved waits briefly for this node to apply the removal, so that the next list omits the
// entry.
func (p Parked) awaitRemoved(ctx context.Context, pipeline string, id alert.ID) {
	awaitBriefly(ctx, func() bool { return !p.State.HasParked(pipeline, id) })
}

func parkedKey(key string) (alert.ID, error) {
	id, err := alert.ParseID(key)
	if err != nil {
		return id, fmt.Errorf("%w: the key of a parked entry is a GUID: %w", api.ErrNotFound, err)
	}
	return id, nil
}

func notParkedError(pipeline, key string) error {
	return fmt.Errorf("parked entry %s of pipeline %q: %w", key, pipeline, api.ErrNotFound)
}
