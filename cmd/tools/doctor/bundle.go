package doctor

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/tailscale/hujson"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/settings/preflight"
	"scomconnector/poller/kit/logging"
	"scomconnector/poller/scom/capture"
)

// Bundle is a support bundle: the files that a developer needs to find a fault at a site, without
// the site's secrets.
type Bundle struct {
	Report Report
	files  []bundleFile
}

// bundleFile is one file of the zip archive, or the reason why that file is missing.
type bundleFile struct {
	name, description string
	content           []byte
	err               error // why the file is missing
}

// maxLogBytes is how much of the end of each log is included. That is days of an ordinary log, or
// minutes at level DEBUG.
const maxLogBytes = 4 << 20

const bundleNotice = `The log, the status and doctor's result name your hosts, accounts and alerts. The settings have addresses and filters.
Passwords, keys and tokens are left out. Nothing was sent anywhere: look through the files before you pass them on.
`

// CollectBundle runs all checks, and gathers the statuses, settings and logs. Anything unavailable
// is listed as missing, so it also works when the node or SCOM is down.
func CollectBundle(ctx context.Context, opt Options) *Bundle {
	opt.capture = new(capture.Log)
	bundle := &Bundle{Report: Run(ctx, opt)}
	var text bytes.Buffer
	bundle.Report.Print(&text)
	bundle.add("doctor.txt", "doctor's result", text.Bytes(), nil)
	bundle.addJSON("doctor.json", "the same as JSON", bundle.Report, nil)

	responses := opt.capture.Responses()
	var noResponseErr error
	if len(responses) == 0 {
		noResponseErr = errors.New("SCOM was not queried, or did not respond: see doctor.txt")
	}
	bundle.addJSON("scom-answers.json",
		"the structure of SCOM's responses: keys, types, times, states, status codes; other texts only by length",
		responses, noResponseErr)

	versions := fmt.Sprintf("this program: %s (%s, %s/%s)\n", opt.Version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	if node, faults := settings.LoadNode(opt.NodeFile); len(faults) > 0 {
		bundle.add("settings, status, log", "", nil, errors.New("node.json cannot be used: see doctor.txt"))
	} else {
		local, _ := opt.localClient(node)
		versions += bundle.addStatuses(ctx, node, local, opt.readToken(node))
		bundle.addSettings(node, local, opt.ClusterFile)
		bundle.addLogs(node)
	}
	for _, check := range bundle.Report.Checks {
		if check.Part == "scom" && check.Step == "version" && check.Result != ResultNotTried {
			versions += fmt.Sprintf("SCOM at %s: %s\n", check.Name, check.Observed)
		}
	}
	bundle.files = slices.Insert(bundle.files, 0, bundleFile{
		name:        "versions.txt",
		description: "of this program, the nodes and SCOM",
		content:     []byte(versions),
	})
	return bundle
}

func (b *Bundle) add(name, description string, content []byte, err error) {
	b.files = append(b.files, bundleFile{name: name, description: description, content: content, err: err})
}

func (b *Bundle) addJSON(name, description string, v any, missingErr error) {
	text, err := json.MarshalIndent(v, "", "  ")
	b.add(name, description, append(text, '\n'), cmp.Or(missingErr, err))
}

// addStatuses adds the status of every member, queried in parallel. It returns one line for each
// member with its version.
func (b *Bundle) addStatuses(
	ctx context.Context, node *settings.Node, local *client.Client, token string,
) (versions string) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	statuses := make([]v1.Status, len(node.Members))
	errs := make([]error, len(node.Members))
	var wg sync.WaitGroup
	for i, m := range node.Members {
		switch {
		case m.NodeID == node.NodeID:
			wg.Go(func() { statuses[i], errs[i] = local.Status(ctx) })
		case m.Url == "":
			errs[i] = errors.New("it has no Url in Members")
		default:
			c := client.New(m.Url, token)
			conf := node.MemberTLS()
			// This machine may not trust the CA of the member's pages. That matters only if a token
			// is sent.
			conf.InsecureSkipVerify = token == ""
			c.HTTP.Transport = &http.Transport{DialContext: node.Dial, TLSClientConfig: conf, DisableKeepAlives: true}
			wg.Go(func() { statuses[i], errs[i] = c.Status(ctx) })
		}
	}
	wg.Wait()

	for i, m := range node.Members {
		b.addJSON("status/"+m.NodeID+".json", "the status of "+m.NodeID, statuses[i], errs[i])
		versions += fmt.Sprintf("node %s: %s\n", m.NodeID, cmp.Or(statuses[i].Version, "unreachable"))
	}
	return versions
}

