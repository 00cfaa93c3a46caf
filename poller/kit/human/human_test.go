package human

import (
	"testing"
	"time"
)

func TestFormats(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{Duration(-time.Hour), "0 s"},
		{Duration(59600 * time.Millisecond), "1 min"},
		{Duration(150 * time.Second), "2 min 30 s"},
		{Duration(630 * time.Second), "10 min"},
		{Duration(time.Hour + 59*time.Second), "1 h"},
		{Duration(185 * time.Minute), "3 h 5 min"},
		{Duration(71 * time.Hour), "2 days"},

		{Number(uint64(0)), "0"},
		{Number(999), "999"},
		{Number(-123), "-123"},
		{Number(-1234567), "-1,234,567"},
		{Size(64 << 10), "64 KiB"},
		{Size(int64(2 << 30)), "2,048 MB"},
		{Size(uint64(10 << 30)), "10 GB"},
		{Count(0, "entry", "entries"), "0 entries"},
		{Count(1, "entry", "entries"), "1 entry"},
		{Count(uint64(1200), "entry", "entries"), "1,200 entries"},

		{List(nil, "and"), ""},
		{List([]string{"a"}, "and"), "a"},
		{List([]string{"a", "b"}, "or"), "a or b"},
		{List([]string{"a", "b", "c"}, "and"), "a, b and c"},
		{Join(", ", "", "a", "", "b"), "a, b"},
		{Sentence("It said: no"), "It said: no."},
		{Sentence("It said: No. "), "It said: No."},
		{Sentence("It said: wait..."), "It said: wait..."},

		{Clip("größer", 6), "größer"},
		{Clip("größer", 5), "größ…"},
		{Truncate("größer", 3), "gr"},
		{Truncate("a\xffb", 9), "ab"},
		{Wrap("größe  zwei\ndrei", 2, 12), "größe zwei\n  drei"},
		{Wrap("unbreakable word", 2, 8), "unbreakable\n  word"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
