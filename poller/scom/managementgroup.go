package scom

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/scom/rest"
)

// BindGroup sets the management group that the caller works on. Consoles of any other management
// group are rejected from then on. Their alerts would advance the polling cursor, and alerts of the
// right group would then be skipped. Without BindGroup, the first group that a console reports
// decides.
func (c *Client) BindGroup(group string) {
	c.mu.Lock()
	changed := !c.groupBound || !strings.EqualFold(c.group, group)
	c.group = group
	c.expectedGroup = group
	c.groupBound = true
	c.mu.Unlock()
	if !changed {
		return
	}
	for _, con := range c.consoles {
		if c.checkManagementGroup(con, con.knownGroup()) != nil {
			con.sessions.pop() // the next log-on then fails with an explanation
		}
	}
}

// ExpectGroup lets consoles that report this management group be used without a check of their
// alerts. Unlike BindGroup it rejects no console, so it suits a name that an operator has chosen,
// and that may differ from SCOM's.
func (c *Client) ExpectGroup(group string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expectedGroup = group
	c.groupBound = false
	if !slices.ContainsFunc(c.consoles, func(con *console) bool { return strings.EqualFold(con.knownGroup(), c.group) }) {
		c.group = "" // the name came only from an earlier BindGroup
	}
}

// BindHost is called instead of BindGroup if SCOM reported no name for the management group, and a
// console's host serves as that name. The console with this host belongs to the management group by
// definition, so BindHost admits it for use. It does nothing if several consoles have this host.
func (c *Client) BindHost(host string) {
	named := lists.Filter(c.consoles, func(con *console) bool {
		return strings.EqualFold(con.conf.Name, host) || strings.HasPrefix(strings.ToLower(con.conf.Name), strings.ToLower(host)+":")
	})
	if len(named) == 1 && named[0].currentAdmission() == unchecked {
		named[0].setAdmission(admitted)
	}
}

// checkManagementGroup records the management group that con has reported, and returns a failure if
// it is not ours.
func (c *Client) checkManagementGroup(con *console, group string) error {
	if group == "" {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.group = cmp.Or(c.group, group)
	whose := "the other consoles to"
	text := ""
	if c.groupBound {
		whose = "what this connector delivers belongs to"
	}
	same := strings.EqualFold(c.group, group)
	if !same {
		text = fmt.Sprintf("this console belongs to the management group %s, and %s %s: it is not used",
			rest.Clip(group), whose, rest.Clip(c.group))
	}
	con.mu.Lock()
	// Keep the reason for the rejection, so that a later fault of another kind does not hide it.
	con.group = group
	con.wrongGroupReason = text
	con.mu.Unlock()
	if same {
		return nil
	}
	return &rest.Failure{
		Class:   alert.FaultTransport,
		Cause:   alert.CauseOtherManagementGroup,
		Down:    true,
		Lasting: true,
		Brief: fmt.Sprintf("belongs to the management group %s, and %s %s",
			rest.ClipTo(group, 40), whose, rest.ClipTo(c.group, 40)),
		Err: fmt.Errorf("%s", text),
	}
}
