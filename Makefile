# Conveniences; nothing here is needed: `go run ./cmd/scomconnector demo` and `go test ./...` do the rest.
# A commit without a tag before it is 0.0.0~gitTIME.COMMIT, as `go install` names it too; packages compare that as older than any tag.
VERSION ?= $(shell git describe --tags --dirty 2>/dev/null || \
	TZ=UTC git log -1 --abbrev=12 --date=format-local:%Y%m%d%H%M%S --format='0.0.0~git%cd.%h' 2>/dev/null || echo dev)
REVISION ?= $(shell git rev-parse HEAD 2>/dev/null)
LDFLAGS  = -s -w -X scomconnector/cmd/cli.linkedVersion=$(VERSION) -X scomconnector/cmd/cli.linkedRevision=$(REVISION)

.PHONY: build demo test check ci full-check soak bench figures pictures lint samples release scomsdk

# The program, and the licences that deploy/Dockerfile adds to it.
build:
	CGO_ENABLED=0 go build -trimpath -ldflags '$(LDFLAGS)' -o scomconnector ./cmd/scomconnector
	CGO_ENABLED=0 GOOS= GOARCH= go run -trimpath ./deploy/release -licenses scomconnector

# What a release writes to disk and to an etcd, for the tests of later versions: `make samples VERSION=v1.2.3`.
samples:
	go run ./deploy/release -samples -version $(VERSION)

# Archives and packages for operators, with SHA256SUMS and bills of materials, in dist/; the same bytes wherever it is built.
release:
	go run ./deploy/release -version $(VERSION) -revision '$(REVISION)' -out dist

# The program that speaks to SCOM's SDK, for Windows, in dist/; needs mcs (Debian: mono-devel). make release includes it.
scomsdk:
	go run ./deploy/release -scomsdk -out dist

# The pictures of the README and the manual, taken from the demo; needs Chromium.
pictures:
	SCOMCONNECTOR_REAL=1 go test ./test/processes -count 1 -run '^TestTheDemosPageInABrowser' -readme-pictures "$(CURDIR)/docs/images"

demo:
	go run ./cmd/scomconnector demo

test:
	go test ./...

# For use while working: format, vet, lint and the tests of the changed packages. .ci/changed says what counts as changed;
# `make check BASE=COMMIT` compares with that commit.
check:
	BASE='$(BASE)' .ci/check

ci:
	.ci/run

# CI and the slow checks, as before a release. `make full-check PARTS="etcd wine"` runs only these; .ci/full-check lists the parts.
full-check:
	.ci/full-check $(PARTS)

# The long tests at their full size, and the random tests with new seeds. `make soak FULL=no DURATION=1m SCHEDULES=100` is the short way.
soak:
	.ci/soak

# Is it as fast as it was, and as others? Delivers the same backlog with an older program, with this one and with Benthos, in turn, to
# one destination and to four, and prints the medians: five rounds, at most 15 minutes.
# `make bench ROUNDS=1` is the short way, OLD=COMMIT compares with another commit than the last release.
bench:
	go test ./test/bench -run '^$$' -bench '^BenchmarkOldAndNew$$' -benchtime 1x -timeout 20m $(if $(ROUNDS),-rounds $(ROUNDS)) $(if $(OLD),-old $(OLD))

# The figures of docs/performance.md. `make BenchmarkSteady` runs a single benchmark, also one that is not listed here,
# such as BenchmarkFirstAlertAfterALoss, the time from the loss of the leader to the next page.
figures: BenchmarkIdle BenchmarkSteady BenchmarkLoadOnSCOM BenchmarkOpenAlerts BenchmarkTwoMillionChanges BenchmarkCommandsAndPages \
	BenchmarkOpenList BenchmarkJournal BenchmarkStorm BenchmarkMail bench BenchmarkLeaderLost BenchmarkEtcdLeaderKilled
figures-syncback:
	SCOMCONNECTOR_REAL=1 SCOMCONNECTOR_FULL=1 go test ./test/simulated -run '^TestSyncBackOnALargeAccount' -count 1 -v

BenchmarkThroughput BenchmarkEtcdThroughput: RUNS = 3
BenchmarkOverload: BENCHFLAGS = -overload 5m
BenchmarkALargeListOfComputers: PACKAGE = ./poller/source
BenchmarkALargeListOfComputers: RUNS = 10
BenchmarkNoise: PACKAGE = ./cmd/daemon/preview
BenchmarkAgentsList: PACKAGE = ./cmd/cli

# With SCOMCONNECTOR_REAL, a benchmark fails without its etcd or Mono, instead of leaving its figure out.
Benchmark%:
	SCOMCONNECTOR_REAL=1 go test $(or $(PACKAGE),./test/bench) -run '^$$' -bench '^$@$$' -benchtime $(or $(RUNS),1)x -timeout 20m $(BENCHFLAGS)

lint:
	.ci/lint
