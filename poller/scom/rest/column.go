package rest

import (
	"encoding/json/v2"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// column identifies a member of a row's JSON object.
type column uint8

// The text columns come first, so that they can index the text arrays of a rowDecoder.
const (
	colName column = iota
	colDescription
	colCategory
	colOwner
	colTicketID
	colResolvedBy
	colLastModifiedBy
	colObjectID
	colObjectName
	colObjectDisplayName
	colObjectPath
	colNetbiosComputer
	colNetbiosDomain
	colPrincipalName
	colSiteName
	colMonitorName
	colSource
	colChannel // the columns from colChannel to colRuleID exist only for events
	colPublisher
	colUser
	colEventData
	colRuleID
	colCustom1 // the first of SCOM's ten custom fields; the other nine follow it
)

const (
	numTextColumns = colCustom1 + 10

	colID column = numTextColumns + iota - 1
	colLastModified
	colLastModifiedUTC
	colTimeAdded
	colTimeAddedUTC
	colTimeResolved
	colTimeResolvedUTC
	colState
	colSeverity
	colPriority
	colRepeatCount
	colIsMonitorAlert
	colInMaintenance
	colNumber
	colLevel
	colTimeGenerated
	colUnknown
)

// columnNames maps SCOM's lower-case name of each alert column that this program uses to its column
// constant. The column "age" is never requested: its value changes with every response, and
// requesting it makes SCOM add another column, ageinmilliseconds.
var columnNames = func() map[string]column {
	names := map[string]column{
		"id":                   colID,
		"lastmodified":         colLastModified,
		"lastmodifiedutc":      colLastModifiedUTC,
		"timeadded":            colTimeAdded,
		"timeaddedutc":         colTimeAddedUTC,
		"timeresolved":         colTimeResolved,
		"timeresolvedutc":      colTimeResolvedUTC,
		"resolutionstate":      colState,
		"severity":             colSeverity,
		"priority":             colPriority,
		"repeatcount":          colRepeatCount,
		"ismonitoralert":       colIsMonitorAlert,
		"name":                 colName,
		"description":          colDescription,
		"category":             colCategory,
		"owner":                colOwner,
		"ticketid":             colTicketID,
		"resolvedby":           colResolvedBy,
		"lastmodifiedby":       colLastModifiedBy,
		"monitoringobjectid":   colObjectID,
		"monitoringobjectname": colObjectName,
		"monitoringobjectpath": colObjectPath,
		"netbioscomputername":  colNetbiosComputer,
		"netbiosdomainname":    colNetbiosDomain,
		"principalname":        colPrincipalName,
		"sitename":             colSiteName,
		"monitorname":          colMonitorName,
		"alertsource":          colSource,

		"monitoringobjectdisplayname":       colObjectDisplayName,
		"monitoringobjectinmaintenancemode": colInMaintenance,
	}
	for i := range 10 {
		names["customfield"+strconv.Itoa(i+1)] = colCustom1 + column(i)
	}
	return names
}()

// utcVariants maps the name of each time column to that of its explicit UTC variant.
var utcVariants = map[string]string{
	"lastmodified": "lastmodifiedutc",
	"timeadded":    "timeaddedutc",
	"timeresolved": "timeresolvedutc",
}

// ChooseColumns returns the columns to request from a server that offers the given columns. If a
// time column has a UTC variant, only that variant is requested, unless bothVariants is set.
//
// If offered is nil, the server has no list of columns. Then all columns are requested in all
// variants, since a server silently omits the columns that it does not know.
//
// The essential columns (id, lastmodified and resolutionstate) are requested even if they are not
// offered. For example, no server lists "id", yet it works.
func ChooseColumns(offered []string, bothVariants bool) []string {
	isOffered := make(map[string]bool, len(offered))
	for _, name := range offered {
		isOffered[strings.ToLower(strings.TrimSpace(name))] = true
	}

	var chosen []string
	for _, name := range slices.Sorted(maps.Keys(columnNames)) {
		utc := utcVariants[name]
		switch {
		case strings.HasSuffix(name, "utc"): // a UTC variant is chosen in the iteration for its base column
		case isOffered[utc] && bothVariants:
			chosen = append(chosen, name, utc)
		case isOffered[utc]:
			chosen = append(chosen, utc)
		case isOffered[name], name == "id":
			chosen = append(chosen, name)
		case offered == nil, name == "lastmodified":
			chosen = append(chosen, name)
			if utc != "" {
				chosen = append(chosen, utc)
			}
		case name == "resolutionstate":
			chosen = append(chosen, name)
		}
	}
	return chosen
}

// ParseColumns returns the column names in a response of PathColumns, or nil if the body is not
// such a list.
func ParseColumns(body []byte) []string {
	var list []struct {
		ID string `json:"id"`
	}
	if json.Unmarshal(body, &list, lenientJSON) != nil {
		return nil
	}
	var ids []string
	for _, c := range list {
		if c.ID != "" {
			ids = append(ids, c.ID)
		}
	}
	return ids
}
