package main

import (
	"context"
	"errors"
	"net/http"
	"time"

	"scomconnector/cmd/demo/receiving"
)

// openPage begins to watch the simulators, so it comes before the nodes run.
func (s *stage) openPage() {
	s.page = receiving.New(receiving.Options{SCOM: s.group, LAM: s.lam, Pager: s.pager, Chat: s.chat, Node: s.nodes[0].url})
}

// pageURL is the address of the page of what the destinations have received.
func (s *stage) pageURL() string { return "http://" + s.pageListener.Addr().String() }

// servePage returns when ctx ends.
func (s *stage) servePage(ctx context.Context) error {
	server := &http.Server{Handler: s.page, ReadTimeout: 10 * time.Second, WriteTimeout: time.Minute}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() }) // only its listener could fail to close
	defer stop()
	if err := server.Serve(s.pageListener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
