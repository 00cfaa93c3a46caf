package page

import "time"

// Retired is the only page of a retired machine. It takes a clause each.
func Retired(text, do string) (string, error) {
	return new(Pages).execute(Frame{Zone: time.UTC}, "retired", struct{ Text, Do string }{text, do})
}
