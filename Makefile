# Rapid Analysis. `make demo` shows it, `make test` proves it; every target installs what it needs first.
PYTHON ?= python3
VENV   := .venv
BIN    := $(VENV)/bin
BASE   := $(VENV)/.product
STAMP  := $(VENV)/.installed
WARM   := $(VENV)/.compiled
ARGS   ?=
# Python compiles what it imports, and keeps it whatever the machine's settings say: otherwise each process would compile again. Most of
# the packages' modules are never imported; what roles import is compiled with the installation.
export PYTHONDONTWRITEBYTECODE =
LOADED := rapid.system.run, rapid.head.role, rapid.gather.role, rapid.gather.plot_process, rapid.worker.role, rapid.worker.child, \
          rapid.display.app, astropy.coordinates, astropy.wcs, scipy.optimize, galsim, danish

.DEFAULT_GOAL := help
.PHONY: image-check help install demo docs reference manifests wheel screenshots quick test test-long edges stack-test cluster-test rehearsal neighbours skies coverage lint bench bench-focal-plane chaos mutants lock clean

help: ## Show the targets
	@grep -E '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:[^#]*## /\t/' | expand -t 14

install: $(WARM) ## Put everything into .venv from the lock file, and compile the kernels

INSTALL_PROJECT := $(BIN)/uv pip install --quiet --python $(BIN)/python --no-deps --no-build-isolation --editable .

$(BASE): requirements-bootstrap.lock requirements.lock pyproject.toml
	@test -x $(BIN)/python || $(PYTHON) -c 'import sys; sys.exit("Python 3.11 or newer is needed, this is " + sys.version.split()[0] if sys.version_info < (3, 11) else 0)'
	@echo "Installing into $(VENV), once: some minutes, most of them for downloads"
	@test -x $(BIN)/python || $(PYTHON) -m venv $(VENV)
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --require-hashes -r requirements-bootstrap.lock
	@$(BIN)/uv pip install --quiet --python $(BIN)/python --require-hashes -r requirements.lock
	@$(INSTALL_PROJECT)
	@touch $@

$(STAMP): $(BASE) requirements-test.lock
	@$(BIN)/uv pip sync --quiet --python $(BIN)/python --require-hashes requirements-test.lock
	@$(INSTALL_PROJECT)
	@touch $@

$(WARM): $(STAMP)
	@$(BIN)/python -m compileall -q rapid payloads replay
	@$(BIN)/python -c 'import $(LOADED)' & $(BIN)/rapid warm-up > /dev/null || echo "Kernels were not compiled; the first start will do it"; wait
	@touch $@

# The demo waits neither for the tests' packages nor for all kernels. It compiles those of its first exposure first.
demo: $(BASE) ## Play a simulated night through the whole system (ARGS=--exit to end by itself)
	@$(BIN)/rapid demo $(ARGS)

DOCS := build/docs
$(DOCS)/venv/.installed: docs/requirements.lock | $(STAMP)
	@test -x $(DOCS)/venv/bin/python || $(BIN)/uv venv --quiet --python $(BIN)/python $(DOCS)/venv
	@$(BIN)/uv pip sync --quiet --python $(DOCS)/venv/bin/python --require-hashes docs/requirements.lock
	@touch $@

docs: install $(DOCS)/venv/.installed ## Render the manual into build/docs/html; a warning is an error
	@$(DOCS)/venv/bin/sphinx-build --quiet --fail-on-warning --fresh-env --doctree-dir $(DOCS)/doctrees docs $(DOCS)/html
	@echo "The manual is in $(DOCS)/html/index.html"

reference: install ## Generate the lists in docs/reference again, after a change of help texts, settings or docstrings
	@$(BIN)/python -m docs.generate

manifests: install ## Generate the Kustomize folders again, after a change of the chart or a new setting (needs helm)
	@$(BIN)/python k8s/generate.py

wheel: install ## Build the wheel into dist/
	@rm -rf build/lib
	@$(BIN)/uv build --quiet --wheel --no-build-isolation --python $(BIN)/python --out-dir dist

screenshots: install ## Take the screenshots of the README and the manual again
	@$(BIN)/python docs/images/make.py $(ARGS)
	@$(if $(ARGS),true,$(BIN)/python docs/images/tutorials.py)

# A source folder may also be given in ARGS. Its integration tests start their own servers.
AREA ?= $(filter rapid rapid/% payloads payloads/% replay replay/%,$(ARGS))
QUICK_TESTS = $(if $(AREA),$(or $(wildcard $(AREA:%=tests/unit/%) $(AREA:%=tests/integration/%)),$(error No tests mirror $(AREA))),tests/unit)

quick: install ## Ruff, the import contracts and the fast unit tests (AREA=payloads/verdict for those of one source folder)
	@$(BIN)/ruff check .
	@$(BIN)/ruff format --check .
	@$(BIN)/lint-imports
	@$(BIN)/python -m pytest -q -n auto --dist loadfile -m "not (slow or hypothesis or shared_data)" $(QUICK_TESTS) $(filter-out $(AREA),$(ARGS))

