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

// A machine may run several connectors, one for each management group. A connector's name selects its service and its folder. The
// first connector needs no name.

var connectorName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,31}$`)

// CheckConnectorName refuses a name that cannot be part of a service's and a folder's name. Capitals are refused because Windows
// would take two such names for one.
func CheckConnectorName(connector string) error {
	if !connectorName.MatchString(connector) {
		return fmt.Errorf("%q cannot name a connector: use up to 32 small letters, digits and hyphens, such as emea", connector)
	}
	if NameOf(connector) == GatewayName {
		return fmt.Errorf("%q cannot name a connector: %s is the SDK gateway's service", connector, GatewayName)
	}
	return nil
}

// NameOf is the name of a connector's service, and of its folder.
func NameOf(connector string) string {
	if connector == "" {
		return DefaultName
	}
	return DefaultName + "-" + connector
}

// HomeOf is the folder of a connector's node.json on this machine.
func HomeOf(connector string) string {
	if runtime.GOOS == "windows" {
		return os.Getenv("ProgramData") + `\` + NameOf(connector)
	}
	return path.Join("/etc", NameOf(connector))
}

// ConnectorIn is the name of the connector that has this folder; empty for the usual one, and for any other folder.
func ConnectorIn(dir string) string {
	connector, named := strings.CutPrefix(strings.ToLower(filepath.Base(dir)), DefaultName+"-")
	if !named || CheckConnectorName(connector) != nil {
		return ""
	}
	return connector
}
