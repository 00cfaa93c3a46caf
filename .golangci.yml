version: "2"
run:
  build-tags: [soak]
linters:
  default: standard # errcheck, govet, ineffassign, staticcheck, unused
  disable:
    - govet # .ci/run and `make check` run go vet themselves
  enable:
    - bodyclose      # a body left open leaks the connection
    - errorlint      # errors.Is and As, never == on wrapped ones
    - gocritic
    - misspell
    - nilerr         # returning nil beside a non-nil error
    - noctx          # every request has a deadline
    - unconvert
    - unparam
    - usestdlibvars
  settings:
    errcheck:
      exclude-functions:
        # Closing what was only read, or after a failure that is already being reported, has nobody to tell.
        - (io.Closer).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (io.ReadCloser).Close
        - (*os.File).Close
        # Writing to a person's terminal or to a client that has gone away.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (net/http.ResponseWriter).Write
        - os.Remove
        - os.RemoveAll
    gocritic:
      disabled-checks:
        - ifElseChain # a chain that reads as prose beats a switch true
  exclusions:
    rules:
      # Operators type the public key of sealed secrets on a command line. A post-quantum one has 2,000 characters.
      - text: 'SA1019: .*age\.\w+X25519'
        linters: [staticcheck]
      # Tests check the error of the step they test; set-up that fails shows in the next line.
      - path: _test\.go
        linters: [errcheck, noctx, unparam, bodyclose]
      - path: (scomtest|publishertest|clustertest|pipenet)/
        linters: [errcheck, noctx, unparam]
      - path: test/rig/
        linters: [errcheck, noctx, unparam, bodyclose]
formatters:
  enable: [gofmt]
