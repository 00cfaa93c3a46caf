package v1

import "time"

// Person is somebody with a token of their own, which can read, mute, acknowledge and close.
type Person struct {
	Name    string    `json:"name"`
	AddedBy string    `json:"addedBy"`
	AddedAt time.Time `json:"addedAt"`
}

// PersonList lists the people, sorted by name.
type PersonList struct {
	People []Person `json:"people"`
}

// NewPerson is a person who has just been added. No other response has their token.
type NewPerson struct {
	Person
	Token string `json:"token"`
}

// RemovedPerson confirms that a person's access has ended.
type RemovedPerson struct {
	Name    string `json:"name"`
	Warning string `json:"warning,omitempty"` // names the nodes that have not received the removal
}
