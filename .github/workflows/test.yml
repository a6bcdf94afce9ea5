# Runs `npm test` and `npm run test:full` from a fresh clone on every supported platform, in its default shell.
name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, ubuntu-24.04-arm, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      # This Node only runs npm. The tests run on the one that tools/setup.mjs installs.
      - uses: actions/setup-node@v5
        with:
          node-version: 22
          cache: npm
      - run: npm test
      - run: npm run test:full
