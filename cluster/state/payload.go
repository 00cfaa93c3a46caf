package state

import (
	"bytes"
	"compress/flate"
	"io"
)

// maxPayload bounds the size of an inflated payload. A parked entry keeps at most 64 KiB of
// deflated data, but the original event may have had up to 100 MB (MaxPayloadSizeInMB).
const maxPayload = 16 << 20

// Deflate compresses the payload of a parked entry.
func Deflate(payload []byte) ([]byte, error) {
	if len(payload) == 0 {
		return nil, nil
	}
	var buf bytes.Buffer
	w, err := flate.NewWriter(&buf, flate.BestCompression)
	if err != nil {
		return nil, err
	}
	if _, err := w.Write(payload); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return buf.Bytes(), nil
}

// Inflate reverses Deflate. It truncates the result at maxPayload bytes.
func Inflate(packed []byte) ([]byte, error) {
	if len(packed) == 0 {
		return nil, nil
	}
	return io.ReadAll(NewInflateReader(packed))
}

// NewInflateReader is like Inflate, for a caller that may need only the beginning. The reader need
// not be closed.
func NewInflateReader(packed []byte) io.Reader {
	return io.LimitReader(flate.NewReader(bytes.NewReader(packed)), maxPayload)
}
