package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"strings"

	"github.com/gorilla/mux"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// maintain puts a node into maintenance or takes it out. It serves both the API and the form.
func (s *server) maintain(r *http.Request, by string, order v1.MaintenanceOrder) (writeResult, error) {
	if order.Action != "enter" && order.Action != "leave" {
		return writeResult{}, fmt.Errorf(`%w: action must be "enter" or "leave", not %q`, errBadRequest, human.Clip(order.Action, 40))
	}
	status := s.deps.Status()
	order.Node = cmp.Or(order.Node, status.Node)
	if err := resolveNodeID(status, "node", &order.Node); err != nil {
		return writeResult{}, err
	}
	auditText := "maintenance: " + order.Action + " " + order.Node + auditFlag(order.Force, "forced") + auditFlag(order.Action == "enter" && order.Sticky, "sticky")
	return leadershipResult(auditText)(s.deps.Leadership.SetMaintenance(r.Context(), order, by))
}

func (s *server) transferTo(r *http.Request, by string, order v1.TransferOrder) (writeResult, error) {
	if order.To != "" {
		if err := resolveNodeID(s.deps.Status(), "to", &order.To); err != nil {
			return writeResult{}, err
		}
	}
	return leadershipResult("transfer to " + cmp.Or(order.To, "the other node") + auditFlag(order.Force, "forced"))(s.deps.Leadership.Transfer(r.Context(), order, by))
}

func (s *server) takeOver(r *http.Request, by string, order v1.TakeoverOrder) (writeResult, error) {
	return leadershipResult("takeover by " + s.deps.Status().Node + auditFlag(order.Force, "forced"))(s.deps.Leadership.TakeOver(r.Context(), order, by))
}

// leadershipResult returns a function that converts the result of a Leadership method into a
// writeResult. The audit text is set even if the method failed.
func leadershipResult(auditText string) func(v1.Leadership, error) (writeResult, error) {
	return func(l v1.Leadership, err error) (writeResult, error) {
		if err != nil {
			return writeResult{auditText: auditText}, err
		}
		ensureNonNil(&l.Maintenance)
		return writeResult{body: l, auditText: human.Join("; ", auditText, "leader: "+cmp.Or(l.Leader, "none"), l.Warning)}, nil
	}
}

// auditFlag returns ", word" if set is true, to be appended to an audit text.
func auditFlag(set bool, word string) string {
	if set {
		return ", " + word
	}
	return ""
}

// resolveNodeID replaces a host name in *node with that member's NodeID. It rejects an unknown name
// early, so that a typing error does not wait for an election. key names the field in the error.
func resolveNodeID(status v1.Status, key string, node *string) error {
	if len(status.Members) == 0 {
		return nil
	}
	m, err := v1.FindMember(status.Members, *node)
	if err != nil {
		return fmt.Errorf("%w: %s: %w", errBadRequest, key, err)
	}
	*node = m.Node
	return nil
}

// withJSONBody adapts a write handler that takes a decoded JSON body.
func withJSONBody[O any](handle func(*http.Request, string, O) (writeResult, error)) func(*http.Request, string) (writeResult, error) {
	return func(r *http.Request, by string) (writeResult, error) {
		var body O
		if err := readJSONBody(r, &body); err != nil {
			return writeResult{}, err
		}
		return handle(r, by, body)
	}
}

// readJSONBody decodes a small JSON body strictly: a mistyped "force" must not be silently ignored.
func readJSONBody(r *http.Request, into any) error {
	if err := checkJSONContentType(r); err != nil {
		return err
	}
	dec := json.NewDecoder(r.Body)
	dec.DisallowUnknownFields()
	err := dec.Decode(into)
	if err == nil {
		if _, trailingErr := dec.Token(); asTooLarge(trailingErr) != nil {
			return errTooLarge
		} else if !errors.Is(trailingErr, io.EOF) {
			err = errors.New("there is more after the object")
		}
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("it is empty")
	}
	if err != nil {
		return cmp.Or(asTooLarge(err), fmt.Errorf("%w: the body must be a JSON object as in openapi.yaml, such as {}: %w", errBadRequest, err))
	}
	return nil
}

// asTooLarge returns errTooLarge if err comes from the limit on the body's size, and otherwise nil.
func asTooLarge(err error) error {
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return errTooLarge
	}
	return nil
}

// checkJSONContentType rejects the content types with which a form on another site could send JSON.
// Old browsers, which are still found on servers, send no Origin with a form. The URL-encoded type,
// which is also curl's default, is safe because a browser encodes the braces.
func checkJSONContentType(r *http.Request) error {
	given := r.Header.Get("Content-Type")
	media, _, err := mime.ParseMediaType(given)
	isAllowedType := media == "application/x-www-form-urlencoded" || strings.HasSuffix(media, "json")
	isValid := err == nil && isAllowedType
	if given == "" || isValid {
		return nil
	}
	return fmt.Errorf("%w: %q", errMediaType, human.Clip(given, 40))
}

func (s *server) members(w http.ResponseWriter, _ *http.Request) {
	status := s.deps.Status()
	response := v1.Members{Leader: status.Leader, Members: status.Members}
	ensureNonNil(&response.Members)
	writeJSON(w, http.StatusOK, response)
}

func (s *server) removeMember(r *http.Request, by string) (writeResult, error) {
	id := mux.Vars(r)["id"]
	result := writeResult{auditText: fmt.Sprintf("members: %q removed", human.Clip(id, 64))}
	return result, s.deps.Leadership.RemoveMember(r.Context(), id, by)
}
