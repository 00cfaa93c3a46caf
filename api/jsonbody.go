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

	"scomconnector/poller/kit/human"
)

// withJSONBody adapts a write handler that takes a decoded JSON body.
func withJSONBody[O any](handle func(*http.Request, string, O) (writeResult, error)) writeHandler {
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
		return cmp.Or(asTooLarge(err), fmt.Errorf("%w: the body must be a JSON object as in openapi.yaml, such as {}: %w",
			errBadRequest, err))
	}
	return nil
}

func readBody(r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, cmp.Or(asTooLarge(err), fmt.Errorf("%w: its body is incomplete: %w", errBadRequest, err))
	}
	return body, nil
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
