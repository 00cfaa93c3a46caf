package page

import "time"

// Retired renders the only page of a machine that has left the cluster. text is the reason and
// action is the remedy, each as a clause.
func Retired(text, action string) (string, error) {
	return new(Pages).execute(Frame{Zone: time.UTC}, "retired", struct{ Text, Do string }{text, action})
}
