# make demo       rehearse everything on this host, and print where to look
# make demo-down  take the rehearsal away again
# make test       everything that CI runs
# make test-long  the same with all kill points, more steps on machines, and the slow tests of devcloud
# make test-real PACKAGES=DIR
#                 applications and day-two commands with real Mesos and Marathon: docs/contributing/real-programs.md
# make test-cloud a cluster's life on the CloudStack whose keys are in the environment, with real nodes if PARTS=nodes:
#                 docs/contributing/real-cloudstack.md
# make check      formatting, lints and unit tests: quick, for every change
# make one IN=config NAME=ports
#                 the unit tests of one crate whose names contain NAME: for every edit
# make bench      what the work takes in calls, time and memory: the tables of bench/README.md
# make site       the manual with navigation and search, in target/site
# make build      the programs, in target/debug
# make package    an archive for any Linux and a Debian package, in dist; takes minutes
# make release    the packages, stored files and versions of a release of HEAD, or of COMMIT: CONTRIBUTING.md

# Rust's installer puts cargo here; a shell that was open before does not know it yet.
export PATH := $(HOME)/.cargo/bin:$(PATH)

# One selection of packages for everything: another one would have other features, and compile the dependencies again.
WORKSPACE := --locked --workspace

.PHONY: demo demo-down test test-long test-real test-cloud check one bench site build package release setup setup-test

demo: setup build
	scripts/demo.sh

demo-down:
	scripts/demo.sh --down

build:
	cargo build $(WORKSPACE) --bins

site:
	scripts/host-setup.sh site
	scripts/site/build.sh

package:
	cargo deny --locked check bans licenses sources
	scripts/package.sh

release: setup-test
	scripts/release.sh $(COMMIT)

check: setup-test
	scripts/test.sh quick

one:
	@scripts/test-one.sh "$(IN)" "$(NAME)"

test: setup-test
	scripts/test.sh

test-long:
	scripts/host-setup.sh test-long
	scripts/test.sh long

test-real: build
	scripts/host-setup.sh real
	cargo build $(WORKSPACE) --example plan_apps
	tests/real/run.sh "$(PACKAGES)" $(PARTS)

# The parts with real nodes run only if PARTS names them.
NODE_PARTS := $(filter nodes%,$(PARTS))
ACCOUNT_PARTS := $(filter-out nodes%,$(PARTS))

test-cloud: build
ifneq ($(if $(PARTS),$(ACCOUNT_PARTS),all),)
	python3 -B tests/cloud/in_new_accounts.py $(ACCOUNT_PARTS)
endif
	@for part in $(NODE_PARTS); do tests/cloud/nodes/run.sh "$$part" || exit; done

# The measurements of devcloud's records need an optimised SQLite.
bench:
	CARGO_PROFILE_DEV_OPT_LEVEL=1 cargo build $(WORKSPACE) --config profile.dev.package.libsqlite3-sys.opt-level=1 \
		--bins --example bench --example numbers
	target/debug/examples/bench
	target/debug/examples/numbers
	[ "$$(id -u)" != 0 ] || target/debug/examples/numbers machines

setup:
	scripts/host-setup.sh demo

setup-test:
	scripts/host-setup.sh test
