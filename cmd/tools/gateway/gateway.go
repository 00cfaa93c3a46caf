package gateway

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/api"
	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/resolve"
	"scomconnector/poller/scom/sdk"
)

// Options configures a gateway.
type Options struct {
	Listen    string // HOST:PORT
	Cert, Key string // paths of the TLS certificate and key; without them, Listen must be a loopback address
	SDK       sdk.Config
	Log       hclog.Logger
	// Supervisor is notified of the gateway's state.
	Supervisor Supervisor
	// Listener, if it is not nil, is used instead of listening on Listen.
	Listener net.Listener
}

// Supervisor is the service manager's view of the gateway. Ready is called when the gateway begins
// to serve, Beat periodically while it does, and Stopping when it shuts down.
type Supervisor interface {
	Ready()
	Beat()
	Stopping()
}

// Check returns an error if the options are invalid. It reads no files.
func (o *Options) Check() error {
	host, _, err := net.SplitHostPort(o.Listen)
	switch {
	case err != nil:
		return fmt.Errorf("--listen %q: expected HOST:PORT, such as 0.0.0.0:8087", o.Listen)
	case (o.Cert == "") != (o.Key == ""):
		return errors.New("--cert and --key must be used together: one of them is missing")
	case o.Cert == "" && !resolve.IsLoopback(host):
		return errors.New("passwords would be sent unencrypted: give --cert and --key, or serve this machine alone with --listen 127.0.0.1:8087")
	case o.SDK.Server == "" || strings.ContainsAny(o.SDK.Server, "/ \t") || len(o.SDK.Server) > 255:
		return fmt.Errorf("--scom %.60q: expected the host name of a management server", o.SDK.Server)
	}
	return nil
}

const (
	// shutdownTimeout is how long responses may take to finish when the gateway stops. A node
	// retries an interrupted request.
	shutdownTimeout = 5 * time.Second
	// responseTimeout limits a response. It is long because a node reads rows only as fast as it
	// delivers them.
	responseTimeout = 10 * time.Minute
	// heartbeatInterval is the time between calls of Supervisor.Beat. A service manager waits at
	// least ten times as long.
	heartbeatInterval = 5 * time.Second
)

// Run serves until ctx is done. It returns an error if the gateway cannot start or continue.
func Run(ctx context.Context, opts Options) error {
	if err := opts.Check(); err != nil {
		return err
	}
	installation, err := sdk.Find(opts.SDK)
	if err != nil {
		return err
	}

	server := &http.Server{
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       30 * time.Second,
		WriteTimeout:      responseTimeout,
		IdleTimeout:       2 * time.Minute, // longer than a node keeps an idle connection, as in IIS
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          opts.Log.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
	}
	scheme := "http"
	if opts.Cert != "" {
		scheme = "https"
		server.TLSConfig, err = opts.tlsConfig()
		if err != nil {
			return err
		}
	}

	ln := opts.Listener
	if ln == nil {
		if ln, err = (&net.ListenConfig{}).Listen(ctx, "tcp", opts.Listen); err != nil {
			return fmt.Errorf("--listen %s cannot be used: %w", opts.Listen, err)
		}
	}

	opts.SDK.Log = opts.Log.Named("sdk")
	handler := sdk.New(opts.SDK)
	server.Handler = opts.routes(handler)
	opts.Log.Info("gateway started", "scom", opts.SDK.Server, "address", scheme+"://"+ln.Addr().String()+basePath, "sdk",
		installation.Version, "folder", installation.Folder,
		"bridge", strings.Join(installation.BridgeCommand, " "))
	err = opts.serve(ctx, server, api.LimitListener(ln, opts.Log))
	err = errors.Join(err, handler.Close())
	if err == nil {
		opts.Log.Info("gateway stopped")
	}
	return err
}

// basePath is the prefix of the web console's URLs.
const basePath = "/OperationsManager"

// routes serves handler below basePath, and an explanation at the root for people who open the
// address in a browser.
func (o *Options) routes(handler http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle(basePath+"/", handler)
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = io.WriteString(w,
			"This is scomconnector's SDK gateway. To use it, set Url of a SCOM server in a node's settings to this address "+
				"followed by "+basePath+".\n")
	})
	return mux
}

// tlsConfig returns a TLS configuration that reloads the certificate when its files change.
func (o *Options) tlsConfig() (*tls.Config, error) {
	files := &certfile.Reloader{
		Name:  "the certificate",
		Paths: []string{o.Cert, o.Key},
		Log:   o.Log,
		Load: func() (*tls.Config, error) {
			cert, err := certfile.LoadKeyPair(o.Cert, o.Key)
			if err != nil {
				return nil, fmt.Errorf("--cert and --key: %w", err)
			}
			return &tls.Config{
				MinVersion:   tls.VersionTLS12,
				Certificates: []tls.Certificate{cert},
				NextProtos:   []string{"http/1.1"},
			}, nil
		},
	}
	return files.ServerConfig()
}

// serve serves requests until ctx is done, and then shuts down gracefully.
func (o *Options) serve(ctx context.Context, server *http.Server, ln net.Listener) error {
	serveErr := make(chan error, 1)
	go func() {
		if server.TLSConfig != nil {
			serveErr <- server.ServeTLS(ln, "", "")
			return
		}
		serveErr <- server.Serve(ln)
	}()

	o.Supervisor.Ready()
	beat := time.NewTicker(heartbeatInterval)
	defer beat.Stop()
	for {
		select {
		case err := <-serveErr:
			return fmt.Errorf("serve on %s: %w", o.Listen, err)
		case <-beat.C:
			o.Supervisor.Beat()
		case <-ctx.Done():
			o.shutDown(ctx, server, serveErr)
			return nil
		}
	}
}

// shutDown stops the server, and waits until its goroutine has sent its result to serveErr. It
// interrupts the responses that take longer than shutdownTimeout.
func (o *Options) shutDown(ctx context.Context, server *http.Server, serveErr <-chan error) {
	o.Supervisor.Stopping()
	shutdownCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	if err := server.Shutdown(shutdownCtx); err != nil {
		o.Log.Info("responses were interrupted; the nodes retry", "reason", errors.Join(err, server.Close()))
	}
	if err := <-serveErr; !errors.Is(err, http.ErrServerClosed) {
		o.Log.Debug("the server has stopped", "reason", err)
	}
}
