package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/doctor"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
)

var doctorCommand = command{
	group: setUpGroup, name: "doctor", short: "test every hop between SCOM and the destinations, and say what to do",
	about: `Tests every hop from SCOM to the destinations on this machine, and prints a line for each: what was seen and what to do.
The hops are names, TCP, TLS with the days that certificates have left, log-on, rights, SCOM's version if it can be told,
clocks, a poll of the last hour, each destination, the other nodes, the etcd if there is one, and the disk. It works with and without
a running node; if there is one, it asks that for what only the cluster knows. Takes at most four minutes.
Its first line says which settings it tested: the file that --config names, else the settings in use, else the node's file.

It changes nothing: it logs on once to each web console, and not at all while the cluster spares an account that was
refused; it posts nothing. A hop that was not tested shows "not tried".`,
	notes: `The JSON is {"node","version","time","ok","text","hops":[{"part","name","step","result","seen","do","ms"}]}; result is
"ok", "warning", "fail" or "not tried". Members may be added, none is renamed.

example: scomconnector doctor --node /etc/scomconnector/node.json
         scomconnector doctor --probe-lam --moogsoft https://moog.contoso.com
exit code: 0 if nothing that was tested keeps alerts from flowing, 1 if something does`,
	flags: func(fs *flag.FlagSet) action {
		f := filesFlags(fs)
		opt := doctor.Options{Version: version}
		fs.StringVar(&opt.URL, "url", "", "`URL` the running node's address (default: from node.json)")
		tokenFile := fs.String("token-file", "", "`FILE` the read token, if the node asks for one (default: ReadTokenFile of node.json)")
		fs.StringVar(&opt.ProbeWrite, "probe-write", "", "`ID` close the alert ID in SCOM, to prove that the account may")
		fs.BoolVar(&opt.ProbeLAM, "probe-lam", false, "post a test event of severity 0 to each destination, and to a LAM also one of MaxPayloadSizeInMB")
		fs.BoolVar(&opt.Force, "force", false, "log on even while an account that was refused is spared; it may get locked")
		bundle := fs.String("bundle", "", "`FILE` also write a zip for whoever helps you: this result, each node's status, the settings without "+
			"secrets, the log, and the shape of SCOM's answers. It is sent nowhere")
		proof := proofFlags(fs)
		asJSON := jsonFlag(fs)
		return func(t terminal, _ string) (err error) {
			if opt.Moogsoft, err = proof(t, opt.ProbeLAM); err != nil {
				return err
			}
			opt.ClusterFile = f.cluster
			f.complete()
			opt.NodeFile = f.node
			return runDoctor(t, opt, *tokenFile, *bundle, *asJSON)
		}
	},
}

func runDoctor(t terminal, opt doctor.Options, tokenFile, bundleFile string, asJSON bool) error {
	if opt.ProbeWrite != "" {
		if _, err := alert.ParseID(opt.ProbeWrite); err != nil {
			return usageError{fmt.Errorf("--probe-write %q: accepted is the ID of an alert, a GUID such as 5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01, as the page and SCOM show it", clip(opt.ProbeWrite, 60))}
		}
	}
	if tokenFile != "" {
		var err error
		opt.Token, err = settings.ReadToken(tokenFile)
		if err != nil {
			return hinted{fmt.Errorf("read the token: %w", err), "--token-file names the file that the node's ReadTokenFile names"}
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	shown := progressOn(t.err)
	opt.Progress = func(what string) { shown.show("testing: " + what) }
	if bundleFile != "" {
		return bundleDoctor(ctx, t, opt, bundleFile, shown, asJSON)
	}
	report := doctor.Run(ctx, opt)
	shown.end()
	return conclude(t, asJSON, &report, report.OK, func() { report.Print(t.out) })
}

// progress is one line on a terminal that is overwritten
// each time. Without a terminal it prints nothing.
type progress struct {
	to io.Writer // nil: no terminal

	mu sync.Mutex // guards the line: all servers are tested at once
}

func progressOn(w io.Writer) *progress {
	if isTerminal(w) {
		return &progress{to: w}
	}
	return &progress{}
}

// clearLine returns to the start of the line and clears it, on every terminal since the VT100.
const clearLine = "\r\x1b[K"

func (p *progress) show(doing string) {
	if p.to == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprint(p.to, clearLine+v1.OneLine(doing))
}

func (p *progress) end() {
	if p.to != nil {
		fmt.Fprint(p.to, clearLine)
	}
}
