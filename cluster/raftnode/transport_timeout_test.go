package raftnode

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestALargeMessageHasTimeForSlowStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer near.Close()
		go io.Copy(io.Discard, far)
		conn, err := newStream("", func(context.Context, string) (net.Conn, error) { return near, nil }).Dial("", time.Second)
		requireNoError(t, err)
		for _, c := range []struct{ kilobytes, roundTrips int }{{1, 1}, {64, 4}, {2048, 9}, {1, 1}} {
			start := time.Now()
			conn.SetDeadline(start.Add(time.Second))
			for range c.kilobytes {
				conn.Write(make([]byte, 1<<10))
			}
			conn.Read(make([]byte, 1)) // no answer comes
			if got, want := time.Since(start), time.Duration(c.roundTrips)*time.Second; got != want {
				t.Errorf("%d KiB: given up after %v, want %v", c.kilobytes, got, want)
			}
		}
	})
}
