# Reduces the log of a failed step to a few lines. For `go test`: each failed package with its failed tests, their seeds, first and
# last messages, panics and compiler errors. For any other program: the last lines.

BEGIN { perPackage = 30; tailLines = 10 }

function note(text) {
	sub(/^[ \t]+/, "", text)
	if (text in seen) return
	seen[text] = 1
	notes[++count] = substr(text, 1, 220)
}

# Messages are left out where they would displace the names of tests.
function detail(text) { if (count < perPackage / 2) note(text) }

# go test prints errors and log lines alike. The error is mostly the first message, the last, or the one before a dump of logs.
function endTest() {
	if (previous != "") detail(previous)
	if (latest != "") detail(latest)
	previous = latest = ""
}

function tail(from,    i) {
	if (from < NR - tailLines + 1) from = NR - tailLines + 1
	for (i = from; i <= NR; i++) if (last[i % tailLines] ~ /[^ \t]/) print "    " substr(last[i % tailLines], 1, 220)
}

function reset() { count = 0; split("", seen); crashed = listing = message = 0; previous = latest = ""; begin = NR + 1 }

{ last[NR % tailLines] = $0 }

/^(ok|\?) +\t/ { reset(); next }

# go test names a package after its output.
/^FAIL\t/ {
	endTest()
	packages++
	unbuilt = /\[(build|setup) failed\]/
	print "  " $2 (unbuilt ? " does not build" : "")
	for (i = 1; i <= count && i <= perPackage; i++) print "    " notes[i]
	if (count > perPackage) print "    and " count - perPackage " more"
	if (count == 0 && !unbuilt) tail(begin) # the process was killed, or called os.Exit
	reset()
	next
}

/^[^ \t]+\.go:[0-9]+:[0-9]+: / { if (++errors <= tailLines) compiler[errors] = $0; next }
/^ *--- FAIL: / { endTest(); note($0); message = 1; next }
/^(panic|fatal error): / { note($0); crashed = 1; next }
/^WARNING: DATA RACE|^\*\*\* Test killed|^Test.* has not ended after / { note($0); next }
/^\trunning tests:/ { listing = 1; crashed = 0; next }
listing && /^\t\t/ { note("still running: " $1 " " $2); next }
{ listing = 0 }

# A panic outside the test's own goroutine has no "--- FAIL": its stack is all that names the place.
crashed && /^\t.*\.go:[0-9]+/ && !/[\t\/](runtime|testing)\// { note("at " $1); crashed = 0; next }
/ -seed [0-9]+/ { note($0); next }
/^ +[^ ]+\.go:[0-9]+: / { if (message) detail($0); message = 0; previous = latest; latest = $0 }

END {
	if (!packages) tail(1)
	else for (i = 1; i in compiler; i++) print "  " compiler[i]
}
