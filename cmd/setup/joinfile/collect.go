package joinfile

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/deploy/service"
)

// NodeFile is the key of the node's own settings in File.Files.
const NodeFile = "node.json"

// Source holds the inputs of Collect.
type Source struct {
	Dir       string            // the absolute folder on this machine that relative paths start from
	Node      []byte            // node.json of the target node, which need not be this machine's node
	Settings  []byte            // the cluster's settings, with their secrets; not used for a witness
	Overrides map[string][]byte // used instead of the files in Dir, such as another node's certificate; may be nil
	// CheckAccess, if not nil, checks whether the service's account can read a file. That account
	// can make the settings name any file, so root must not collect one that the account cannot
	// read.
	CheckAccess service.AccessChecker
}

// errDenied means that the service's account cannot read a file.
var errDenied = errors.New("the service's account cannot read")

// Collect builds a File of KindNode from both settings files, every file that they name, and
// secret.key. A witness gets only node.json and the files named there. missing has a sentence for
// each item that could not be included.
func Collect(s Source) (f *File, missing []string, err error) {
	f = &File{
		Files:        map[string][]byte{NodeFile: s.Node, settings.ClusterFileName: s.Settings},
		OutsideFiles: map[string][]byte{},
	}
	node, dependencies, err := f.Parse(s.Dir)
	if err != nil {
		return nil, nil, err
	}
	f.Manifest = Manifest{
		Kind:    KindNode,
		NodeID:  node.NodeID,
		Role:    node.Role,
		Created: time.Now().UTC().Truncate(time.Second),
	}
	if node.Role == cluster.Witness || len(s.Settings) == 0 {
		delete(f.Files, settings.ClusterFileName)
	}

	// Parse again without a folder. A dependency whose path is the same in both results is named by
	// an absolute path.
	_, unresolved, _ := f.Parse("")
	if node.Role != cluster.Witness {
		dependencies = append(dependencies, settings.Dependency{
			Key:  settings.SecretKeyFileName,
			Path: filepath.Join(s.Dir, settings.SecretKeyFileName),
		})
	}

	for _, dep := range dependencies {
		if dep.Variable != "" {
			missing = append(missing,
				fmt.Sprintf("%s is the environment variable %s: set it for the service on the new machine", dep.Key, dep.Variable))
			continue
		}
		switch err := f.addDependency(dep, s, slices.Contains(unresolved, dep)); {
		case errors.Is(err, fs.ErrNotExist) && dep.Key == settings.SecretKeyFileName: // a node need not have one
		case errors.Is(err, fs.ErrNotExist):
			missing = append(missing, fmt.Sprintf("%s names %s, which does not exist on this machine", dep.Key, dep.Path))
		case errors.Is(err, errDenied):
			missing = append(missing, fmt.Sprintf("%s names %s, which %v", dep.Key, dep.Path, err))
		case err != nil:
			return nil, nil, fmt.Errorf("read the file of %s: %w", dep.Key, err)
		}
	}
	return f, missing, nil
}

// addDependency adds a file that the settings name. A file inside the folder that is named by an
// absolute path goes into both Files and OutsideFiles, since the new machine may use another
// folder.
func (f *File) addDependency(dep settings.Dependency, s Source, absolute bool) (err error) {
	rel, _ := filepath.Rel(s.Dir, dep.Path) // empty if there is no relative path
	rel = filepath.ToSlash(rel)
	text, overridden := s.Overrides[rel]
	if !overridden {
		if s.deniesAccess(dep.Path) {
			return errDenied
		}
		if text, err = settings.ReadBounded(dep.Path, maxBytes); err != nil {
			return err
		}
	}

	if isLocalPath(rel) {
		f.Files[rel] = text
	}
	if absolute || !isLocalPath(rel) {
		f.OutsideFiles[dep.Key] = text
	}
	return nil
}

func (s Source) deniesAccess(path string) bool {
	if s.CheckAccess == nil {
		return false
	}
	d := s.CheckAccess(path)
	return d != nil && !d.FixedAtNextStart && !d.Uncertain
}

// Parse parses the settings in f as if they were in dir. It returns the node's settings, and the
// dependencies of both settings files.
func (f *File) Parse(dir string) (*settings.Node, []settings.Dependency, error) {
	node, faults := settings.ParseNode(filepath.Join(dir, NodeFile), f.Files[NodeFile], dir)
	if err := faults.Err(); err != nil {
		return nil, nil, fmt.Errorf("the settings are not usable:\n%w", err)
	}
	text := f.Files[settings.ClusterFileName]
	if node.Role == cluster.Witness || len(text) == 0 {
		return node, node.Dependencies(), nil
	}
	c, faults := settings.ParseCluster(settings.ClusterFileName, text, settings.Options{Dir: dir})
	if err := faults.Err(); err != nil {
		return nil, nil, fmt.Errorf("the settings are not usable:\n%w", err)
	}
	return node, slices.Concat(node.Dependencies(), c.Dependencies()), nil
}

// Content returns the content of a file that the settings name, or nil if it is not included. dir
// is the node's folder.
func (f *File) Content(dep settings.Dependency, dir string) []byte {
	if text, ok := f.OutsideFiles[dep.Key]; ok {
		return text
	}
	rel, _ := filepath.Rel(dir, dep.Path) // empty if there is no relative path
	return f.Files[filepath.ToSlash(rel)]
}

// FilesByName converts certificates and keys to the form of Source.Overrides and File.Files.
func FilesByName(files []pki.File) map[string][]byte {
	byName := map[string][]byte{}
	for _, f := range files {
		byName[f.Name] = f.Text
	}
	return byName
}

// NewCAFile returns a File of KindCA, which holds pki.AuthorityCertFile and pki.AuthorityKeyFile.
func NewCAFile(a *pki.Authority, name string) (*File, error) {
	files, err := a.Files()
	if err != nil {
		return nil, err
	}
	return &File{
		Manifest: Manifest{Kind: KindCA, Name: name, Created: time.Now().UTC().Truncate(time.Second)},
		Files:    FilesByName(files),
	}, nil
}

// CAFileName is the usual name of the CA's file.
const CAFileName = "cluster-ca.age"

// FileName returns the usual name of a node's join file.
func FileName(nodeID string) string { return nodeID + ".join" }
