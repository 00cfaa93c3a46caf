package email

import (
	"errors"
	"fmt"
	"net/textproto"
	"regexp"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
)

const (
	causeUnavailable alert.Cause = "mail: unavailable"
	causeNoLogon     alert.Cause = "mail: no logon"
	causeRefused     alert.Cause = "mail: refused"
	causeContent     alert.Cause = "mail: content"
)

// step describes the refusals at one step of a conversation with the server.
type step struct {
	subject string // the object of "rejects" or "defers" in a summary
	// rejection is the scope of a 5xx reply, and deferral that of a 4xx reply.
	rejection, deferral publisher.RefusalScope
	cause               alert.Cause // of a 5xx reply
}

var (
	atGreeting = step{
		subject: "the connection", rejection: publisher.RefusesAll, deferral: publisher.DefersAll, cause: causeRefused,
	}
	atLogon = step{
		subject: "the logon", rejection: publisher.RefusesLogon, deferral: publisher.DefersAll,
		cause: alert.CauseEndpointAccess.ForNonLAM(),
	}
	atSender = step{
		subject: "the sender", rejection: publisher.RefusesAll, deferral: publisher.DefersAll, cause: causeRefused,
	}
	atRecipients = step{
		subject: "all recipients", rejection: publisher.RefusesAll, deferral: publisher.DefersAll, cause: causeRefused,
	}
	atContent = step{
		subject: "the mail", rejection: publisher.RefusesEvent, deferral: publisher.DefersEither, cause: causeContent,
	}
)

// aboutRate matches the limits on mails and connections of Exchange and Postfix. Their codes have other uses too.
var aboutRate = regexp.MustCompile(`(?i)submission rate|concurrent connections|too much mail|too many connections`)

// explain turns a server's negative reply into a *publisher.Refusal, and returns any other err as it is.
func explain(err error, at step) error {
	reply, isReply := errors.AsType[*textproto.Error](err)
	if !isReply {
		return err
	}
	refusal := &publisher.Refusal{
		Scope:   at.rejection,
		Summary: fmt.Sprintf("rejects %s (SMTP %d)", at.subject, reply.Code),
		Cause:   at.cause,
		Reply:   replyText(reply),
	}
	switch {
	case !isTransient(reply):
	case aboutRate.MatchString(reply.Msg):
		refusal.Scope = publisher.LimitsRate
		refusal.Summary = fmt.Sprintf("limits the rate of mails (SMTP %d)", reply.Code)
		refusal.Cause = ""
	default:
		refusal.Scope = at.deferral
		refusal.Summary = fmt.Sprintf("defers %s (SMTP %d)", at.subject, reply.Code)
		refusal.Cause = causeUnavailable
	}
	return refusal
}

func isTransient(reply *textproto.Error) bool { return reply.Code/100 == 4 }

// closesConnection reports whether the server hangs up after the reply.
func closesConnection(reply *textproto.Error) bool { return reply.Code == 421 }

func replyText(reply *textproto.Error) string {
	return fmt.Sprintf("%s%d %s", alert.MailReply, reply.Code, reply.Msg)
}
