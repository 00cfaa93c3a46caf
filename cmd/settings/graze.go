package settings

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"scomconnector/poller/kit/human"
	"scomconnector/publisher/graze"
)

// NewGrazeClient creates a client for Moogsoft's Graze API, and finds the destination whose LAMs
// feed that Moogsoft. That is the named destination or, if name is empty, the only destination with
// LAMs, or else the only one with a LAM on Graze's host.
func (c *Cluster) NewGrazeClient(cfg graze.Config, name string) (Destination, *graze.Client, error) {
	all := slices.DeleteFunc(c.AllDestinations(), func(d Destination) bool { return d.Type != TypeLAM })
	if len(all) == 0 {
		return Destination{}, nil, errors.New("--moogsoft needs a LAM, and MoogServers has none")
	}

	var found []Destination
	for _, d := range all {
		sameHost := slices.ContainsFunc(d.Endpoints, func(m MoogServer) bool {
			u, err := url.Parse(m.Address)
			return err == nil && strings.EqualFold(u.Hostname(), cfg.URL.Hostname())
		})
		isObvious := len(all) == 1 || sameHost
		isImplied := name == "" && isObvious
		if strings.EqualFold(d.Name, name) || isImplied {
			found = append(found, d)
		}
	}
	if len(found) != 1 {
		return Destination{}, nil, fmt.Errorf(
			"--moogsoft-destination must name the destination that feeds this Moogsoft: %s",
			human.List(destinationNames(all), "or"))
	}

	lams, err := c.PublisherConfig(found[0])
	if err != nil {
		return Destination{}, nil, err
	}
	client, err := graze.New(cfg, lams)
	return found[0], client, err
}
