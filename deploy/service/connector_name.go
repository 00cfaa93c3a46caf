package service

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
)

// A machine may run several connectors, one for each management group. A connector's name selects
// its service and its folder. The first connector needs no name.

var connectorNamePattern = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,31}$`)

// CheckConnectorName rejects a name that cannot be part of the name of a service and of a folder.
// Capitals are rejected because Windows ignores letter case in both.
func CheckConnectorName(connector string) error {
	if !connectorNamePattern.MatchString(connector) {
		return fmt.Errorf("%q cannot name a connector: use up to 32 small letters, digits and hyphens, such as emea",
			connector)
	}
	if NameOf(connector) == GatewayName {
		return fmt.Errorf("%q cannot name a connector: %s is the SDK gateway's service", connector, GatewayName)
	}
	return nil
}

// NameOf returns the name of a connector's service, which is also the name of its folder.
func NameOf(connector string) string {
	if connector == "" {
		return DefaultName
	}
	return DefaultName + "-" + connector
}

// HomeOf returns the folder of a connector's node.json on this machine.
func HomeOf(connector string) string {
	if runtime.GOOS == "windows" {
		return os.Getenv("ProgramData") + `\` + NameOf(connector)
	}
	return path.Join("/etc", NameOf(connector))
}

// ConnectorIn returns the name of the connector that a folder is named after. It returns "" for the
// default connector's folder, and for any other folder.
func ConnectorIn(dir string) string {
	connector, named := strings.CutPrefix(strings.ToLower(filepath.Base(dir)), DefaultName+"-")
	if !named || CheckConnectorName(connector) != nil {
		return ""
	}
	return connector
}
