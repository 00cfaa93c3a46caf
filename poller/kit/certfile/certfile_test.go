package certfile

import (
	"bytes"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func TestTextIsDecodedAndDERIsNot(t *testing.T) {
	const text = "-----BEGIN CERTIFICATE-----\r\n"
	for name, order := range map[string]unicode.Endianness{"little-endian": unicode.LittleEndian, "big-endian": unicode.BigEndian} {
		saved, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().Bytes([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if got := Decode(saved); string(got) != text {
			t.Errorf("UTF-16 %s: got %q", name, got)
		}
	}
	if got := Decode([]byte("\xef\xbb\xbf" + text)); string(got) != text {
		t.Errorf("UTF-8 with a mark: got %q", got)
	}
	der := []byte{0x30, 0x82, 0xff, 0xfe, 0x00, 0xef, 0xbb, 0xbf}
	for _, data := range [][]byte{nil, []byte(text), der} {
		if got := Decode(data); !bytes.Equal(got, data) {
			t.Errorf("got %q, want %q as it is", got, data)
		}
	}
}
