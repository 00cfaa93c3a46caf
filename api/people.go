package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"golang.org/x/text/unicode/norm"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// People holds those who have a token of their own. It must be safe for concurrent use, and return the
// errors of this package.
type People interface {
	// List returns the people, sorted by name.
	List() []v1.Person
	// NameOf returns the name of the person whose token has this TokenHash. It does not block.
	NameOf(hash string) (name string, found bool)
	// Add stores a person with the TokenHash of their token.
	Add(ctx context.Context, p v1.Person, hash string) error
	// Remove ends the access of all people with this name, in any letter case. The warning names the
	// nodes that have missed that.
	Remove(ctx context.Context, name, by string) (warning string, err error)
}

var (
	errPersonName = newStatusError(http.StatusUnprocessableEntity,
		"a name has up to 64 letters, digits, blanks and the signs . _ - @ ' \\, and begins with a letter or digit",
		"use the name by which colleagues know the person, such as alice or \"Alice Smith\"")
	errPersonExists = newStatusError(http.StatusConflict, "this person has a token already",
		"to replace a lost token, run scomconnector people remove, and add the person again")
	errNoPerson = newStatusError(http.StatusNotFound, "there is no such person", "scomconnector people lists them")
	// ErrWitnessPeople is returned on a witness, because a person may mute and a witness may not.
	ErrWitnessPeople = newStatusError(http.StatusForbidden, "a witness cannot add or remove people",
		"use the Primary or the Secondary; nothing was changed")
)

// personName has no brackets, so that no person looks like "alice (operator token)".
var personName = sync.OnceValue(func() *regexp.Regexp { // compiling it would delay every command
	return regexp.MustCompile(`^[\pL\pN][\pL\pM\pN ._@'\\-]{0,63}$`)
})

func (s *server) people(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, v1.PersonList{People: s.deps.People.List()})
}

// findPerson returns the tidied name, and whether a person has it. That person's spelling is preferred.
func (s *server) findPerson(typed string) (name string, exists bool) {
	name = norm.NFC.String(strings.Join(strings.Fields(typed), " "))
	p, exists := lists.Find(s.deps.People.List(), func(p v1.Person) bool { return strings.EqualFold(p.Name, name) })
	return cmp.Or(p.Name, name), exists
}

func (s *server) checkNewPerson(typed string) (name string, err error) {
	name, exists := s.findPerson(typed)
	switch {
	case exists:
		return name, fmt.Errorf("%w: %s", errPersonExists, name)
	case !personName().MatchString(name), strings.HasSuffix(strings.ToLower(name), " token"): // as the shared ones are called
		return name, errPersonName
	}
	return name, nil
}

func (s *server) checkKnownPerson(typed string) (name string, err error) {
	name, exists := s.findPerson(typed)
	if !exists {
		return name, fmt.Errorf("%w: %q", errNoPerson, human.Clip(name, 70))
	}
	return name, nil
}

var addPersonAction = operatorAction{
	leaderPath: "/act/add-person",
	plan: func(s *server, _ v1.Status, f formValues) ([]string, error) {
		name, err := s.checkNewPerson(f["name"])
		return []string{name + " gets a token that can read, mute, acknowledge and close."}, err
	},
	do: func(s *server, r *http.Request, by string, f formValues) (writeResult, error) {
		s.peopleMu.Lock()
		defer s.peopleMu.Unlock()
		name, err := s.checkNewPerson(f["name"])
		if err != nil {
			return writeResult{}, err
		}
		person := v1.Person{Name: name, AddedBy: by, AddedAt: time.Now().UTC().Truncate(time.Second)}
		token := rand.Text()
		return writeResult{
			body:      v1.NewPerson{Person: person, Token: token},
			auditText: "people: " + name + " added",
		}, s.deps.People.Add(r.Context(), person, TokenHash(token))
	},
}

var removePersonAction = operatorAction{
	leaderPath: "/act/remove-person",
	plan: func(s *server, _ v1.Status, f formValues) ([]string, error) {
		name, err := s.checkKnownPerson(f["name"])
		return []string{"The token of " + name + " stops working at once, and their browsers are logged off. Their mutes stay."}, err
	},
	do: func(s *server, r *http.Request, by string, f formValues) (writeResult, error) {
		name, err := s.checkKnownPerson(f["name"])
		if err != nil {
			return writeResult{}, err
		}
		warning, err := s.deps.People.Remove(r.Context(), name, by)
		return writeResult{body: v1.RemovedPerson{Name: name, Warning: warning}, auditText: "people: " + name + " removed"}, err
	},
}
