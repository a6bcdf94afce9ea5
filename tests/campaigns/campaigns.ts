// How `npm run test:long all`, `gate` and `due` run each long test: its arguments, its duration and what it needs.
import path from 'node:path'
import { jars } from '../support/client-commands.ts'
import { installed, step } from '../support/installed.ts'

export interface Campaign {
  /** A name from tools/script-catalog.ts, followed by the arguments that tell its variants apart. */
  readonly name: string
  /** Further arguments. SEED and SIZE are replaced, and so is `$NAME`, by that environment variable. */
  readonly args?: string
  /** About how long the shortest run takes on two cores. */
  readonly seconds: number
  /** The SIZE of the shortest run, and how much one more minute adds to it. */
  readonly size?: readonly [min: number, perMinute: number]
  /** The release gate adds the SIZE of this many seconds to the shortest run. Default: 20. */
  readonly gateSeconds?: number
  /** Makes the campaign periodic instead of a part of the gate: it is due after a change to these Git pathspecs. */
  readonly inputs?: readonly string[]
  /** No other campaign may run at the same time. */
  readonly isAlone?: boolean
  /** Programs and `$NAME` variables; of `a|b`, either will do. `root` is the root user on Linux. */
  readonly needs?: readonly string[]
  /** Matches the skipped parts that a release does not need. Any other skip makes the result `partial`. */
  readonly optional?: RegExp
  /** The arguments of a brief smoke run that needs only Node. Default: the shortest run, if it needs no tool. */
  readonly smoke?: string
  /** Installs libraries, and returns the arguments that name them. */
  readonly install?: () => Promise<readonly string[]>
}

const JAVA = ['java', 'mvn']
const CLIENTS = [...JAVA, 'python3']
const PROMETHEUS = ['prometheus', 'prometheus-alertmanager|alertmanager']
const NETWORK = ['root', 'ip', 'nft', 'unshare', 'nsenter']
const HISTORY = ['git', 'tar']
const SEEDS = '--seed SEED --seeds SIZE'
const TIMES = '--seed SEED --times SIZE'
const SIMULATED = { args: `${SEEDS} --quiet`, gateSeconds: 90 }
const UPGRADE = { args: '--seed SEED --rollbacks SIZE', size: [1, 0.1], needs: HISTORY } as const
const MIGRATION = { args: '--seed SEED --kills SIZE', seconds: 1_100, size: [1, 2], needs: [...JAVA, 'jq'] } as const

const sources = (...packages: string[]): string[] => packages.map(name => `packages/${name}/src`)
const broker = (...folders: string[]): string[] => folders.map(name => `packages/broker/src/${name}`)
const MUTATED = ['tests/mutation', 'tests/sim', 'tests/faults', 'packages/*/src/*', 'packages/*/test/*']
const MIRRORED = ['tests/clients/migration', 'docs/MI*', 'packages/*/src/*mirror*', ...sources('wire-client', 'apply')]
const MONITORED = [
  'tests/monitoring',
  'tools/drill',
  'alerts',
  'dashboards',
  ...sources('admin', 'diagnosis', 'metrics'),
  ...broker('observability', 'cluster-view', 'notify')
]
const VERSIONED = ['tests/releases', ...sources('storage-log', 'raft'), ...broker('rpc', 'metadata', 'cluster')]
const DEPLOYED = ['deploy', 'docker', 'alerts', 'tools/package', ...sources('cli'), ...broker('config', 'cluster')]
const PORTABLE = [
  'tests/delivery/platforms',
  'docker',
  'package-lock.json',
  'tools/setup.mjs',
  'tools/package',
  ...sources('base', 'embedded', 'testkit'),
  ...broker('net', 'server')
]

