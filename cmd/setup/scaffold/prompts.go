package scaffold

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strings"

	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/lists"
)

// promptForInit prompts on a terminal for the options that the flags left out. It prompts for
// optional values only if the user has to type something anyway.
func promptForInit(o *Options, in io.Reader, out io.Writer) error {
	q := prompter{in: bufio.NewScanner(in), out: out}
	guided := o.Primary == "" || len(o.Scom) == 0 || o.Out == ""

	if o.Primary == "" {
		o.Primary = q.askRequired("Host name of the Primary", checkHost)
		q.askPartners(o)
	}
	if len(o.Scom) == 0 && o.Import == "" {
		q.askConsoles(o)
		if o.ScomUser == "" {
			o.ScomUser = q.askOptional(`Account that reads SCOM, DOMAIN\user (Enter: write it into the file later)`,
				checkAccount)
		}
	}
	if guided && !o.HasLAM() {
		q.askDestination(o)
	}
	if o.Out == "" {
		o.Out = q.askRequired("Folder for the nodes' folders", checkFolder)
	}
	return q.err
}

// askPartners asks for the hosts of the Secondary and the witness.
func (q *prompter) askPartners(o *Options) {
	if o.Secondary == "" {
		o.Secondary = q.askOptional("Host name of the Secondary (leave empty if there is none)", checkPartner)
	}
	if o.Secondary != "" && o.Witness == "" && len(o.Etcd) == 0 {
		o.Witness = q.askOptional(
			"Host name of the witness, which must not be patched together with another node (leave empty if there is none)",
			checkPartner)
	}
}

func (q *prompter) askConsoles(o *Options) {
	o.Scom = splitList(q.askRequired("Host name of the SCOM web console; several with commas, the preferred first",
		checkConsoles))
}

func (q *prompter) askDestination(o *Options) {
	others := slices.DeleteFunc(settings.TypeNames(), func(name string) bool { return name == settings.TypeLAM })
	question := "Where should alerts go? One of moogsoft, " + strings.Join(others, ", ") + " (Enter: decide later)"
	for range maxTries {
		switch answer := strings.ToLower(q.readAnswer(question)); {
		case answer == "moogsoft", answer == settings.TypeLAM:
			q.askLAMs(o)
			return
		case answer == "", slices.Contains(others, answer):
			o.Destination = answer
			return
		}
		fmt.Fprintln(q.out, "Type one of these words.")
	}
	q.err = usageError("no answer to: " + question)
}

func (q *prompter) askLAMs(o *Options) {
	o.Lam = splitList(q.askRequired(
		"Address of Moogsoft's SCOM LAM, https://HOST/events/NAME; several with commas, the preferred first", checkLAMs))
}

// prompter asks the user questions on a terminal.
type prompter struct {
	in       *bufio.Scanner
	out      io.Writer
	hasAsked bool  // at least one question was printed
	err      error // the first error; after it, no more questions are asked
}

// readAnswer prints a question and returns the answer, trimmed. After an error it returns "".
func (q *prompter) readAnswer(question string) string {
	if q.err != nil {
		return ""
	}
	q.hasAsked = true
	fmt.Fprint(q.out, question+": ")
	if !q.in.Scan() {
		fmt.Fprintln(q.out)
		q.err = usageError("the questions were not answered: use flags instead")
		if err := q.in.Err(); err != nil {
			q.err = fmt.Errorf("read the answer: %w", err)
		}
		return ""
	}
	return strings.TrimSpace(q.in.Text())
}

// maxTries is how many times a question is asked before init gives up.
const maxTries = 3

// askOptional is like askRequired, but also accepts an empty answer.
func (q *prompter) askOptional(question string, check answerCheck) string {
	return q.askUntilValid(question, check, true)
}

func (q *prompter) askRequired(question string, check answerCheck) string {
	return q.askUntilValid(question, check, false)
}

// askUntilValid repeats a question, up to maxTries times, until check accepts the answer. It checks
// at once, because an error after the last question would discard all answers.
func (q *prompter) askUntilValid(question string, check answerCheck, optional bool) string {
	for range maxTries {
		switch answer := q.readAnswer(question); {
		case q.err != nil, answer == "" && optional:
			return ""
		case answer == "":
		case settings.InQuotes(answer):
			fmt.Fprintln(q.out, "Type it without quotation marks.")
		default:
			advice := check(answer)
			if advice == "" {
				return answer
			}
			fmt.Fprintln(q.out, advice)
		}
	}
	q.err = usageError("no answer to: " + question)
	return ""
}

// splitList splits an answer at commas, trims the items, and drops empty ones.
func splitList(answer string) []string {
	return lists.Filter(lists.Map(strings.Split(answer, ","), strings.TrimSpace), func(s string) bool { return s != "" })
}
