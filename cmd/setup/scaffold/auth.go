package scaffold

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/tailscale/hujson"

	"scomconnector/cmd/settings"
	"scomconnector/poller/scom"
)

// chooseAuth adds the key Auth to each web console in p.Config that lacks it. The value is that of
// --auth. Without that flag, only a console that requires Windows authentication gets the key.
func (p *plan) chooseAuth() {
	root, fault := settings.ParseJSON("", p.Config)
	if fault != nil {
		return // the caller reports the fault
	}
	if p.Auth == "" && p.NeedsWindows == nil {
		return
	}

	config, _ := settings.ParseCluster("", p.Config, settings.Options{})
	for i := range config.ScomServers {
		entry := root.Find(fmt.Sprintf("/ScomServers/%d", i))
		if entry == nil || entry.Find("/Auth") != nil {
			continue
		}
		// Parse the entry by itself, because config.ScomServers is not in the order of the file.
		single, _ := settings.ParseCluster("", fmt.Appendf(nil, `{"ScomServers": [%s]}`, entry.Pack()), settings.Options{})
		if len(single.ScomServers) != 1 || single.ScomServers[0].Api == "sdk" {
			continue
		}

		switch s := single.ScomServers[0]; {
		case p.Auth != "":
			addAuth(entry, p.Auth)
		case !config.WinAuthOverride && s.ProxyUrl.IsZero() && p.NeedsWindows(s.Url):
			addAuth(entry, scom.AuthWindows)
			p.Mixed = append(p.Mixed, s.Name)
		}
	}
	p.Config = root.Pack()
}

// addAuth inserts Auth as the first key of a ScomServers entry.
func addAuth(entry *hujson.Value, auth string) {
	fields, isObject := entry.Value.(*hujson.Object)
	if !isObject || len(fields.Members) == 0 {
		return
	}
	before := fields.Members[0].Name.BeforeExtra
	fields.Members = slices.Insert(fields.Members, 0, hujson.ObjectMember{
		Name:  hujson.Value{BeforeExtra: before, Value: hujson.String("Auth")},
		Value: hujson.Value{BeforeExtra: hujson.Extra(" "), Value: hujson.String(auth)},
	})
	// The former first key keeps its indentation. Comments above it stay at the top.
	fields.Members[1].Name.BeforeExtra = before[max(0, bytes.LastIndexByte(before, '\n')):]
}