/** These use every core, and would starve the brokers of another campaign. */
const BUSY: readonly Campaign[] = [
  { name: 'cluster-sim', ...SIMULATED, seconds: 5, size: [2, 35], gateSeconds: 360 },
  { name: 'remote-sim', ...SIMULATED, seconds: 5, size: [1, 15] },
  { name: 'groups-sim', ...SIMULATED, seconds: 5, size: [1, 12] },
  { name: 'transactions', ...SIMULATED, seconds: 5, size: [1, 12] },
  { name: 'queues-sim', ...SIMULATED, seconds: 5, size: [1, 6] },
  { name: 'registry-sim', ...SIMULATED, seconds: 5, size: [1, 15] },
  { name: 'http-sim', ...SIMULATED, seconds: 5, size: [1, 10] },
  { name: 'diagnosis-sim', ...SIMULATED, seconds: 5, size: [1, 25] },
  { name: 'incidents-sim', ...SIMULATED, seconds: 5, size: [1, 12] },
  { name: 'mirror-sim', ...SIMULATED, seconds: 20, size: [1, 3] },
  { name: 'raft', args: '--first SEED --seeds SIZE', seconds: 2, size: [5, 1_000] },
  { name: 'raft --storage', args: '--first SEED --seeds SIZE', seconds: 2, size: [2, 200] },
  { name: 'model', args: '--seed SEED --runs SIZE', seconds: 2, size: [10, 1_500] },
  {
    name: 'crash',
    args: '--seed SEED --images SIZE --per-trace 200',
    seconds: 30,
    size: [1, 5_000],
    smoke: '--seed SEED --images 1 --per-trace 2'
  },
  // Beside another campaign, a pass can outlast the transaction that is kept open during it.
  { name: 'upgrade --only 569c946b7', ...UPGRADE, seconds: 900 },
  { name: 'upgrade --only c99f6859b', ...UPGRADE, seconds: 900, inputs: VERSIONED },
  { name: 'upgrade --only 58bd6e9,88e3a8f7', ...UPGRADE, seconds: 1_200, inputs: VERSIONED },
  { name: 'migration --kafka 2.8.2', ...MIGRATION, inputs: MIRRORED },
  { name: 'migration --kafka 3.9.1', ...MIGRATION, inputs: MIRRORED },
  { name: 'migration --kafka 4.3.1', ...MIGRATION, inputs: MIRRORED },
  { name: 'planted', seconds: 1_800, smoke: '--only 23', inputs: MUTATED },
  // Its seeds are fixed, because other seeds may miss a mutant without any fault in the broker.
  {
    name: 'mutants',
    args: '--named --no-tests',
    seconds: 1_700,
    smoke: '--only m1 --no-tests --jobs 1',
    inputs: MUTATED
  },
  // It skips each platform whose programs are missing.
  {
    name: 'platforms',
    seconds: 1_500,
    needs: ['npm', 'git', 'tar', 'kcat'],
    optional: /npm start in a clone|needs Wine \d|buildx/,
    inputs: PORTABLE
  }
]

/** The faults of the failover campaign, and what each needs besides the clients. */
const FAULTS: Readonly<Record<string, readonly string[]>> = {
  kill: [],
  stop: [],
  pause: [],
  wipe: [],
  'kill-all': [],
  cut: NETWORK,
  'cut-one-way': NETWORK,
  'slow-disk': ['root', 'strace'],
  'full-disk': ['root', 'mount'],
  clocks: [],
  power: ['root', 'mount', 'mkfs.ext4', 'xfs_io'],
  upgrade: HISTORY,
  'upgrade-recent': HISTORY,
  'upgrade-early': HISTORY,
  'upgrade-alone': HISTORY
}

/** These judge latency, failover times or alerts, which the load of another campaign would change. */
const TIMED: readonly Campaign[] = [
  {
    name: 'fuzz',
    args: '--seed SEED --frames SIZE',
    seconds: 120,
    size: [500, 30_000],
    smoke: '--seed SEED --frames 500 --random-only'
  },
  { name: 'pre-auth', args: '--seed SEED --frames SIZE', seconds: 5, size: [500, 30_000] },
  { name: 'chaos', seconds: 40, smoke: '--seconds 1' },
  // A shorter run has too few samples to find the heap's minimum.
  { name: 'soak', args: '--minutes SIZE', seconds: 650, size: [10, 1], smoke: '--minutes 0.2 --rate 500 --brief' },
  {
    name: 'ageing',
    seconds: 3_000,
    smoke: '--days 1 --step-ms 0',
    inputs: ['tests/stress/ageing', ...sources('broker', 'storage-log', 'raft', 'metrics')]
  },
  { name: 'failover-many', args: '--times 1', seconds: 90, smoke: '--times 1 --partitions 6' },
  ...Object.entries(FAULTS).map(([fault, needs]): Campaign => {
    return { name: `failover --how ${fault}`, args: TIMES, seconds: 40, size: [2, 6], needs: [...CLIENTS, ...needs] }
  }),
  { name: 'failover-groups', args: TIMES, seconds: 40, size: [2, 6], needs: CLIENTS },
  { name: 'disaster', args: '--seed SEED --runs SIZE', seconds: 40, size: [1, 1] },
  { name: 'compat', seconds: 900, needs: [...CLIENTS, 'go', 'kcat'], optional: /its librdkafka has no OIDC/ },
  { name: 'admin-tools', seconds: 110, needs: JAVA },
  { name: 'minio', seconds: 90, needs: ['minio|$STREAMBUS_MINIO'] },
  { name: 'observability tally', seconds: 70, needs: PROMETHEUS, inputs: MONITORED },
  { name: 'observability panels', seconds: 300, needs: PROMETHEUS, inputs: MONITORED },
  { name: 'observability starter', seconds: 200, needs: PROMETHEUS, inputs: MONITORED },
  { name: 'observability alerts', seconds: 1_000, needs: PROMETHEUS, inputs: MONITORED },
  { name: 'incidents', seconds: 3_000, needs: ['prometheus', 'prometheus-alertmanager', 'python3'], inputs: MONITORED },
  { name: 'notifications', seconds: 900, needs: ['prometheus-alertmanager'], inputs: MONITORED },
  {
    name: 'deploys',
    seconds: 1_500,
    needs: ['npm', ...HISTORY],
    inputs: ['tests/delivery/deploys', 'docs/EMBEDDED.md', 'tools/package', ...sources('embedded', 'client')]
  },
  // It skips each language whose tools are missing.
  {
    name: 'examples',
    seconds: 720,
    needs: ['npm', 'git', 'script'],
    inputs: [
      'tests/delivery/examples',
      'examples',
      'docs/TUTORIAL.md',
      ...sources('cli', 'client', 'embedded', 'admin')
    ]
  }
]

