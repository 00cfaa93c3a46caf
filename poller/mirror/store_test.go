package mirror

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
)

// rowsOf makes a row of each word. Its first letter is the alert, and a capital is Critical. A digit
// is its time, and a word with a minus is a close.
func rowsOf(words string) (rows []*Row) {
	for word := range strings.FieldsSeq(words) {
		a := alert.Alert{ID: alert.ID{strings.ToLower(word)[0]}, Name: word, LastModified: time.Unix(int64(word[1]), 0)}
		if word[0] < 'a' {
			a.Severity = alert.Error
		}
		if strings.Contains(word, "-") {
			a.ResolutionState = alert.StateClosed
		}
		rows = append(rows, new(packer).pack(alert.Row{Alert: &a}))
	}
	return rows
}

// read is a whole query.
func (s *Store) read(words string) queryNumber {
	query := s.beginQuery()
	defer s.endQuery(query)
	s.put(rowsOf(words), query)
	return query
}

func (s *Store) list(words string) { s.finishPass(s.read(words)) }

// listSlowly is a pass whose rows arrive after whatever happens meanwhile.
func (s *Store) listSlowly(words string, meanwhile func()) {
	query := s.beginQuery()
	meanwhile()
	s.put(rowsOf(words), query)
	s.endQuery(query)
	s.finishPass(query)
}

func TestTheStoreKnowsWhatItHasAndWhatItMayLack(t *testing.T) {
	for name, c := range map[string]struct {
		history  func(s *Store)
		want     string
		coverage Coverage
	}{
		"polls alone":          {func(s *Store) { s.read("a1") }, "a1", CoversSome},
		"a pass, and polls":    {func(s *Store) { s.list("a1 b1"); s.read("a2 b- c1") }, "a2 c1", CoversAll},
		"a later query wins":   {func(s *Store) { s.listSlowly("a2 b1", func() { s.read("a1 b- c1") }) }, "a1 c1", CoversAll},
		"a gap during a pass":  {func(s *Store) { s.listSlowly("a1", s.noteGap) }, "a1", CoversSome},
		"a pass fills a gap":   {func(s *Store) { s.noteGap(); s.list("a1") }, "a1", CoversAll},
		"it is full":           {func(s *Store) { s.list("a1 b1 c1 d1") }, "a1 b1 c1", CoversCritical},
		"room is no knowledge": {func(s *Store) { s.list("a1 b1 c1 d1"); s.read("a- b-") }, "c1", CoversCritical},
		"all fits again":       {func(s *Store) { s.list("a1 b1 c1 d1"); s.read("a-"); s.list("b1 c1 d1") }, "b1 c1 d1", CoversAll},
		"Critical displaces":   {func(s *Store) { s.list("A1 b1 c1 D1 E1") }, "A1 D1 E1", CoversCritical},
		"a fall makes room":    {func(s *Store) { s.list("A1 B1 c1 D1"); s.read("a2 E1") }, "B1 D1 E1", CoversCritical},
		"too many Critical":    {func(s *Store) { s.list("A3 B2 C4 D1"); s.read("E5") }, "A3 C4 E5", CoversCritical},
		"the account is blind": {func(s *Store) { s.list("a1"); s.list(""); s.list("") }, "a1", CoversSome},
		"it sees again":        {func(s *Store) { s.list("a1"); s.list(""); s.list("a1") }, "a1", CoversAll},
		"a close explains it":  {func(s *Store) { s.list("a1 b1"); s.list("b1"); s.read("a-") }, "b1", CoversAll},
		"an alert is deleted": {func(s *Store) {
			s.list("a1 b1")
			s.list("b1")
			synctest.Sleep(missingRowAge + time.Second)
			s.list("b1")
		}, "b1", CoversAll},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStore(3 * rowsOf("a1")[0].size())
			c.history(s)
			rows, _ := s.chunk(0)
			var names []string
			for _, r := range rows {
				names = append(names, r.Unpack(new(alert.Alert)).Alert.Name)
			}
			slices.Sort(names)
			if got := strings.Join(names, " "); got != c.want || s.coverage() != c.coverage || len(s.closed) > 0 {
				t.Errorf("%s: has %q with coverage %d and %d closes, want %q with %d", name, got, s.coverage(), len(s.closed), c.want, c.coverage)
			}
		})
	}
}
