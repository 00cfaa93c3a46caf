package normalise

// Tests of the shapes in other packages are external, since those import this one. They share these helpers.
var (
	Settings, MustCompile, MustAppend = settings, compile, mustAppend
	Golden, Typical, Nasty, GUID      = golden, typical, nasty, guid
)
