package settings

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/tailscale/hujson"

	"scomconnector/poller/scom"
	"scomconnector/poller/scom/rest"
	"scomconnector/poller/scom/sdk"
)

// The values of Api. A SCOM server is queried through its web console, or through SCOM's SDK on the
// node itself.
const (
	apiREST = "rest"
	apiSDK  = "sdk"
)

// Sdk locates SCOM's SDK on this machine.
type Sdk struct {
	Folder string   // holds the SDK's assemblies; if empty, the registry names the folder
	Bridge []string // the command that calls the SDK; if empty, scomsdk.exe next to this program
}

// commandKey specifies a command with its arguments.
func commandKey(name string, target *[]string) key {
	k := key{name: name, accepted: "a program, or a command with its arguments; a path with spaces in double quotes"}
	k.schema = func() *jsonSchema { return textSchema("") }
	k.read = func(r *reader, at string, v *hujson.Value) {
		s, ok := readTrimmed(r, at, k.accepted, v)
		if !ok {
			return
		}
		words, err := SplitCommand(s)
		if err != nil {
			r.addFault(at, k.accepted, "%v", err)
			return
		}
		if len(words) > 0 && strings.ContainsAny(words[0], `/\`) {
			words[0] = resolvePath(words[0], r.dir)
		}
		*target = words
	}
	return k
}

// languageKey specifies a Windows three-letter language name.
func languageKey(name string, target *string) key {
	return parsedKey(name, "three letters, such as ENU, DEU or FRA", target, func(s string) (string, string) {
		if upper := strings.ToUpper(s); rest.IsLanguage(upper) {
			return upper, ""
		}
		return "", fmt.Sprintf("%q is not how Windows names a language", ClipRedacted(s))
	}).matching("[A-Za-z]{3}")
}

// SplitCommand splits a command into words at blanks, except within double quotes. A Windows path
// to a single program needs no quotes, because nobody would write them around C:\Program
// Files\scomconnector\scomsdk.exe.
func SplitCommand(command string) ([]string, error) {
	lower := strings.ToLower(command)
	if command != "" && isWindowsPath(command) && strings.HasSuffix(lower, ".exe") && strings.Count(lower, ".exe") == 1 {
		return []string{command}, nil
	}
	if strings.ContainsRune(command, 0) || strings.Count(command, `"`)%2 == 1 {
		return nil, errors.New("is not a command: a double quote is missing, or there is a character too many")
	}
	var words []string
	for i, part := range strings.Split(command, `"`) {
		if i%2 == 1 {
			words = append(words, part)
		} else {
			words = append(words, strings.Fields(part)...)
		}
	}
	return words, nil
}

// checkSDK is the variant of check for a management server that is queried through the SDK.
func (s *ScomServer) checkSDK(r *reader, path string, useCurrentUser bool) {
	host := strings.TrimSuffix(s.ScomAddressHost, ":5724") // the SDK always connects to this port
	s.Name = strings.Trim(host, "[]")
	s.Url = ""
	switch {
	case host == "":
		r.addFault(path+".ScomAddressHost", "", "is empty: with Api sdk it is the management server")
	case linkProblem("https://"+host) != "", strings.Contains(host, "/"), isHostPort(host):
		r.addFault(path+".ScomAddressHost", "HOST", "%q is not a management server's name: the SDK has one port, 5724",
			ClipRedacted(s.ScomAddressHost))
	default:
		s.Url = "sdk://" + host
	}

	if r.isSet(path + ".Url") {
		r.addFault(path+".Url", "", "is only used with Api rest, also for an SDK gateway: remove it, or remove Api")
	}
	for _, key := range []string{"KeytabFile", "Krb5ConfFile", "ServicePrincipalName", "LoginForm",
		"CaFile", "InsecureSkipVerify", "ProxyUrl"} {
		if r.isSet(path + "." + key) {
			r.addFault(path+"."+key, "", "is only used with Api rest: remove it")
		}
	}
	if s.Auth != scom.AuthNetwork {
		r.addFault(path+".Auth", scom.AuthNetwork,
			"is only used with Api rest: the SDK takes UserId and Password, or with WinAuthOverride the service's own account")
	}

	s.Auth = scom.AuthNetwork
	if useCurrentUser {
		s.Auth = scom.AuthWindows
		return
	}
	s.checkCredentials(r, path, false)
}

func isHostPort(host string) bool {
	_, _, err := net.SplitHostPort(host)
	return err == nil
}

// SDKConfig returns the configuration for querying a management server through this machine's SDK.
func (n *Node) SDKConfig(server string, log hclog.Logger) sdk.Config {
	return sdk.Config{Server: server, Folder: n.Sdk.Folder, BridgeCommand: n.Sdk.Bridge, Log: log}
}

// SDKServers returns the servers that are queried through the SDK, and whether there are other
// servers too.
func (c *Cluster) SDKServers() (servers []ScomServer, hasOthers bool) {
	servers = slices.DeleteFunc(slices.Clone(c.ScomServers), func(s ScomServer) bool { return s.Api != apiSDK })
	return servers, len(servers) < len(c.ScomServers)
}

// NoSDKError explains why a node cannot query the servers with Api sdk.
type NoSDKError struct{ error }

// Unwrap returns sdk.Find's error.
func (e *NoSDKError) Unwrap() error { return e.error }

// CheckSDK returns a *NoSDKError if alerts are polled, every server needs the SDK, and this node
// has no SDK.
func (c *Cluster) CheckSDK(n *Node) error {
	servers, hasOthers := c.SDKServers()
	if len(servers) == 0 || hasOthers || !c.IsActiveAlertPolling {
		return nil
	}
	if _, err := sdk.Find(n.SDKConfig(servers[0].Name, hclog.NewNullLogger())); err != nil {
		return &NoSDKError{fmt.Errorf("it cannot query %s: %w", servers[0].Name, err)}
	}
	return nil
}

// checkSDKInstalled checks whether this machine can query the servers with Api sdk.
func (c *Checker) checkSDKInstalled(n *Node, s *Cluster) {
	servers, hasOthers := s.SDKServers()
	if len(servers) == 0 {
		return
	}
	key := fmt.Sprintf("ScomServers[%d].Api", servers[0].index)
	found, err := sdk.Find(n.SDKConfig(servers[0].Name, hclog.NewNullLogger()))
	switch {
	case err == nil:
		c.AddNote("SCOM's SDK %s in %s is called through %s",
			found.Version, found.Folder, strings.Join(found.BridgeCommand, " "))
	case hasOthers:
		c.Warn(key, "this node cannot query %s: %v", servers[0].Name, err)
	default:
		c.AddFault(key, "this node cannot read alerts: %v", err)
	}
}