RUN_TESTS := PATH="$(CURDIR)/$(BIN):$$PATH" $(BIN)/python tests/core_minutes.py $(BIN)/python tests/run_all.py

test: install ## The static checks, and a short selection of tests that uses every feature once
	@$(RUN_TESTS) $(ARGS)

test-long: install ## All tests that `make test` leaves out (ARGS=--share=3 runs one share of them)
	@$(RUN_TESTS) --long $(ARGS)

stack-test: $(if $(TS_WEP_CHECKOUT),install) ## The proofs beside LSST's Science Pipelines, whose environment is made once a machine (11 GB in /opt/stack)
	@tests/stack/python -m pytest -c tests/stack/pytest.ini --rootdir=. tests/stack/*checks.py $(ARGS)

edges: install ## The main job and the unit tests with the lowest allowed versions, and on conda-forge's newest Python (ARGS=--quick)
	@$(BIN)/python -m tests.edges $(ARGS)

cluster-test: install ## A night of failures and upgrades on two real nodes of Kubernetes (as root; 8 GB in ~/.cache/rapid-cluster)
	@$(BIN)/python -m tests.cluster $(ARGS)

rehearsal: install ## A night of the Helm chart with the summit's own programs (ARGS=processes needs no root and no cluster)
	@$(BIN)/python -m tests.rehearsal $(ARGS)

neighbours: install ## The tests with the real OCPS, MTAOS, RubinTV and ConsDB, which it downloads; a skip fails
	@$(BIN)/python -m tests.neighbours $(ARGS)

skies: install ## Score the verdicts on real frames, which it downloads (ARGS="--copies FOLDER" uses existing ones)
	@$(BIN)/python -m tests.skies $(ARGS)

# The path is absolute, because forked commands run in other folders.
coverage: export COVERAGE_FILE = $(CURDIR)/.coverage
coverage: install ## The lines and branches that the short selection runs, and then those of all tests
	@$(RUN_TESTS) --cov --cov-report=
	@short=$$($(BIN)/coverage report --format=total) && $(RUN_TESTS) --long --cov --cov-append --cov-report=term:skip-covered && \
	  echo "Coverage: $$short % by the short selection, $$($(BIN)/coverage report --format=total) % by all tests"

lint: install ## Ruff, mypy strict, the import contracts, Biome and tsc for JavaScript, and StyLua
	@$(BIN)/ruff check .
	@$(BIN)/ruff format --check .
	@$(BIN)/python -m tests.javascript
	@$(BIN)/mypy
	@$(BIN)/lint-imports

bench: install ## Measure decoding, signature removal and the job queue beside their peers
	@for script in bench/bench_decode.py bench/bench_isr.py bench/bench_quicklook.py bench/bench_dispatch.py bench/bench_requests.py; do echo "== $$script"; $(BIN)/python $$script || exit 1; done

chaos: install ## A night of kills, freezes and ordinary trouble (ARGS="--seed 7 --kills 300 --events 100")
	@$(BIN)/python -m tests.chaos $(ARGS)

mutants: install ## Break each main part on purpose; a night must notice (ARGS="--only fencing")
	@$(BIN)/python -m tests.mutants $(ARGS)

bench-focal-plane: install ## All 189 CCDs of LSSTCam with their calibs through the whole system, compared with the peers
	@$(BIN)/python bench/bench_focal_plane.py $(ARGS)

image-check: install ## Run the Dockerfile's own steps in a bare Debian (debootstrap, as root), and the roles in what comes out
	@$(BIN)/python -m tests.cluster.image $(ARGS)

lock: ## Update the versions in the lock files
	@$(BIN)/uv pip compile pyproject.toml --extra postgres --extra wavefront --extra kafka --group build --upgrade --universal --python-version 3.11 --generate-hashes --no-emit-index-url --no-emit-find-links --no-annotate --no-header -q -o requirements.lock
	@$(BIN)/uv pip compile pyproject.toml --group test --upgrade --universal --python-version 3.11 --generate-hashes --no-emit-index-url --no-emit-find-links --no-annotate --no-header -q -o requirements-test.lock
	@$(BIN)/uv pip compile tests/javascript/requirements.in --upgrade --universal --python-version 3.11 --generate-hashes --no-emit-index-url --no-emit-find-links --no-annotate --no-header -q -o tests/javascript/requirements.lock
	@$(BIN)/uv pip compile docs/requirements.in --upgrade --universal --python-version 3.11 --generate-hashes --no-emit-index-url --no-emit-find-links --no-annotate --no-header -q -o docs/requirements.lock

clean: ## Remove the environment and what tests and demo left
	@rm -rf $(VENV) node_modules build dist demo-night .pytest_cache .mypy_cache .ruff_cache .hypothesis htmlcov
