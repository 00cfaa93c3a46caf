package settings

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"scomconnector/cluster"
)

// Node holds the content of node.json, the settings that are local to one node. Its fields are
// named after the keys, which docs/settings.md describes.
type Node struct {
	NodeID         string
	Role           cluster.Role
	ListenAddress  string // HOST:PORT
	AdvertiseUrl   string // no trailing slash; derived when the file has none
	ClusterAddress string // HOST:PORT
	DataDir        string // absolute if the file's folder is known
	Coordination   string // "raft", "etcd"
	Members        []cluster.Member
	Timing         string // "lan", "fast", "relaxed"
	PairTakeover   string // "availability", "claim", "operator"
	TakeoverAfter  time.Duration
	ClaimDir       string
	Etcd           Etcd
	Tls            Tls
	ClusterTls     ClusterTls
	Auth           Auth
	Log            Log
	RecordDays     int // days to keep the record of what became of alerts; 0 keeps none
	RecordMB       int
	Sdk            Sdk

	// Path is the file's path. Dir is its folder, the base of relative paths. Neither is a key.
	Path, Dir    string
	Dial         DialFunc `json:"-"` // connects to this node's API; it is not a key
	Warnings     Warnings
	dependencies []Dependency
}

// Etcd configures the connection to the site's etcd, for Coordination "etcd".
type Etcd struct {
	Endpoints  []string
	Prefix     string
	TTLSeconds time.Duration //nolint:staticcheck // named as the key
	CaFile     string
	CertFile   string
	KeyFile    string
	User       string
	Password   Secret
}

// Tls configures HTTPS for the API. HTTPS is off if CertFile is empty.
type Tls struct {
	CertFile          string
	KeyFile           string
	CaFile            string
	RequireClientCert bool
}

// ClusterTls configures mutual TLS for connections between nodes.
type ClusterTls struct {
	CertFile string
	KeyFile  string
	CaFile   string
}

// ServesClusterCert reports whether HTTPS uses the certificate of ClusterTls, as after init.
func (n *Node) ServesClusterCert() bool {
	return n.Tls.CertFile != "" && n.Tls.CertFile == n.ClusterTls.CertFile && n.Tls.KeyFile == n.ClusterTls.KeyFile
}

// Auth names the files that hold the API's tokens. If a token is not set, only callers on this
// machine have its rights.
type Auth struct {
	OperatorTokenFile string
	CallbackTokenFile string
	ReadTokenFile     string
	MuteTokenFile     string
	NoTokenFrom       []string // IP addresses and networks that need no read or callback token
}

// Log says where the log goes and how much of it is kept.
type Log struct {
	Level      string // OFF, FATAL, ERROR, WARN, INFO, DEBUG, ALL
	Format     string // text, json
	File       string // if empty, standard error, or for a service a file in DataDir/logs
	MaxSizeMB  int
	MaxBackups int
	EventLog   bool // also write to the Windows event log
}

// Text formats the level, the size limits and EventLog as a section of node.json.
func (l *Log) Text() string {
	return fmt.Sprintf(`"Log": {"Level": %q, "MaxSizeMB": %d, "MaxBackups": %d, "EventLog": %v}`,
		l.Level, l.MaxSizeMB, l.MaxBackups, l.EventLog)
}

// NodeDefaults returns the default values of node.json.
func NodeDefaults() Node {
	return Node{
		Coordination:  "raft",
		Timing:        "lan",
		PairTakeover:  "availability",
		TakeoverAfter: 15 * time.Second,
		Etcd:          Etcd{Prefix: "/scomconnector/", TTLSeconds: 5 * time.Second},
		RecordDays:    14, RecordMB: 256,
		Log: Log{Level: "INFO", Format: "text", MaxSizeMB: 50, MaxBackups: 5},
	}
}

