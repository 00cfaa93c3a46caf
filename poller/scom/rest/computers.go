package rest

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

const (
	// PathObjectState lists SCOM's monitored objects of one class, such as computers, with their
	// health. It takes an ObjectStateRequest, and responds with a table as PathAlerts does.
	PathObjectState = "/data/state"
	// ComputerClass is the base class of Windows and UNIX computers.
	ComputerClass = "System.Library!System.Computer"
	// ComputersTimeout is how long SCOM may take to begin sending the list of computers. It is
	// longer than the timeout of a poll for alerts. A slow poll can be split into shorter time
	// ranges, but this query cannot.
	ComputersTimeout = 5 * time.Minute

	// anyHealthCriteria matches every health state. It is copied from Microsoft's example for
	// computers, because none of Microsoft's examples omits the criteria.
	anyHealthCriteria = "((HealthState = '0') OR (HealthState = '1') OR (HealthState = '2') OR (HealthState = '3') OR HealthState is null)"

	// objectIsGroup is the value in the request's objectIds map that marks an id as a group, so
	// that SCOM returns the group's members instead of the group itself.
	objectIsGroup = -1

	// These constants limit the size of a list of computers. One SCOM installation supports 15,000
	// agents, and a row takes some 170 bytes. The limits are higher because clusters add computers,
	// and a row may be repeated for each language.
	maxComputerRows  = 200_000
	maxComputerBytes = 64 << 20
	// maxComputerName is the maximum length of a DNS name.
	maxComputerName = 255
)

// ObjectStateRequest is the body of PathObjectState.
type ObjectStateRequest struct {
	ClassID   string         `json:"classId"`
	GroupID   string         `json:"groupId,omitempty"` // limits the query to a group, if not empty
	ObjectIDs map[string]int `json:"objectIds"`
	Criteria  string         `json:"criteria"`
	Columns   []string       `json:"displayColumns"`
}

// computerRow holds the only column that is read from a row of PathObjectState.
type computerRow struct {
	DisplayName string `json:"displayname"`
}

// GroupField selects the field of an ObjectStateRequest that names the SCOM group whose computers
// are listed.
type GroupField uint8

// The values of GroupField. The zero value means that no group is sent.
const (
	// InObjectIDs puts the group into objectIds, as Microsoft's example does. That field takes only
	// an id, and SDK gateways reject it.
	InObjectIDs GroupField = iota + 1
	// InGroupID puts the group into groupId, which Microsoft's reference lists. That field also
	// takes a name.
	InGroupID
)

// ComputersScope limits a query for computers to the members of one SCOM group. The zero value
// selects all computers.
type ComputersScope struct {
	Field GroupField
	Group string
}

// ComputersRequest returns the body of a query for computers. It requests the same columns as all
// other known clients of this API, though only displayname is read.
func ComputersRequest(scope ComputersScope) ([]byte, error) {
	request := ObjectStateRequest{
		ClassID:   ComputerClass,
		ObjectIDs: map[string]int{},
		Criteria:  anyHealthCriteria,
		Columns:   []string{"healthstate", "displayname", "path", "maintenancemode"},
	}
	switch scope.Field {
	case InObjectIDs:
		request.ObjectIDs[scope.Group] = objectIsGroup
	case InGroupID:
		request.GroupID = scope.Group
	}
	return json.Marshal(request)
}

// ReadComputers returns the computer names in a response of PathObjectState, sorted and without
// duplicates. It skips rows without a usable name, but fails if all rows are skipped.
func (r *RowsReader) ReadComputers(body io.Reader) ([]string, error) {
	var names []string
	limited := &io.LimitedReader{R: body, N: maxComputerBytes}
	rows, err := r.readTable(limited, func() (int, error) { return r.readComputerRows(&names) })
	switch {
	case limited.N == 0:
		return nil, fmt.Errorf("the response is larger than %d MB", maxComputerBytes>>20)
	case err != nil:
		return nil, err
	case rows > 0 && len(names) == 0:
		return nil, fmt.Errorf("none of its %d rows has a computer's name in displayname", rows)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// readComputerRows appends the name in each row to names. The list's opening bracket must have been
// read.
func (r *RowsReader) readComputerRows(names *[]string) (rows int, err error) {
	var row computerRow
	for ; r.peek() != ']'; rows++ {
		raw, err := r.dec.ReadValue()
		if err != nil {
			return rows, err
		}
		if rows >= maxComputerRows || len(*names) >= maxComputerRows {
			return rows, fmt.Errorf("the response has more than %d rows", maxComputerRows)
		}
		row = computerRow{}
		if json.Unmarshal(raw, &row, lenientJSON) != nil {
			continue
		}
		if name := strings.TrimSpace(row.DisplayName); name != "" && len(name) <= maxComputerName {
			*names = append(*names, name)
		}
	}
	_, err = r.dec.ReadToken()
	return rows, err
}
