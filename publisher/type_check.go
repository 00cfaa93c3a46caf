package publisher

import (
	"net/url"
	"slices"
	"strings"

	"scomconnector/poller/kit/resolve"
	"scomconnector/publisher/normalise"
)

// Checker collects the problems that a Type finds in an Entry. A key is named as in the entry, as
// in "Url" or "Headers.X-Key". The empty key stands for the whole entry.
type Checker struct {
	Entry
	Unparsed []string // the keys that have a fault already, and may lack their values
	Problems []Problem
}

// Problem is one thing that is wrong with an entry. Its message follows the key's name.
type Problem struct {
	Level    Level
	Key      string
	Accepted string // describes the valid values; may be empty
	// Format and Args make the message. They are apart, because texts in Args come from the settings,
	// and are shortened and redacted before they are shown.
	Format string
	Args   []string
}

// Level says how serious a Problem is.
type Level uint8

// The values of Level.
const (
	LevelFault Level = iota
	// LevelInvalid is for a value that can never work. New settings are rejected, but a node that
	// has run with the value still starts.
	LevelInvalid
	LevelWarning
	LevelMissing // a fault that settings describes with the key's accepted values
)

// Fault rejects the entry.
func (c *Checker) Fault(key, accepted, format string, args ...string) {
	c.Problems = append(c.Problems, Problem{Level: LevelFault, Key: key, Accepted: accepted, Format: format, Args: args})
}

// Invalid adds a problem with LevelInvalid.
func (c *Checker) Invalid(key, accepted, message string) {
	c.Problems = append(c.Problems, Problem{Level: LevelInvalid, Key: key, Accepted: accepted, Format: message})
}

// Warn adds a warning.
func (c *Checker) Warn(key, format string, args ...string) {
	c.Problems = append(c.Problems, Problem{Level: LevelWarning, Key: key, Format: format, Args: args})
}

// Require rejects the entry with the given message if it lacks the key.
func (c *Checker) Require(k Key, message string) {
	if !c.Has(k) && !c.HasFault(k.Name) {
		c.Problems = append(c.Problems, Problem{Level: LevelMissing, Key: k.Name, Accepted: k.Accepted, Format: message})
	}
}

// HasFault reports whether the key has a fault already, so that a second message would only
// confuse.
func (c *Checker) HasFault(key string) bool {
	return slices.Contains(c.Unparsed, key) || slices.ContainsFunc(c.Problems, func(p Problem) bool {
		isFault := p.Level == LevelFault || p.Level == LevelMissing
		return isFault && p.Key == key
	})
}

// CheckPriority rejects each constant that the entry's Mapping can give the shape's field priority,
// and that the receiver would not understand.
func (c *Checker) CheckPriority(shape *normalise.Shape) {
	for _, value := range normalise.ConstantResults(c.Mapping["priority"]) {
		if _, isValid := shape.Priorities.Parse(value); !isValid {
			c.Problems = append(c.Problems, Problem{
				Level: LevelInvalid, Key: "Mapping.priority", Accepted: shape.Priorities.String(),
				Format: "%q is not a priority", Args: []string{value},
			})
		}
	}
}

// CheckShared applies the rules of the keys that several types share.
func (c *Checker) CheckShared() {
	if c.Has(Username) {
		c.Require(Password, "is empty although there is a Username")
	}
	for name := range c.Members(Headers) {
		if name == "" || strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz0123456789-_") != "" {
			c.Fault("Headers."+name, "letters, digits and -", "is not a valid header name")
		} else if isReservedHeader(name) {
			c.Fault("Headers."+name, "", "is set by the connector itself")
		}
	}
}

// IsUnencrypted reports whether others on the network can read what is sent to the address.
func IsUnencrypted(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.Scheme == "http" && !resolve.IsLoopback(u.Hostname())
}
