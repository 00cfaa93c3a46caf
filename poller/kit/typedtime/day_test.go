package typedtime

import (
	"strings"
	"testing"
	"time"
)

func TestDaysAsPeopleWriteThem(t *testing.T) {
	for want, texts := range map[Day][]string{
		{Month: time.December, Day: 25}:          {"12-25", "--12-25", "25-12", "25.12.", "12/25", "25 Dec", "December 25th", "12–25"},
		{Month: time.May, Day: 1}:                {"05-01", "5-1", "1 may", "1. MAY"},
		{Month: time.February, Day: 29}:          {"02-29"},
		{Year: 2027, Month: time.March, Day: 26}: {"2027-03-26", "26.03.2027", "3/26/2027", "26-Mar-2027", "March 26, 2027"},
		{Year: 2027, Month: time.May, Day: 6}:    {"2027/05/06", "2027.5.6"},
		{Year: 2027, Month: time.May, Day: 5}:    {"05.05.2027"},
	} {
		for _, text := range texts {
			if got, err := ParseDay(text); got != want || err != nil {
				t.Errorf("%q: got %v, %v, want %v", text, got, err, want)
			}
		}
	}
	for want, texts := range map[string][]string{
		"5 June or 6 May": {"06/05", "06.05.", "06.05.2027", "06-05-2027"},
		"is not a day":    {"", "Christmas", "13-13", "02-30", "2027-02-29", "2027-26-03", "26.03.27", "12-24 - 12-26", "Ma 5", "0027-03-26"},
	} {
		for _, text := range texts {
			if got, err := ParseDay(text); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: got %v, %v, want %q", text, got, err, want)
			}
		}
	}
}
