# The tests that need CCDs of full size, large downloads or other projects' programs. A skip fails each of them.
name: Weekly

on:
  schedule:
    - cron: "17 14 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    name: ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        include:
          - target: skies
            arguments: --fail-on-skip
          - target: test-long
            arguments: --selection=full-size -ptests.support.no_skips
          - target: neighbours
          - target: stack-test
            arguments: -ptests.support.no_skips --deselect=tests/stack/wavefront_checks.py --deselect=tests/stack/latiss_checks.py --deselect=tests/stack/single_frame_checks.py::test_consdb
          - target: cluster-test
            arguments: -ptests.support.no_skips
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # The cluster is upgraded from the previous version.
          persist-credentials: false
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Make room for the Science Pipelines and the images
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - name: Run the tests as root, because they install servers
        env:
          TARGET: ${{ matrix.target }}
          ARGS: ${{ matrix.arguments }}
        run: sudo env "PATH=$PATH" make "$TARGET" ARGS="$ARGS"
      - uses: actions/upload-artifact@v4
        if: ${{ failure() && matrix.target == 'cluster-test' }}
        with:
          name: cluster-logs
          path: build/cluster-logs
