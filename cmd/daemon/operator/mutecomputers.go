package operator

import (
	"context"
	"strings"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
)

// Computers implements api.Actions.
func (a *Actions) Computers(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, previewReadTimeout+2*time.Second)
	defer cancel()
	resp, err := a.callLeaderForMute(ctx, computersCall, muteRequest{ID: newID()})
	if err != nil { // the mute that follows reports a missing leader
		return nil
	}
	return resp.Computers.Computers
}

// serveComputers starts or polls a read of SCOM's list of computers. It leaves out the domains, so
// that the largest site's list fits into a response to another node.
func (a *Actions) serveComputers(ctx context.Context, req muteRequest) (muteResponse, error) {
	if a.calledByWitness(ctx) {
		return muteRejectionResponse(api.ErrWitnessMute), nil
	}
	if !a.View().Leading {
		return muteResponse{}, nil
	}
	read := func(ctx context.Context) muteResponse {
		names := a.delivery.ComputerNames(ctx)
		for i := range names {
			names[i], _, _ = strings.Cut(names[i], ".")
		}
		return muteResponse{Computers: &v1.ComputerList{Computers: names}}
	}
	resp, _ := a.previews.startOrPoll(req.ID, previewReadTimeout, func() (func(context.Context) muteResponse, muteResponse) {
		return read, muteResponse{}
	})
	return resp, nil
}
