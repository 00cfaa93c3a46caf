package wording

// Phrase names a row of table.txt that does not belong to a cause. Its text is a building block for
// status messages, such as "Delivering, but …". The constants are named after their texts.
type Phrase string

// The phrases in table.txt.
const (
	NotDelivering            Phrase = "phrase: not delivering"
	DeliveringBut            Phrase = "phrase: delivering but"
	Also                     Phrase = "phrase: also"
	WhatToDo                 Phrase = "phrase: what to do"
	StillDown                Phrase = "phrase: still down"
	Brief                    Phrase = "phrase: brief"
	Over                     Phrase = "phrase: over"
	Ended                    Phrase = "phrase: ended"
	StillStopped             Phrase = "phrase: still stopped"
	DeliveringAgain          Phrase = "phrase: delivering again"
	LeaderReports            Phrase = "phrase: leader says"
	SeeLeader                Phrase = "phrase: see leader"
	FailbackDue              Phrase = "phrase: failback due"
	OtherInMaintenance       Phrase = "phrase: other in maintenance"
	EventsFollow             Phrase = "phrase: events follow"
	InFlight                 Phrase = "phrase: on their way"
	MayBeBehind              Phrase = "phrase: may be behind"
	AllFiltered              Phrase = "phrase: all filtered"
	ExceptQueued             Phrase = "phrase: except queued"
	ExceptSummarised         Phrase = "phrase: except summarised"
	ExceptOnHold             Phrase = "phrase: except on hold"
	ExceptMuted              Phrase = "phrase: except muted"
	ExceptSkipped            Phrase = "phrase: except skipped"
	ExceptAcknowledged       Phrase = "phrase: except acknowledged"
	Backlog                  Phrase = "phrase: backlog"
	WaitsForDestination      Phrase = "phrase: waits for destination"
	WaitsForPipelines        Phrase = "phrase: waits for pipelines"
	WaitsForReconcile        Phrase = "phrase: waits for reconcile"
	WaitsForSCOM             Phrase = "phrase: waits for scom"
	NodesInMaintenance       Phrase = "phrase: nodes in maintenance"
	NodesDown                Phrase = "phrase: nodes away"
	NoLeaderKnown            Phrase = "phrase: no leader known"
	OnlyWitness              Phrase = "phrase: only witness"
	AlsoAlarm                Phrase = "phrase: also alarm"
	DestinationRemoved       Phrase = "phrase: destination removed"
	CertificateExpires       Phrase = "phrase: certificate expires"
	CertificateExpired       Phrase = "phrase: certificate expired"
	CertificateAlarm         Phrase = "phrase: certificate alarm"
	CertificatesRenewed      Phrase = "phrase: certificates renewed"
	ServerCertificateAlarm   Phrase = "phrase: server certificate alarm"
	ServerCertificateRenewed Phrase = "phrase: server certificate renewed"
)

// Fill renders the phrase with these facts.
func (p Phrase) Fill(f Facts) string { return RowOf(p).Explanation.Fill(f) }
