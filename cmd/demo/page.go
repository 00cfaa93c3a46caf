package demo

import (
	"context"
	"errors"
	"net/http"
	"time"

	"scomconnector/cmd/demo/receiving"
)

// createPage creates the page that shows what the destinations have received. The page starts to
// observe the simulators, so call this before the nodes run.
func (s *environment) createPage() {
	s.page = receiving.New(receiving.Options{
		SCOM:  s.group,
		LAM:   s.lam,
		Pager: s.pager,
		Chat:  s.chat,
		Mail:  s.mail,
		Node:  s.nodes[0].url,
	})
}

// pageURL returns the address of the page that shows what the destinations have received.
func (s *environment) pageURL() string { return "http://" + s.pageListener.Addr().String() }

// servePage serves the page of the destinations until ctx is done.
func (s *environment) servePage(ctx context.Context) error {
	server := &http.Server{Handler: s.page, ReadTimeout: 10 * time.Second, WriteTimeout: time.Minute}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() }) // only closing the listener can fail, which is harmless
	defer stop()
	if err := server.Serve(s.pageListener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
