package operator

import (
	"context"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/rpc"
	"scomconnector/cmd/settings"
)

const (
	movesCall rpc.Call[settingsRequest, []v1.Move] = "moves"
	notesCall rpc.Call[settingsRequest, []string]  = "notes"
)

// moves lists the destinations that the unmasked settings point at another receiver. It
// prefers the leader's result, because a witness cannot decrypt secrets, and so cannot recognize
// one that was only sealed again. If the call fails, this node's result applies.
func (c Cluster) moves(ctx context.Context, next *settings.Cluster) []v1.Move {
	local := c.localMoves(next)
	if len(local) > 0 {
		if fromLeader, err := movesCall.RequestFromLeader(ctx, c.Peers, settingsRequest{next.Text}); err == nil {
			return fromLeader
		}
	}
	return local
}

func (c Cluster) serveMoves(_ context.Context, req settingsRequest) ([]v1.Move, error) {
	return c.localMoves(c.parse(req.Settings)), nil
}

func (c Cluster) localMoves(next *settings.Cluster) (all []v1.Move) {
	for _, m := range c.CurrentSettings.OriginsOf(next).Moves(next) {
		all = append(all, v1.Move{
			Destination: m.To.Name,
			Open:        new(c.countOpenAt(m.From.Destination)),
			Resent:      m.To.DropsDuplicates(),
		})
	}
	return all
}

// notes describes which destinations the next settings add, continue and remove. It uses the
// leader's result, because the leader matches the destinations with their pipelines.
func (c Cluster) notes(ctx context.Context, inUse, next *settings.Cluster) []string {
	if len(c.CurrentSettings.OriginsOf(next).Notes(inUse, next)) == 0 {
		return nil
	}
	notes, err := notesCall.RequestFromLeader(ctx, c.Peers, settingsRequest{next.Text})
	if err != nil {
		return []string{"the leader does not say which destinations are new"}
	}
	return notes
}

func (c Cluster) serveNotes(_ context.Context, req settingsRequest) ([]string, error) {
	next := c.parse(req.Settings)
	return c.CurrentSettings.OriginsOf(next).Notes(c.parse(c.State.Config().Text), next), nil
}

// countOpenAt counts the alerts that were delivered to the destination, and have not ended there.
func (c Cluster) countOpenAt(d settings.Destination) int {
	return c.State.CountOpen(d.Pipeline(), d.LifeCycle().FirstEndState())
}
