package settings

import (
	"maps"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
)

// MessageOf returns a preview of the message for an event. It reads none of the destination's
// secrets, so the result cannot contain any.
func (d Destination) MessageOf(e alert.Event) publisher.Message {
	if preview := typeNamed(d.Type).Preview; preview != nil {
		return preview(e)
	}
	return publisher.Message{JSON: e.Body}
}

// HasNewMessages reports whether d is new, or has another Type or Mapping than in the settings in
// use. The preview of a change then shows a sample message for d.
func (o Origins) HasNewMessages(d Destination) bool {
	from := o.ByPipeline[d.Pipeline()]
	inUse := from.LastSettings != nil && from.RemovedAt.IsZero()
	return !inUse || d.Type != from.Destination.Type || !maps.Equal(d.Mapping, from.Destination.Mapping)
}
