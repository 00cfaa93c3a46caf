package page

import (
	"time"

	"scomconnector/poller/kit/human"
)

// Retired is the only page of a retired machine. It takes a clause each.
func Retired(text, do string) (string, error) {
	return new(Pages).execute(Frame{Zone: time.UTC}, "retired", struct{ Text, Do string }{human.Sentence(text), human.Sentence(do)})
}
