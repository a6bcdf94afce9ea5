// Defines and checks which packages and folders may import each other, and which may use files or sockets.
import path from 'node:path'
import { BROKER_MAY_IMPORT } from './broker-imports.ts'
import { localAccessViolations } from './cluster-access.ts'
import { BROKER_LAYERS, cyclesIn, upwardImports } from './folder-order.ts'
import { LIBRARIES } from './libraries.ts'
import type { SourceFile } from './source.ts'

/**
 * The allowed imports of each package; they only point to lower layers. A new dependency needs its reason in
 * packages/README.md. An entry such as 'protocol/records' allows only that entry point of the package.
 */
export const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  base: [],
  protocol: ['base'],
  metrics: ['base'],
  'storage-log': ['base', 'protocol/records'],
  'tiered-storage': ['base', 'base/format', 'base/node', 'protocol/records'],
  'wire-client': ['base', 'base/node', 'base/wait', 'protocol'],
  client: [
    'base',
    'base/node',
    'base/wait',
    'protocol',
    'protocol/consumer-protocol',
    'protocol/records',
    'wire-client'
  ],
  raft: ['base', 'base/listen', 'base/node', 'base/timers', 'base/wait', 'protocol/records', 'storage-log'],
  // Accesses its topic through an interface, and has no other dependency on the broker.
  'schema-registry': ['base/route-input'],
  // Pure functions, which the console's pages import too.
  diagnosis: ['base/format', 'protocol/errors', 'protocol/fates', 'protocol/internal-topics'],
  // Works through a Kafka client, both in the CLI and in a broker.
  admin: [
    'base',
    'base/format',
    'diagnosis',
    'diagnosis/fates',
    'diagnosis/history',
    'diagnosis/lag',
    'base/wait',
    'client',
    'protocol',
    'protocol/records',
    'wire-client'
  ],
  // Reaches the broker only through its interface GatewayHost.
  gateway: [
    'base',
    'base/budget',
    'base/json-schema',
    'base/route-input',
    'base/scheduling',
    'protocol',
    'protocol/records'
  ],
  // Reads the broker through interfaces of its own.
  console: [
    'admin/changes',
    'admin/jobs',
    'base/route-input',
    'diagnosis',
    'diagnosis/fates',
    'diagnosis/history',
    'diagnosis/lag',
    'admin/list-order',
    'protocol/records',
    'schema-registry/schema-id'
  ],
  // The CLI passes in the broker's metadata code.
  backup: [
    'base/format',
    'base',
    'base/node',
    'base/scheduling',
    'client',
    'protocol',
    'protocol/group-records',
    'protocol/records',
    'protocol/transaction-records',
    'schema-registry/log',
    'schema-registry/records',
    'storage-log',
    'storage-log/verify',
    // Loaded by a restore from an object store.
    'tiered-storage',
    'tiered-storage/open',
    'wire-client'
  ],
  broker: [
    'backup/cut',
    'backup/source',
    'admin/requests',
    'admin/acl',
    'admin/changes',
    'admin/replica-plan',
    // Loaded by the console's first preview.
    'admin',
    'admin/previews',
    // Loaded by the first mirror.
    'admin/monitoring',
    'client',
    'diagnosis',
    'diagnosis/fates',
    'base/format',
    'diagnosis/history',
    // Types only.
    'diagnosis/lag',
    'base',
    // Loaded by brokers that authenticate each other with certificates.
    'base/certificates',
    // Loaded by the first request for the OpenAPI document.
    'base/json-schema',
    // Loaded by the first listener with TLS.
    'base/budget',
    'base/keystore',
    'base/listen',
    'base/node',
    'base/route-input',
    'base/scheduling',
    'base/timers',
    // The console is loaded on the first browser request, and its metrics history at startup.
    'console',
    'console/history',
    // Loaded by the first lookup of a record's fate.
    'console/batches',
    // Loaded if `http.listener` is set.
    'gateway',
    'metrics',
    'protocol',
    'protocol/cleanup-pause',
    'protocol/consumer-protocol',
    'protocol/group-records',
    'protocol/records',
    'protocol/transaction-records',
    'raft/embedded',
    // Loaded by a broker that has peers.
    'raft/network',
    // The registry is loaded on first use, and its topic interface at startup.
    'schema-registry',
    'schema-registry/log',
    'schema-registry/schema-id',
    'storage-log',
    'storage-log/compaction', // Runs in a worker thread.
    // Loaded if `remote.storage.url` is set.
    'tiered-storage',
    'tiered-storage/open',
    // Followers fetch as clients do.
    'wire-client'
  ],
  // Validates ACLs and topic settings as the broker does, and schemas with an in-memory registry.
  apply: [
    'admin',
    'admin/acl',
    'admin/changes',
    'base',
    'broker',
    'broker/config',
    'client',
    'protocol',
    'protocol/group-records',
    'schema-registry',
    'wire-client'
  ],
  // dump-log and verify-log read the files themselves.
  cli: [
    'backup',
    'admin/requests',
    // Loaded by a restore from an object store.
    'backup/bucket',
    'backup/topic',
    'admin',
    'admin/acl',
    'admin/changes',
    'admin/jobs',
    'admin/doctor',
    'base/format',
    'diagnosis',
    'diagnosis/history',
    'diagnosis/lag',
    'admin/list-order',
    'admin/mirror',
    'admin/monitoring',
    'admin/replica-plan',
    'apply',
    'base',
    'base/node',
    'broker',
    'broker/audit',
    // Only the settings, for commands that start no broker.
    'broker/config',
    // A restore gives the copied data directory its own identity before the broker starts.
    'broker/copied-metadata',
    'broker/local-cluster',
    // A restore writes the metadata of a new cluster before it starts.
    'broker/restored-metadata',
    'broker/secure',
    'client',
    'console/dead-letters',
    'protocol',
    'protocol/group-records',
    'protocol/consumer-protocol',
    'protocol/records',
    'schema-registry/codec',
    'schema-registry/schema-id',
    'schema-registry/typescript',
    'storage-log',
    'storage-log/verify',
    'wire-client'
  ],
  // Only the broker's own process loads the broker.
  embedded: [
    'base',
    'base/free-port',
    'base/listen',
    'base/node',
    'base/wait',
    'broker',
    'broker/config',
    'broker/secure',
    'client/check-options',
    'client/queue',
    'client/client-settings'
  ],
  // The testkit creates topics through a client, and exposes the broker's metrics in a prom-client registry.
  testkit: [
    'admin/requests',
    'apply',
    'base',
    'base/free-port',
    'base/node',
    'base/scheduling',
    'broker',
    'broker/config',
    'broker/inline-compaction',
    'broker/secure',
    'client',
    'client/client-settings',
    'console/batches',
    'metrics',
    'protocol',
    'protocol/errors',
    'protocol/records',
    'schema-registry',
    'schema-registry/codec',
    'schema-registry/log',
    'schema-registry/schema-id'
  ],
  bench: [
    'base',
    'base/certificates',
    'base/node',
    'client',
    'client/queue',
    'embedded',
    'protocol',
    'protocol/consumer-protocol',
    'protocol/records',
    'storage-log',
    'storage-log/compaction',
    'testkit',
    'tiered-storage',
    'tiered-storage/open',
    'wire-client'
  ]
}

