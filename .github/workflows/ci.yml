name: CI

on:
  push:
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - run: make quick

  # Together with the job `manual`, this runs what `.ci/run` does, but with every share of the long tests.
  test:
    strategy:
      fail-fast: false
      matrix:
        share: [common, 1, 2, 3, 4, 5, 6, 7, 8]
    runs-on: ubuntu-24.04
    # The tests install Debian's servers and browser, which needs root and Debian's package names.
    container:
      image: docker.io/library/python:3.11-bookworm
      options: --init --shm-size=2g
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # The compatibility tests run earlier versions.
          persist-credentials: false
      - name: Let git use the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # With it, the tests install Helm, Valkey and a control plane of Kubernetes from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - if: matrix.share == 'common'
        run: make test
      - run: make test-long ARGS=--share=${{ matrix.share }}
      - if: matrix.share == 'common'
        run: make edges ARGS="--quick --if-changed"
      - name: Check that the tests of the chart had Helm
        run: ~/.cache/rapid-programs/bin/helm version
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: test-times-${{ matrix.share }}
          path: build/test-times

  wheel:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - run: make wheel
      - name: Use the wheel outside the checkout
        working-directory: ${{ runner.temp }}
        run: |
          python -m venv installed
          installed/bin/pip install "$GITHUB_WORKSPACE"/dist/*.whl
          installed/bin/rapid replay simulate small_telescope --out practice
          installed/bin/rapid judge practice/raws
      - uses: actions/upload-artifact@v4
        with:
          name: wheel
          path: dist/*.whl
          if-no-files-found: error

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: docker build --tag rapid .
      - run: docker run --rm rapid --version

  manual:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - run: make docs
      - uses: actions/upload-artifact@v4
        with:
          name: manual
          path: build/docs/html
          if-no-files-found: error
