package record

import (
	"bytes"
	"compress/flate"
	"io"
	"math/rand/v2"
	"testing"
)

func TestStoredBlocksAreDeflate(t *testing.T) {
	for _, n := range []int{0, 1, 65_534, 65_535, 65_536, 200_000} {
		want := make([]byte, n)
		rand.NewChaCha8([32]byte{}).Read(want)
		got, err := io.ReadAll(flate.NewReader(bytes.NewReader(appendStored(nil, want))))
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("got %d bytes and %v, want the same %d", len(got), err, n)
		}
	}
}