/** The allowed imports of each folder of packages/raft/src. The core algorithm depends on no storage or transport. */
const RAFT_MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  core: [],
  node: ['core'],
  storage: ['core', 'node', 'protocol/records', 'storage-log'],
  transport: ['core', 'node']
}

const FOLDERS_MAY_IMPORT: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  broker: BROKER_MAY_IMPORT,
  raft: RAFT_MAY_IMPORT
}

const LOWEST = [
  'admin/acl',
  'base',
  'base/format',
  'base/listen',
  'base/node',
  'base/scheduling',
  'base/timers',
  'base/wait'
]

/** Sources of side effects: files, sockets, time and randomness. Code outside IO_ALLOWED gets them injected. */
const IO_MODULES =
  /^(node:)?((fs|timers)(\/promises)?|net|tls|http|https|http2|dgram|dns|child_process|worker_threads|sqlite)$/
const IO_CALLS = new Set([
  'setTimeout',
  'setInterval',
  'setImmediate',
  'queueMicrotask',
  'fetch',
  'Date.now',
  'new Date',
  'Math.random',
  'performance.now',
  'process.hrtime'
])

/** The path prefixes that may use IO_MODULES and IO_CALLS. */
const IO_ALLOWED = [
  // The client of the admin port, and the TLS probe of `doctor`.
  'packages/admin/src/monitoring/admin-http.ts',
  'packages/admin/src/doctor/gather-kafka.ts',
  'packages/base/src/node/',
  'packages/broker/src/net/',
  'packages/broker/src/http/',
  'packages/broker/src/notify/send-http.ts',
  // The default for a Clock without `nextTurn`.
  'packages/base/src/scheduling/after-turn.ts',
  // Threads that check logs.
  'packages/broker/src/replica/log-dirs/recovery/worker-',
  // The thread of the schema registry.
  'packages/broker/src/http/schema-registry/worker-',
  // Runs the real GC.
  'packages/broker/src/server/startup/gc-flags.ts',
  // Generates files before a broker exists.
  'packages/broker/src/server/secure-setup/',
  'packages/broker/src/broker.ts',
  'packages/broker/src/main.ts',
  'packages/raft/bench/',
  'packages/raft/example/',
  'packages/raft/src/transport/sockets.ts',
  'packages/raft/src/start.ts',
  'packages/wire-client/src/connection.ts',
  'packages/tiered-storage/src/stores/',
  // The console's static files, and its browser code.
  'packages/console/src/assets.ts',
  'packages/console/browser/',
  // Types only.
  'packages/gateway/src/host.ts',
  'packages/apply/src/file/load.ts',
  'packages/backup/',
  'packages/cli/',
  'packages/embedded/',
  'packages/testkit/',
  'bench/',
  'dashboards/src/main.ts',
  'tests/',
  'tools/'
]