/** These judge only results, and often wait, so they share the machine. */
const SHARING: readonly Campaign[] = [
  { name: 'applications', args: SEEDS, seconds: 60, size: [1, 1], smoke: '--seeds 1 --only processing' },
  { name: 'compaction', args: '--rounds SIZE', seconds: 5, size: [100, 3_000] },
  { name: 'leaks', args: '--cycles SIZE', seconds: 15, size: [2, 20] },
  { name: 'raft-kills', args: '--seed SEED --cycles SIZE', seconds: 5, size: [2, 40] },
  {
    name: 'durability',
    args: '--seed SEED --cycles SIZE',
    seconds: 120,
    // The first cycles fail an fsync before any record is acknowledged, which proves nothing by itself.
    size: [6, 3],
    smoke: '--seed SEED --only kill --cycles 1'
  },
  { name: 'safety', args: '--seed SEED --rounds SIZE', seconds: 10, size: [1, 10] },
  { name: 'queues', args: '--seed SEED --kills SIZE', seconds: 25, size: [1, 15] },
  {
    name: 'exactly-once',
    args: '--seed SEED --brokers 3 --records 10000 --kills SIZE',
    seconds: 240,
    size: [2, 1],
    needs: [...CLIENTS, 'go'],
    smoke: '--seed SEED --client kafkajs --records 1000 --kills 1'
  },
  {
    name: 'producer-faults',
    args: '--seed SEED --pairs SIZE',
    seconds: 600,
    size: [20, 50],
    needs: [...CLIENTS, 'go'],
    smoke: '--seed SEED --client kafkajs --sample 12'
  },
  { name: 'kafka-suites', args: '--seed SEED --kills SIZE', seconds: 240, size: [2, 2], needs: JAVA },
  { name: 'security', seconds: 40, needs: [...JAVA, 'keytool'] },
  {
    name: 'migration --mirror-maker',
    args: '--seed SEED',
    seconds: 240,
    needs: [...JAVA, 'jq'],
    inputs: [...MIRRORED, ...broker('handlers')]
  },
  { name: 'registry', seconds: 120, needs: ['python3', 'go'], optional: /serializers are not on Maven Central/ },
  {
    name: 'http',
    args: '--seed SEED --faults SIZE',
    seconds: 330,
    size: [6, 10],
    needs: ['nginx', 'python3'],
    optional: /the shipper/
  },
  { name: 'registry-interop', seconds: 60, needs: CLIENTS, install: installCodecs },
  { name: 'json-schema', args: '$STREAMBUS_TEST_JSON_SUITE', seconds: 5, needs: ['$STREAMBUS_TEST_JSON_SUITE'] },
  {
    name: 'stack',
    seconds: 120,
    needs: ['promtool', 'amtool', 'kubectl'],
    optional: /container engine|compose|hadolint|kubeconform|kubernetes.(validate|discovery)|loki|alloy/,
    inputs: ['tests/delivery/stack', 'dashboards', ...DEPLOYED]
  },
  {
    name: 'kubernetes',
    seconds: 150,
    needs: ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kubectl', 'helm'],
    inputs: ['tests/delivery/kubernetes', ...DEPLOYED]
  },
  { name: 'embedded', args: '--seed SEED --kills SIZE', seconds: 240, size: [50, 12], smoke: '--seed SEED --kills 1' },
  // It downloads other package managers and Node versions.
  { name: 'package', seconds: 400, needs: ['npm'] }
]

export const CAMPAIGNS: readonly Campaign[] = [
  ...[...BUSY, ...TIMED].map(campaign => ({ ...campaign, isAlone: true })),
  ...SHARING
]

async function installCodecs(): Promise<readonly string[]> {
  const avro = await jars(['org.apache.avro:avro:1.12.2'])
  const venv = await installed('streambus-protobuf', ['grpcio-tools'], async (home, packages) => {
    await step('python3', '-m', 'venv', home)
    await step(path.join(home, 'bin/pip'), 'install', '--quiet', ...packages)
  })
  return ['--avro-jar', avro ?? '', '--python', path.join(venv, 'bin/python')]
}