// table returns the specification of each key of node.json, bound to the fields of n.
func (n *Node) table() []key {
	return []key{
		nameKey("NodeID", &n.NodeID).asRequired(),
		choiceKey("Role", &n.Role, cluster.Primary, cluster.Secondary, cluster.Witness).asRequired(),
		hostPortKey("ListenAddress", "0.0.0.0:8085", &n.ListenAddress).asRequired(),
		linkKey("AdvertiseUrl", &n.AdvertiseUrl),
		hostPortKey("ClusterAddress", "scomc1.contoso.com:8086", &n.ClusterAddress).asRequired(),
		pathKey("DataDir", &n.DataDir).asRequired(),
		choiceKey("Coordination", &n.Coordination, "raft", "etcd"),
		objectListKey("Members", &n.Members, 1, 3, memberTable).asRequired(),
		choiceKey("Timing", &n.Timing, "lan", "fast", "relaxed"),
		choiceKey("PairTakeover", &n.PairTakeover, "availability", "claim", "operator"),
		durationKey("TakeoverAfter", &n.TakeoverAfter, time.Second, 5*time.Second, time.Hour),
		pathKey("ClaimDir", &n.ClaimDir),
		objectKey("Etcd", []key{
			linkListKey("Endpoints", &n.Etcd.Endpoints, 9),
			textKey("Prefix", &n.Etcd.Prefix, 200),
			durationKey("TTLSeconds", &n.Etcd.TTLSeconds, time.Second, 3*time.Second, time.Minute),
			pathKey("CaFile", &n.Etcd.CaFile),
			pathKey("CertFile", &n.Etcd.CertFile),
			pathKey("KeyFile", &n.Etcd.KeyFile),
			textKey("User", &n.Etcd.User, 256),
			secretKey("Password", &n.Etcd.Password),
		}),
		objectKey("Tls", []key{
			pathKey("CertFile", &n.Tls.CertFile),
			pathKey("KeyFile", &n.Tls.KeyFile),
			pathKey("CaFile", &n.Tls.CaFile),
			boolKey("RequireClientCert", &n.Tls.RequireClientCert),
		}),
		objectKey("ClusterTls", []key{
			pathKey("CertFile", &n.ClusterTls.CertFile),
			pathKey("KeyFile", &n.ClusterTls.KeyFile),
			pathKey("CaFile", &n.ClusterTls.CaFile),
		}),
		objectKey("Auth", []key{
			pathKey("OperatorTokenFile", &n.Auth.OperatorTokenFile),
			pathKey("CallbackTokenFile", &n.Auth.CallbackTokenFile),
			pathKey("ReadTokenFile", &n.Auth.ReadTokenFile),
			pathKey("MuteTokenFile", &n.Auth.MuteTokenFile),
			networkListKey("NoTokenFrom", &n.Auth.NoTokenFrom),
		}),
		intKey("RecordDays", &n.RecordDays, 0, 365),
		intKey("RecordMB", &n.RecordMB, 16, 100_000),
		objectKey("Log", []key{
			choiceKey("Level", &n.Log.Level, "OFF", "FATAL", "ERROR", "WARN", "INFO", "DEBUG", "ALL"),
			choiceKey("Format", &n.Log.Format, "text", "json"),
			pathKey("File", &n.Log.File),
			intKey("MaxSizeMB", &n.Log.MaxSizeMB, 1, 1000),
			// Zero is rejected, because the rotating writer reads it as "keep all", which fills the
			// disk.
			intKey("MaxBackups", &n.Log.MaxBackups, 1, 100),
			boolKey("EventLog", &n.Log.EventLog),
		}),
		objectKey("Sdk", []key{
			pathKey("Folder", &n.Sdk.Folder),
			commandKey("Bridge", &n.Sdk.Bridge),
		}),
	}
}

func memberTable(m *cluster.Member) []key {
	return []key{
		nameKey("NodeID", &m.NodeID).asRequired(),
		choiceKey("Role", &m.Role, cluster.Primary, cluster.Secondary, cluster.Witness).asRequired(),
		hostPortKey("ClusterAddress", "scomc1.contoso.com:8086", &m.ClusterAddress).asRequired(),
		linkKey("Url", &m.Url),
	}
}

// CertificateFile is the path of a certificate file, with the key that names it.
type CertificateFile struct{ Key, Path string }

// CertificateFiles returns the certificate files that node.json names, beginning with the files of
// ClusterTls.
func (n *Node) CertificateFiles() []CertificateFile {
	return slices.DeleteFunc([]CertificateFile{
		{"ClusterTls.CertFile", n.ClusterTls.CertFile}, {"ClusterTls.CaFile", n.ClusterTls.CaFile},
		{"Tls.CertFile", n.Tls.CertFile}, {"Tls.CaFile", n.Tls.CaFile},
		{"Etcd.CertFile", n.Etcd.CertFile}, {"Etcd.CaFile", n.Etcd.CaFile},
	}, func(f CertificateFile) bool { return f.Path == "" })
}

// LoadNode reads node.json. The Node is never nil; it is usable only if there are no faults.
func LoadNode(path string) (*Node, Faults) {
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	text, faults := ReadFile(path)
	if len(faults) > 0 {
		n := NodeDefaults()
		n.Path = path
		n.Dir = filepath.Dir(path)
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			faults[0].Message += ": --node FILE names another one, scomconnector init makes one"
		}
		return &n, faults
	}
	return ParseNode(path, text, filepath.Dir(path))
}

// ParseNode parses the text of a node.json. name is used in messages, and dir is the base of
// relative paths.
func ParseNode(name string, text []byte, dir string) (*Node, Faults) {
	n := NodeDefaults()
	n.Path = name
	n.Dir = dir
	r := newReader(name, text, dir)
	if r.read(n.table(), clusterKeys()) {
		n.check(r)
	}

	n.Warnings = r.sortedWarnings()
	n.dependencies = r.dependencies()
	return &n, r.sortedFaults()
}

// IsBootstrapNode reports whether this node forms a new cluster, and gives it the first settings.
func (n *Node) IsBootstrapNode() bool { return n.NodeID == cluster.BootstrapNode(n.Members) }

// Primary returns the NodeID of the member with the role Primary. If there is none, it returns this
// node's ID, so that no leader fails back.
func (n *Node) Primary() string {
	for _, m := range n.Members {
		if m.Role == cluster.Primary {
			return m.NodeID
		}
	}
	return n.NodeID
}

// LeaderCandidates returns the NodeIDs of the members that may lead, the Primary first.
func (n *Node) LeaderCandidates() []string {
	var all []string
	for _, m := range n.Members {
		switch m.Role {
		case cluster.Primary:
			all = slices.Insert(all, 0, m.NodeID)
		case cluster.Secondary:
			all = append(all, m.NodeID)
		}
	}
	return all
}

// Addresses returns the sorted URLs under which this connector's nodes are known to others. c may
// be nil.
func (n *Node) Addresses(c *Cluster) []string {
	all := []string{n.AdvertiseUrl}
	for _, m := range n.Members {
		all = append(all, m.Url)
	}
	if c != nil {
		all = append(all, c.ConnectorUrl)
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(url string) bool { return url == "" })
}