func (b *Bundle) addSettings(node *settings.Node, local *client.Client, clusterFile string) {
	text, err := settings.ReadBounded(node.Path, settings.MaxFileBytes)
	b.add("settings/node.json", "this node's settings", withoutSecrets(text), err)
	if node.Role == cluster.Witness {
		return
	}
	inUse, err := preflight.ReadInUseVia(node, local)
	b.add("settings/in-use.json", fmt.Sprintf("the settings in use, version %d", inUse.Version),
		withoutSecrets(inUse.Text), err)

	text, err = settings.ReadBounded(cmp.Or(clusterFile, inUse.FilePath(node)), settings.MaxFileBytes)
	if _, faults := settings.ParseCluster("", text, settings.Options{Dir: node.Dir}); err == nil && len(faults) > 0 {
		err = errors.New("it has errors, and a password under a mistyped key could not be hidden")
	}
	b.add("settings/"+settings.ClusterFileName, "the settings file", withoutSecrets(text), err)
}

var sealedSecret = regexp.MustCompile(`"sealed:[^"]*"`)

// withoutSecrets hides more than "config show" does, because a bundle leaves the site. It also
// removes sealed secrets, and comments, in which people note passwords. It returns nil if the text
// does not parse.
func withoutSecrets(text []byte) []byte {
	v, err := hujson.Parse(settings.Masked(settings.AsUTF8(text)))
	if err != nil {
		return nil
	}
	settings.HideInAddresses(&v)
	v.Minimize()
	var out bytes.Buffer
	if json.Indent(&out, sealedSecret.ReplaceAll(v.Pack(), []byte(`"sealed:(hidden)"`)), "", "  ") != nil {
		return nil
	}
	return append(out.Bytes(), '\n')
}

func (b *Bundle) addLogs(node *settings.Node) {
	path := node.ServiceLogFile()
	text, err := readTail(path)
	if errors.Is(err, os.ErrNotExist) && node.Log.File == "" {
		err = errors.New("the node has not run as a service; without Log.File it then logs to standard error")
	}
	b.add("log/scomconnector.log", "the end of this node's log", text, err)
	if text, err := readTail(filepath.Join(filepath.Dir(path), logging.CrashFileName)); err == nil && len(text) > 0 {
		b.add("log/"+logging.CrashFileName, "stack traces of crashes", text, nil)
	}
}

// readTail returns the last maxLogBytes of a file, without a partial first line.
func readTail(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}

	from := max(0, info.Size()-maxLogBytes)
	text, err := io.ReadAll(io.NewSectionReader(f, from, maxLogBytes))
	if from > 0 {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	return text, err
}

// Contents lists the files, followed by a notice of the information that they reveal.
func (b *Bundle) Contents() string {
	var out strings.Builder
	w := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	for _, f := range b.files {
		if f.err != nil {
			f.description = "MISSING: " + f.err.Error()
		}
		fmt.Fprintf(w, "  %s\t%s\n", f.name, v1.OneLine(f.description))
	}
	_ = w.Flush() // writing to memory cannot fail
	return out.String() + bundleNotice
}

// WriteZip writes the bundle as a zip archive, whose first file lists the contents.
func (b *Bundle) WriteZip(to io.Writer) error {
	archive := zip.NewWriter(to)
	contents := fmt.Sprintf("Support bundle of scomconnector, made %s\n%s",
		b.Report.Time.Format(time.RFC3339), b.Contents())
	for _, f := range slices.Concat([]bundleFile{{name: "contents.txt", content: []byte(contents)}}, b.files) {
		if f.err != nil {
			continue
		}
		w, err := archive.CreateHeader(&zip.FileHeader{Name: f.name, Method: zip.Deflate, Modified: b.Report.Time})
		if err != nil {
			return err
		}
		if _, err := w.Write(f.content); err != nil {
			return err
		}
	}
	return archive.Close()
}