/** Only these files of the broker may choose the real clock, disk and random generator. */
const COMPOSITION_ROOTS = [
  'packages/broker/src/broker.ts',
  'packages/broker/src/main.ts',
  'packages/broker/src/server/wiring/budget.ts',
  'packages/broker/src/server/wiring/monitoring.ts',
  // Runs the real GC.
  'packages/broker/src/server/startup/gc-flags.ts',
  // Generates files before a broker exists.
  'packages/broker/src/server/secure-setup/secure-files.ts',
  // These start worker threads.
  'packages/broker/src/replica/log-dirs/cleaner/worker-runner.ts',
  'packages/broker/src/replica/large-batches/worker-validator.ts',
  'packages/broker/src/tiered/bulk/bulk-uploads.ts',
  // The entry points of worker threads.
  'packages/broker/src/replica/log-dirs/cleaner/worker-main.ts',
  'packages/broker/src/replica/log-dirs/recovery/worker-main.ts',
  'packages/broker/src/replica/large-batches/worker-main.ts',
  'packages/broker/src/tiered/bulk/worker-main.ts',
  'packages/broker/src/http/schema-registry/worker-main.ts'
]

interface ImportEdge {
  readonly from: string
  readonly to: string
  readonly line: number
}

/** One message per violation, with its file and line. */
export function layerViolations(sources: readonly SourceFile[]): string[] {
  return sources.flatMap(source => [
    ...importViolations(source),
    ...localAccessViolations(source),
    ...ioViolations(source),
    ...libraryViolations(source)
  ])
}

/** Import cycles between files. Type-only imports count, because a reader has to follow them too. */
export function importCycles(sources: readonly SourceFile[]): string[] {
  const targets = new Map(
    sources.map(({ path: file, imports }) => {
      const local = imports.filter(({ specifier }) => specifier.startsWith('.'))
      return [file, local.map(({ specifier }) => path.posix.join(path.posix.dirname(file), specifier))]
    })
  )
  return cyclesIn(targets)
}

