package alert

// Title says what is broken, and where: "NAME on HOST: OBJECT". Messages and pages all use it. It leaves out an empty host or object.
func Title(name, host, object string) string {
	title := name
	if host != "" {
		title += " on " + host
	}
	if object != "" {
		title += ": " + object
	}
	return title
}
