package state

import (
	"errors"
	"fmt"
	"strings"
)

func validateOutbox(op Op) error {
	switch op := op.(type) {
	case Accept:
		return errors.Join(checkOutboxLimits(op.MaxEntries, op.MaxBytes), checkRequest(&op.Request))
	case Settle:
		for i := range op.Results {
			result := &op.Results[i]
			if result.Outcome < RequestDone || result.Outcome > RequestRejected {
				return fmt.Errorf("request %s: %d is no outcome", result.ID, result.Outcome)
			}
			if err := checkRequestID(result.ID); err != nil {
				return err
			}
		}
		return checkTime(op.At)
	case Begin:
		for _, b := range op.Requests {
			if err := errors.Join(checkRequestID(b.ID), checkMillis("last modified", b.SeenModified)); err != nil {
				return fmt.Errorf("request %.64s: %w", b.ID, err)
			}
		}
		return nil
	case Retry:
		return errors.Join(checkOutboxLimits(op.MaxEntries, op.MaxBytes), checkRequestIDs(op.IDs))
	case Discard:
		return checkRequestIDs(op.IDs)
	case AdoptOutbox:
		return validateAdoptOutbox(&op)
	}
	return fmt.Errorf("%T is not a command", op)
}

func validateAdoptOutbox(op *AdoptOutbox) error {
	for i := range op.Requests {
		if err := checkRequest(&op.Requests[i]); err != nil {
			return err
		}
	}
	for i := range op.Parked {
		if err := errors.Join(checkRequest(&op.Parked[i].Request), checkTime(op.Parked[i].At)); err != nil {
			return err
		}
	}
	return checkYieldingNode(op.Node, op.Epoch)
}

func checkOutboxLimits(entries, bytes int) error {
	if entries < 1 || entries > MaxOutbox || bytes < 1 || bytes > MaxOutboxBytes {
		return fmt.Errorf("the outbox may be limited to 1 to %d requests and 1 to %d bytes, not to %d and %d",
			MaxOutbox, MaxOutboxBytes, entries, bytes)
	}
	return nil
}

func checkRequest(q *CloseRequest) error {
	err := errors.Join(checkRequestID(q.ID), checkOptionalName("Idempotency-Key", q.IdempotencyKey),
		checkName("node", q.Node), checkTime(q.At), checkFields(q.Fields))
	if q.SeenModified != 0 {
		err = errors.Join(err, errors.New("only Begin says what was seen"))
	}
	if q.Alert.IsZero() {
		err = errors.Join(err, errors.New("it names no alert"))
	}
	if n := q.size(); n > MaxRequestBytes {
		err = errors.Join(err, fmt.Errorf("its %d bytes are more than the %d that one may have", n, MaxRequestBytes))
	}
	if err != nil {
		return fmt.Errorf("request %.64s: %w", q.ID, err)
	}
	return nil
}

func checkFields(fields []Field) error {
	if len(fields) > maxRequestFields {
		return fmt.Errorf("%d fields are more than %d", len(fields), maxRequestFields)
	}
	for i, f := range fields {
		if err := checkName("field", f.Name); err != nil {
			return err
		}
		if i > 0 && strings.Compare(f.Name, fields[i-1].Name) <= 0 {
			return fmt.Errorf("field %s: fields must be sorted by name, each once", f.Name)
		}
	}
	return nil
}

func checkRequestIDs(ids []string) error {
	for _, id := range ids {
		if err := checkRequestID(id); err != nil {
			return err
		}
	}
	return nil
}

func checkRequestID(id string) error {
	if id == "" || len(id) > maxRequestIDBytes {
		return fmt.Errorf("the ID of a request must have 1 to %d bytes", maxRequestIDBytes)
	}
	return nil
}