/** Cycles and upward imports that the folder tables would allow, and folders whose direction is unchecked. */
export function folderOrderViolations(tables: typeof FOLDERS_MAY_IMPORT = FOLDERS_MAY_IMPORT): string[] {
  const cycles = Object.values(tables).flatMap(table => cyclesIn(new Map(Object.entries(table))))
  const upward = upwardImports(tables['broker'] ?? {}, BROKER_LAYERS)
  const unordered = Object.keys(tables['broker'] ?? {}).filter(folder => !BROKER_LAYERS.includes(folder))
  return [
    ...cycles.map(cycle => `cycle: ${cycle}`),
    ...upward.map(edge => `upward: ${edge}`),
    ...unordered.map(folder => `missing from BROKER_LAYERS: ${folder}`)
  ]
}

/** Imports that the tables allow but no file uses. Such entries weaken the check. */
export function unusedImportRules(sources: readonly SourceFile[]): string[] {
  const packages = new Set<string>()
  const folders = new Map(Object.keys(FOLDERS_MAY_IMPORT).map(name => [name, new Set<string>()]))
  for (const source of sources) {
    const place = placeOf(source.path)
    if (place === null || place.area !== 'src') continue
    for (const { specifier } of source.imports) {
      const target = packageTarget(specifier)
      if (target !== null) packages.add(`${place.package} → ${target}`)
      const local = localTarget(source.path, specifier)
      if (place.folder !== '') folders.get(place.package)?.add(`${place.folder} → ${local ?? target ?? ''}`)
    }
  }
  return [
    ...unused(MAY_IMPORT, packages).map(edge => `MAY_IMPORT: ${edge}`),
    ...[...folders].flatMap(([name, used]) =>
      unused(FOLDERS_MAY_IMPORT[name] ?? {}, used).map(edge => `folders of ${name}: ${edge}`)
    )
  ]
}

function unused(table: Readonly<Record<string, readonly string[]>>, used: ReadonlySet<string>): string[] {
  return Object.entries(table)
    .flatMap(([from, targets]) => targets.map(to => `${from} → ${to}`))
    .filter(edge => !used.has(edge))
}

interface Place {
  readonly package: string
  readonly area: 'src' | 'test'
  /** First folder below src; empty for a file directly in it. */
  readonly folder: string
}

function placeOf(file: string): Place | null {
  const parts = file.split('/')
  if (parts[0] === 'bench') return { package: 'bench', area: parts[1] === 'test' ? 'test' : 'src', folder: '' }
  if (parts[0] !== 'packages' || parts.length < 4) return null
  const folder = parts.length > 4 ? (parts[3] ?? '') : ''
  return { package: parts[1] ?? '', area: parts[2] === 'src' ? 'src' : 'test', folder }
}

/** 'base/node' for '@streambus/base/node'; null for anything that is not ours. */
function packageTarget(specifier: string): string | null {
  return specifier.startsWith('@streambus/') ? specifier.slice('@streambus/'.length) : null
}

/** The other src folder of the same package that a relative import targets. Null for any other import. */
function localTarget(file: string, specifier: string): string | null {
  if (!specifier.startsWith('.')) return null
  const parts = path.posix.join(path.posix.dirname(file), specifier).split('/')
  const from = file.split('/')
  return parts[1] === from[1] && parts[2] === 'src' && parts.length > 4 && parts[3] !== from[3]
    ? (parts[3] ?? '')
    : null
}

function importViolations(source: SourceFile): string[] {
  const place = placeOf(source.path)
  const found: string[] = []
  for (const { specifier, line } of source.imports) {
    const say = (text: string): void => void found.push(`${source.path}:${line} ${text}`)
    if (leavesPackage(source.path, specifier)) {
      say(`reaches into another package by path (${specifier}); import it by its name`)
    }
    const target = packageTarget(specifier)
    if (place === null || place.area === 'test') continue
    if (target !== null && target.split('/')[0] === place.package) say(`imports its own package by name (${specifier})`)
    else if (target !== null) checkEdge({ from: place.package, to: target, line }, MAY_IMPORT, say)
    checkFolderImport(source.path, place, { specifier, line, say })
  }
  return found
}

