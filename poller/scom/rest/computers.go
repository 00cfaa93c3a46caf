package rest

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
)

const (
	// PathState lists the objects of a class, with their health. It takes a StateRequest, and answers with a table as PathAlerts does.
	PathState = "/data/state"
	// ComputerClass is the base class of Windows and UNIX computers.
	ComputerClass = "System.Library!System.Computer"

	// anyHealth is the criteria of Microsoft's example for computers. None of its examples has no criteria.
	anyHealth = "((HealthState = '0') OR (HealthState = '1') OR (HealthState = '2') OR (HealthState = '3') OR HealthState is null)"

	// A management group supports 15,000 agents, and a row takes some 170 bytes. Clusters add computers, and languages may repeat rows.
	maxComputerRows  = 200_000
	maxComputerBytes = 64 << 20
	// maxComputerName is the limit of DNS.
	maxComputerName = 255
)

// StateRequest is the body of PathState.
type StateRequest struct {
	ClassID   string         `json:"classId"`
	GroupID   string         `json:"groupId,omitempty"` // as for alerts; empty: no limit
	ObjectIDs map[string]int `json:"objectIds"`
	Criteria  string         `json:"criteria"`
	Columns   []string       `json:"displayColumns"`
}

// ComputerRow is what is read of a row of PathState.
type ComputerRow struct {
	DisplayName string `json:"displayname"`
}

// ComputersRequest asks for all computers, or for those in a group. It names the columns that all known clients name.
func ComputersRequest(group string) ([]byte, error) {
	return json.Marshal(StateRequest{
		ClassID: ComputerClass, GroupID: group, ObjectIDs: map[string]int{}, Criteria: anyHealth,
		Columns: []string{"healthstate", "displayname", "path", "maintenancemode"},
	})
}

// ReadComputers returns the sorted names in an answer of PathState, each once. A row without a usable name is left out, unless all are.
func (r *RowsReader) ReadComputers(body io.Reader) ([]string, error) {
	var names []string
	limited := &io.LimitedReader{R: body, N: maxComputerBytes}
	rows, err := r.table(limited, func() (int, error) { return r.computerRows(&names) })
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

// computerRows appends the names in a list of rows, whose bracket has been read.
func (r *RowsReader) computerRows(names *[]string) (rows int, err error) {
	var row ComputerRow
	for ; r.peek() != ']'; rows++ {
		raw, err := r.dec.ReadValue()
		if err != nil {
			return rows, err
		}
		if rows >= maxComputerRows || len(*names) >= maxComputerRows {
			return rows, fmt.Errorf("the response has more than %d rows", maxComputerRows)
		}
		row = ComputerRow{}
		if json.Unmarshal(raw, &row, lenient) != nil {
			continue
		}
		if name := strings.TrimSpace(row.DisplayName); name != "" && len(name) <= maxComputerName {
			*names = append(*names, name)
		}
	}
	_, err = r.dec.ReadToken()
	return rows, err
}
