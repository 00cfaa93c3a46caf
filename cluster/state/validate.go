package state

import (
	"errors"
	"fmt"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// validate checks a command against the limits for proposals. Only encoding calls it; see Decode
// for the reason.
func validate(c Command) error {
	if len(c.Token.Epoch.Node) > MaxNameBytes {
		return fmt.Errorf("the epoch's node: %w", errNameLength)
	}
	switch op := c.Op.(type) {
	case TermStart:
		return errors.Join(checkName("node", op.Node), checkOptionalName("cluster id", op.ClusterID),
			checkOptionalName("cause", op.Cause), checkTime(op.At))
	case Commit:
		return validateCommit(&op)
	case obsolete:
		return errors.New("the command is obsolete")
	case SetMute:
		return validateMute(&op)
	case SetRecord:
		return validateRecord(&op)
	case SetConfig:
		return errors.Join(checkConfigText(op.Text), checkTime(op.At))
	case SetManagementGroup:
		return checkName("management group", op.Name)
	case Rewind:
		return errors.Join(checkName("pipeline", op.Pipeline), checkMillis("position", op.To), checkTime(op.At))
	case Send:
		return validateSendRequest(&op)
	case CancelSend:
		return checkName("pipeline", op.Pipeline)
	case Unpark:
		return checkName("pipeline", op.Pipeline)
	case SetPipelines:
		return validatePipelines(&op)
	case SetMaintenance:
		return validateMaintenance(&op)
	case AdoptPipeline:
		return errors.Join(checkYieldingNode(op.Node, op.Epoch), checkName("pipeline", op.Pipeline),
			checkAlarmKinds(op.Raised), checkAlarmKinds(op.Unconfirmed), checkFlags(op.Flags), checkParkedTimes(op.Parked))
	case AdoptSettings:
		if len(op.KnownVersions) > MaxConfigVersions {
			return fmt.Errorf("%d known versions of the settings are more than the %d that are kept",
				len(op.KnownVersions), MaxConfigVersions)
		}
		return errors.Join(checkYieldingNode(op.Node, op.Epoch), checkConfigText(op.Text), checkTime(op.At))
	case AdoptNote:
		if op.Text == "" {
			return errors.New("the note says nothing")
		}
		return errors.Join(checkYieldingNode(op.Node, op.Epoch), checkTime(op.At))
	case NoteLogon:
		return validateLogon(&op)
	}
	return validateOutbox(c.Op)
}

func validateCommit(c *Commit) error {
	err := errors.Join(checkName("pipeline", c.Pipeline), checkMillis("cursor", c.Cursor),
		checkMillis("floor", c.Floor), checkMillis("forget", c.Forget), checkMillis("set back", c.SetBack),
		checkMillis("evaluated", c.EvaluatedUpTo),
		checkAlarmKinds(c.Raised), checkAlarmKinds(c.Cleared), checkAlarmKinds(c.Unconfirmed))
	if c.Flags != nil {
		err = errors.Join(err, checkFlags(c.Flags.From), checkFlags(c.Flags.To))
	}
	if err != nil {
		return err
	}
	for _, list := range [][]ledger.Last{c.Sent, c.Handled} {
		for i := range list {
			last := &list[i]
			if !isValidLast(last) || !isPrintable(last.LastModified) || !isPrintable(last.Repeat.At) {
				return fmt.Errorf("alert %s: a field is out of range: %+v", last.ID, *last)
			}
		}
	}
	for _, b := range c.Baselines {
		if !isValidBaseline(&b.Baseline) || !isPrintable(b.RepeatedAt) || !isPrintable(b.ExpiresAt) {
			return fmt.Errorf("alert %s: a field of its baseline is out of range: %+v", b.ID, b.Baseline)
		}
	}
	return checkParkedTimes(c.Parked)
}

// checkFlags rejects flags that cannot be decoded, such as a negative count. In the log they would
// stop every node.
func checkFlags(flags ledger.Flags) error {
	r := &reader{unread: appendEncoded(nil, &flags, (*codec).flags)}
	(&codec{in: r}).flags(&flags)
	if r.err != nil {
		return fmt.Errorf("flags: %w", r.err)
	}
	return nil
}

func checkAlarmKinds(kinds []string) error {
	if len(kinds) > maxAlarmKinds {
		return fmt.Errorf("%d self-alerts at once are more than %d", len(kinds), maxAlarmKinds)
	}
	for _, k := range kinds {
		if k == "" || len(k) > maxAlarmKindBytes {
			return fmt.Errorf("the kind of a self-alert must have 1 to %d bytes: %.80q", maxAlarmKindBytes, k)
		}
	}
	return nil
}

func checkParkedTimes(list []Parked) error {
	for i := range list {
		p := &list[i]
		if err := errors.Join(checkMillis("last modified", p.Version.LastModified), checkTime(p.At)); err != nil {
			return fmt.Errorf("parked alert %s: %w", p.Version.ID, err)
		}
	}
	return nil
}

func checkConfigText(text []byte) error {
	if len(text) > MaxConfigBytes {
		return fmt.Errorf("settings of %d bytes are more than the %d they may have", len(text), MaxConfigBytes)
	}
	return nil
}

func validateMaintenance(op *SetMaintenance) error {
	if len(op.UnlessInMaintenance) > maxMaintenance {
		return fmt.Errorf("%d other nodes are more than %d", len(op.UnlessInMaintenance), maxMaintenance)
	}
	for _, name := range op.UnlessInMaintenance {
		if err := checkName("other node", name); err != nil {
			return err
		}
	}
	return errors.Join(checkName("node", op.Node), checkTime(op.At))
}

func checkYieldingNode(node string, e Epoch) error {
	return errors.Join(checkName("node", node), checkOptionalName("the epoch's node", e.Node))
}

func validatePipelines(op *SetPipelines) error {
	if len(op.Names) > MaxPipelines || len(op.PreviousNames) > MaxPipelines {
		return fmt.Errorf("more than %d pipelines", MaxPipelines)
	}
	for _, name := range op.Names {
		if err := checkName("pipeline", name); err != nil {
			return err
		}
	}
	for name, previous := range op.PreviousNames {
		if err := errors.Join(checkName("pipeline", name), checkName("previous name", previous)); err != nil {
			return err
		}
	}
	if op.At.IsZero() {
		return errors.New("the time is missing, from which the removed pipelines' seven days count")
	}
	return checkTime(op.At)
}

var errNameLength = fmt.Errorf("a name must have 1 to %d bytes", MaxNameBytes)

func checkName(label, name string) error {
	if name == "" {
		return fmt.Errorf("%s: %w", label, errNameLength)
	}
	return checkOptionalName(label, name)
}

func checkOptionalName(label, name string) error {
	if len(name) > MaxNameBytes {
		return fmt.Errorf("%s: %w", label, errNameLength)
	}
	return nil
}

func isPrintable(m alert.Millis) bool { return minMillis <= m && m <= maxMillis }

func checkMillis(label string, m alert.Millis) error {
	if !isPrintable(m) {
		return fmt.Errorf("%s: %d ms is not within the years 0 to 9999", label, m)
	}
	return nil
}

func checkTime(t time.Time) error {
	if sec := t.Unix(); sec < int64(minMillis/1000) || sec > int64(maxMillis/1000) {
		return fmt.Errorf("time: unix second %d is not within the years 0 to 9999", sec)
	}
	return nil
}
