package page

import "time"

// Retired renders the only page of a machine that has left the cluster. text describes what
// happened and action what to do, each as a clause.
func Retired(text, action string) (string, error) {
	return new(Pages).execute(Frame{Zone: time.UTC}, "retired", struct{ Text, Do string }{text, action})
}
