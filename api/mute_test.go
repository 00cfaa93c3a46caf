package api

import (
	"context"
	"fmt"
	"time"

	v1 "scomconnector/api/v1"
)

func (*node) Mute(_ context.Context, o v1.MuteOrder, by string) (v1.Mute, error) {
	if o.Destination == "nowhere" {
		return v1.Mute{}, fmt.Errorf("%w: there is no such destination", ErrMute)
	}
	from := before(0)
	until := from.Add(time.Duration(o.Seconds) * time.Second)
	return v1.Mute{ID: "1a2b3c4d", MuteSelection: o.MuteSelection, From: from, Until: until, Active: true, By: by, Comment: o.Comment}, nil
}

func (*node) EndMute(_ context.Context, id, _ string) (v1.Mute, error) {
	switch id {
	case "window-1":
		return v1.Mute{}, fmt.Errorf("%w: it is MuteWindows[0]", ErrMuteWindow)
	case "unknown":
		return v1.Mute{}, fmt.Errorf("%w: %s", ErrNoMute, id)
	}
	return v1.Mute{ID: id, MuteSelection: v1.MuteSelection{Host: "web01"}, From: before(time.Hour), Until: before(0), HeldBack: new(2)}, nil
}

func (n *node) PreviewMute(ctx context.Context, o v1.MuteOrder) (v1.MutePreview, error) {
	m, err := n.Mute(ctx, o, "")
	m.ID = ""
	return v1.MutePreview{Mute: m}, err
}
