# Runs every long campaign with a new seed each night. The table at the end of the log has the replay commands.
name: long

on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  all:
    runs-on: ubuntu-latest
    # GitHub's limit for a job, which is too short for all campaigns.
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3]
    steps:
      # The upgrade campaign takes earlier releases from the history.
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          cache: npm
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-python@v6
        with:
          python-version: '3.15'
      - name: Install the tools that the runner lacks
        run: |
          sudo apt-get update
          sudo apt-get install -y --no-install-recommends kcat nftables prometheus prometheus-alertmanager python3-confluent-kafka \
            faketime strace xfsprogs nginx python3-venv wine wine64 debootstrap debian-archive-keyring qemu-user \
            libc6-arm64-cross libstdc++6-arm64-cross libatomic1-arm64-cross syslog-ng-core syslog-ng-mod-http
          "$CONDA/bin/conda" create -y -p "$RUNNER_TEMP/tools" --override-channels -c conda-forge \
            minio-server etcd kubernetes-server kubernetes-client kubernetes-helm
          echo "$RUNNER_TEMP/tools/bin" >> "$GITHUB_PATH"
          git clone --depth 1 https://github.com/json-schema-org/JSON-Schema-Test-Suite "$RUNNER_TEMP/json-schema"
          npm run setup
      # Network, disk and power faults need root.
      - run: >
          sudo env "PATH=$PATH" "STREAMBUS_TEST_JSON_SUITE=$RUNNER_TEMP/json-schema"
          npm run test:long all -- --part ${{ matrix.part }}/3 --minutes 340 --dir "$RUNNER_TEMP/campaigns"
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: campaigns-${{ matrix.part }}
          path: ${{ runner.temp }}/campaigns
