package rest

import (
	"regexp"
	"slices"
	"strings"
)

// SCOM's errors are in the language of its server. So statuses and the names of exceptions decide where they can, and words only add to them.
// An error that is not recognised must have a safe result: a log-on counts towards the pause, and a change is parked with the error's text.

var exceptionName = regexp.MustCompile(`\b[A-Z]\w+Exception\b`)

// Gist is what an error is judged by: its message, and the names of exceptions anywhere in the body. It is "" if the answer is not SCOM's.
func Gist(body []byte) string {
	message := ErrorMessage(body)
	if message == "" {
		return ""
	}
	return strings.Join(append([]string{message}, exceptionName.FindAllString(string(body), 20)...), " ")
}

// mentions ignores case, spaces, hyphens and the form of apostrophes, in which translations differ.
func mentions(text string, words ...string) bool {
	text = withoutSeparators.Replace(strings.ToLower(text))
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(text, withoutSeparators.Replace(w)) })
}

var withoutSeparators = strings.NewReplacer(" ", "", "-", "", "’", "'")

// ServiceDown reports whether an error is about SCOM's Data Access service or its database. The translations were not seen in a real error.
func ServiceDown(message string) bool {
	return mentions(message, "servicenotrunning", "serverdisconnected", "notinitializedexception", "endpointnotfound",
		"data access service", "sdk service", "not yet initialized", "disconnected from the server", "cannot open database",
		"datenzugriffsdienst", "data access-dienst", "service d'accès aux données", "servicio de acceso a datos", "servizio di accesso ai dati",
		"serviço de acesso a dados", "доступа к данным", "データ アクセス サービス", "data access サービス", "数据访问服务", "資料存取服務", "데이터 액세스 서비스")
}

// aboutCriteria reports whether an error names the criteria of a query.
func aboutCriteria(message string) bool {
	return mentions(message, "criteri", "kriteri", "critère", "critéri", "критери", "条件", "準則", "조건")
}
