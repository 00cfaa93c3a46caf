package cli

import (
	"context"
	"io"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"scomconnector/api/client"
	"scomconnector/cmd/settings"
	"scomconnector/deploy/service"
)

// Env is what a command uses of the machine on which it is typed.
type Env struct {
	In       io.Reader
	Out, Err io.Writer
	// Dir is the folder of the local node, whose node.json is used without --node.
	Dir string
	// Dial connects to nodes, SCOM's web consoles and destinations. Commands that install, back up,
	// migrate or run a node do not use it, and doctor still resolves names through the machine.
	Dial settings.DialFunc
	// CatchesSignals lets a command clean up after Ctrl-C, as by logging off from SCOM. Signals
	// cannot be caught in simulated time.
	CatchesSignals bool
}

// ProcessEnv returns the Env of this process.
func ProcessEnv() Env {
	return Env{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Dir: service.HomeOf(""), CatchesSignals: true}
}

// envKey finds the Env in a context, which is all that cobra passes on to a command.
type envKey struct{}

// envOf returns the Env that was given to Run.
func envOf(ctx context.Context) Env {
	env, _ := ctx.Value(envKey{}).(Env)
	return env
}

// untilInterrupt returns a context that Ctrl-C and SIGTERM cancel, instead of ending the process.
func untilInterrupt(ctx context.Context, more ...os.Signal) (context.Context, context.CancelFunc) {
	if !envOf(ctx).CatchesSignals {
		return context.WithCancel(ctx)
	}
	return signal.NotifyContext(ctx, append(more, os.Interrupt, syscall.SIGTERM)...)
}

// newClient returns a client for the node at url, which connects through the Env of ctx.
func newClient(ctx context.Context, url, token string) *client.Client {
	c := client.New(url, token)
	if dial := envOf(ctx).Dial; dial != nil {
		c.HTTP.Transport.(*http.Transport).DialContext = dial
	}
	return c
}