function checkFolderImport(
  file: string,
  place: Place,
  found: { readonly specifier: string; readonly line: number; say(text: string): void }
): void {
  const table = FOLDERS_MAY_IMPORT[place.package]
  if (place.folder === '' || table === undefined) return
  const to = localTarget(file, found.specifier) ?? packageTarget(found.specifier)
  if (to !== null && !LOWEST.includes(to)) checkEdge({ from: place.folder, to, line: found.line }, table, found.say)
  if (to === 'protocol' && /\/replica\/(?!replication\/)/.test(file))
    found.say('imports request types: in replica/, only replication/ sends and serves requests')
  const joined = path.posix.join(path.posix.dirname(file), found.specifier)
  const isRoot = found.specifier.startsWith('.') && joined.split('/').length === 4
  if (isRoot) found.say(`imports ${joined}: nothing below the composition root imports it`)
}

function checkEdge(
  edge: ImportEdge,
  table: Readonly<Record<string, readonly string[]>>,
  say: (text: string) => void
): void {
  const allowed = table[edge.from]
  if (allowed === undefined) say(`'${edge.from}' is in no layer: give it a row in tools/layers.ts`)
  else if (!allowed.includes(edge.to)) {
    say(`${edge.from} → ${edge.to} is not allowed; '${edge.from}' may import ${allowed.join(', ') || 'none of ours'}`)
  }
}

const TEST_FACADES: ReadonlySet<string> = new Set([
  'tests/sim/broker-parts.ts',
  'tests/sim/cluster/parts.ts',
  'tests/clients/producer-faults/parts.ts',
  'tests/faults/remote/parts.ts'
])

function leavesPackage(file: string, specifier: string): boolean {
  if (!specifier.startsWith('.')) return false
  const home = packageRoot(file)
  const target = packageRoot(path.posix.join(path.posix.dirname(file), specifier))
  // Tests import the testkit by path, because its entry point loads the broker, and so the package under test.
  if (file.includes('/test/') && target === 'packages/testkit') return false
  // Tests and benchmarks share helpers in tools/, such as the browser launcher.
  if (/\/(test|bench)\//.test(file) && target === 'tools') return false
  // All simulations share one kit, which imports the testkit by path for the same reason.
  if (file.includes('/test/') && specifier.includes('/tests/sim/kit/')) return false
  if (file.startsWith('tests/sim/kit/') && target === 'packages/testkit') return false
  // Tests outside the packages may import package internals only through these files.
  if (TEST_FACADES.has(file) && /^packages\/(backup|broker|cli|client|storage-log)$/.test(target)) return false
  return target !== home && (target.startsWith('packages/') || home.startsWith('packages/'))
}

function packageRoot(file: string): string {
  const parts = file.split('/')
  return parts[0] === 'packages' ? `packages/${parts[1] ?? ''}` : (parts[0] ?? '')
}

function isAllowed(file: string, allowed: readonly string[]): boolean {
  return file.includes('/test/') || allowed.some(prefix => file.startsWith(prefix))
}

function ioViolations(source: SourceFile): string[] {
  const found: string[] = []
  const report = (line: number, text: string): void => void found.push(`${source.path}:${line} ${text}`)
  if (!isAllowed(source.path, IO_ALLOWED)) {
    for (const { specifier, line } of source.imports) {
      if (IO_MODULES.test(specifier) || specifier === '@streambus/base/timers')
        report(line, `imports ${specifier}; take a Disk, Clock or connection as a parameter`)
    }
    for (const { name, line } of source.globals) {
      if (IO_CALLS.has(name)) report(line, `calls ${name}; take a Clock or Prng as a parameter`)
    }
  }
  if (source.path.startsWith('packages/broker/') && !isAllowed(source.path, COMPOSITION_ROOTS)) {
    const real = source.imports.find(({ specifier }) => specifier === '@streambus/base/node')
    if (real !== undefined) report(real.line, 'picks the real clock or disk; only the composition root does')
  }
  return found
}

function libraryViolations(source: SourceFile): string[] {
  return source.imports.flatMap(({ specifier, line }) => {
    const name = specifier
      .split('/')
      .slice(0, specifier.startsWith('@') ? 2 : 1)
      .join('/')
    const allowed = Object.hasOwn(LIBRARIES, name) ? LIBRARIES[name] : undefined
    if (allowed === undefined || isAllowed(source.path, allowed)) return []
    return [`${source.path}:${line} imports ${specifier}, which only ${allowed.join(', ')} may`]
  })
}
