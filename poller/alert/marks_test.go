package alert

import "testing"

func TestAMarkIsSupersededByItsVersion(t *testing.T) {
	for state := range 256 {
		v := Version{ID: ID{1}, LastModified: 1_700_000_000_000, State: uint8(state)}
		marks := []Version{v.Due(), v.Due().Due()}
		if v.State != StateClosed {
			marks = append(marks, v.Attempt())
		}
		for i, mark := range marks {
			closed := mark.State == StateClosed
			if !v.Supersedes(mark) || closed != (v.State == StateClosed) || mark.IsAttempt() != (i == 2) || !closed && mark.Modified() != v.LastModified {
				t.Errorf("mark %d of %+v is %+v", i, v, mark)
			}
		}
	}
}
