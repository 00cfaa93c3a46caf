package delivery

import (
	"time"

	"scomconnector/poller/scom/scomtest"
)

// The tests of previews need a leading Runner. They are in delivery_test, because the package preview
// imports this package.
var (
	NewSite      = newSite
	SiteSettings = siteSettings
)

func (s *site) BeginTerm() (handOver func()) { return s.lead() }
func (s *site) Raise(a scomtest.Alert)       { s.group.Raise(a) }
func (s *site) Pass(d time.Duration)         { s.pass(d) }
