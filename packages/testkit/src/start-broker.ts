// `startBroker()`: runs a complete broker inside the test process.
import { createRequire } from 'node:module'
import type { Spec } from '@streambus/apply'
import type { Clock, Disk, DiskError, Prng } from '@streambus/base'
import { nodeClock, nodeDisk, nodePrng } from '@streambus/base/node'
import {
  type Addresses,
  type Broker,
  type BrokerOptions,
  identified,
  type Log,
  type LogControl,
  loadConfig,
  localAdmin,
  SILENT_LOG
} from '@streambus/broker'
import { inlineRunner } from '@streambus/broker/inline-compaction'
import { type BrokerMetrics, registerIn } from '@streambus/metrics'
import type { Registry, RegistryContentType } from 'prom-client'
import { type AgentCommands, createAgent } from './agent/agent.ts'
import { applyToBroker, checkedSpec } from './apply-file.ts'
import { Controls } from './controls.ts'
import { createTopics, type Topics } from './create-topics.ts'
import { MemoryDisk } from './memory-disk.ts'
import { refuseOldNode } from './node-version.ts'
import { registerSchemas } from './register-schemas.ts'
import { Rig } from './rig/rig.ts'
import { type SettingValues, settingsAsText } from './setting-values.ts'
import { type TempDir, tempDir } from './temp-dir.ts'

export interface StartOptions {
  /** Topics to create: `['orders']`, or `{ orders: { partitions: 3 } }`. */
  readonly topics?: Topics
  /**
   * Settings by their Kafka names. Test defaults: ephemeral loopback ports, and `group.initial.rebalance.delay.ms` 0.
   */
  readonly config?: SettingValues
  /** A resource file, as for `streambus apply -f`. Its replication factors are lowered to 1. */
  readonly apply?: string
  /** Keeps all data in memory. */
  readonly memory?: boolean
  /** Kept on `stop`. Default: a temporary directory, removed on `stop`. */
  readonly dataDir?: string
  /**
   * Your service's prom-client registry, which receives the broker's `streambus_*` metrics until the broker stops.
   * Process metrics remain the service's own (`collectDefaultMetrics`).
   */
  readonly registry?: Registry<RegistryContentType>
  /** @internal Instead of the real one or of `memory`: a disk that outlives the broker, or one with faults. */
  readonly disk?: Disk
  /** @internal */
  readonly clock?: Clock
  /** @internal */
  readonly prng?: Prng
  /** @internal Default: a silent one. */
  readonly log?: Log
  /** @internal The cluster that this broker belongs to. */
  readonly rig?: Rig
}

/** A broker in this process, listening on the loopback interface. */
export interface TestBroker extends Controls {
  /** @internal */
  readonly agent: AgentCommands | null
  /** For clients: 'host:port'. */
  readonly bootstrap: string
  /** 'http://host:port' of the admin port; https if `admin.listener` says so. */
  readonly adminUrl: string
  /** For clients of the schema registry. */
  readonly schemaRegistryUrl: string
  readonly dataDir: string
  /** Every metric of the broker: `await broker.registry.metrics()`. It is the one that was given, if any. */
  readonly registry: Registry
  /** @internal The composed broker, for tests that look inside. */
  readonly broker: Broker
  /** @internal The fatal error that stopped the broker, such as a failed fsync; otherwise null. */
  readonly fatal: DiskError | null
  /** Graceful shutdown. Removes the data unless `dataDir` was given. Does nothing if the broker is not running. */
  stop(): Promise<void>
  /** Simulates `kill -9`: nothing is fsynced or marked clean. The data is kept. */
  kill(): Promise<void>
}

const MEMORY_DIRECTORY = '/data'

const FIXED_LOG_CONTROL: LogControl = {
  rootLevel: 'fatal',
  loggerLevels: new Map(),
  loggerNames: new Set(),
  setLevel() {},
  setLoggerLevel: () => true
}

/**
 * Starts the broker of `streambus start` inside this process. No handles stay open after `stop` or a failed start.
 * Throws for an invalid setting, a rejected topic or a port in use.
 */
export async function startBroker(options: StartOptions = {}): Promise<TestBroker> {
  refuseOldNode()
  const spec = options.apply === undefined ? null : await checkedSpec(options.apply)
  const isMemory = options.memory === true || options.disk !== undefined
  const temporary = isMemory || options.dataDir !== undefined ? null : tempDir('broker')
  const dataDir = options.dataDir ?? temporary?.path ?? MEMORY_DIRECTORY
  try {
    return await start({ ...options, spec }, { dataDir, temporary, isMemory })
  } catch (error) {
    temporary?.remove()
    throw error
  }
}

const FOR_TESTS: Readonly<Record<string, string>> = {
  listeners: 'PLAINTEXT://127.0.0.1:0',
  'admin.listener': '127.0.0.1:0',
  // The admin port serves it, too.
  'schema.registry.listener': 'none',
  // Clusters enable this explicitly.
  'cluster.listener': 'none',
  // Tests need fresh metrics on every scrape.
  'metrics.cache.ms': '0',
  'group.initial.rebalance.delay.ms': '0'
}

async function start(
  options: StartOptions & { readonly spec: Spec | null },
  place: { readonly dataDir: string; readonly temporary: TempDir | null; readonly isMemory: boolean }
): Promise<TestBroker> {
  const { dataDir, temporary } = place
  const { spec, topics = [], rig = new Rig() } = options
  const base = await brokerOptionsOf(options, place)
  let fatal: DiskError | null = null
  let ended: Promise<void> | null = null
  const end = async (isClean: boolean): Promise<void> => {
    ended ??= broker.stop({ isClean }).finally(leaveRegistry)
    await ended
  }
  const onFatal = (error: DiskError): void => {
    fatal ??= error
    // The caller of `stop` or `kill` receives this error.
    end(false).catch(() => {})
  }
  const { broker, commands } = createAgent({ ...base, onFatal }, rig.host, rig.state)
  const { registry, leaveRegistry } = joinRegistry(options.registry, broker.metrics)
  const { kafka, admin, schemaRegistry } = await broker.start().catch(error => {
    leaveRegistry()
    throw error
  })
  const bootstrap = kafka.map(addressText).join(',')
  const adminUrl = admin === null ? '' : urlOf(admin)
  const schemaRegistryUrl = schemaRegistry === null ? adminUrl : urlOf(schemaRegistry)
  try {
    if (spec !== null) await applyToBroker(spec, localAdmin(broker, base.clock, base.log))
    await createTopics(bootstrap, topics)
    await registerSchemas(schemaRegistryUrl, topics, base.config.values['admin.tokens'][0])
  } catch (error) {
    await end(false)
    throw error
  }
  const own = {
    bootstrap,
    adminUrl,
    schemaRegistryUrl,
    dataDir,
    registry,
    broker,
    get fatal() {
      return fatal
    },
    get agent() {
      return ended === null ? commands : null
    },
    async stop() {
      await end(true)
      temporary?.remove()
    },
    kill: () => end(false)
  }
  if (options.rig === undefined) rig.nodes.push(own)
  return Object.assign(own, new Controls(rig))
}

async function brokerOptionsOf(
  options: StartOptions,
  { dataDir, temporary, isMemory }: Parameters<typeof start>[1]
): Promise<Omit<BrokerOptions, 'onFatal'>> {
  const given = await loadConfig({
    flags: { ...FOR_TESTS, 'log.dirs': dataDir, ...settingsAsText(options.config ?? {}) },
    flagsFrom: 'startBroker'
  })
  const { prng = nodePrng, log = SILENT_LOG, clock = nodeClock } = options
  const disk = options.disk ?? (isMemory ? new MemoryDisk() : nodeDisk)
  return {
    config: await identified(given, { disk, clock, prng, log: () => log }),
    disk,
    clock,
    // Temporary data is never reopened, so its history need not be stored.
    ...(temporary !== null && { historyBackend: null }),
    // A worker thread cannot access an in-memory disk.
    ...(isMemory ? { compaction: inlineRunner(disk, clock) } : {}),
    prng,
    log,
    logControl: FIXED_LOG_CONTROL,
    version: '0.0.0-test'
  }
}

function urlOf({ isTls, ...address }: NonNullable<Addresses['admin']>): string {
  return `${isTls ? 'https' : 'http'}://${addressText(address)}`
}

function addressText({ host, port }: { readonly host: string; readonly port: number }): string {
  return `${host}:${port}`
}

/** The broker's own registry stays readable after it stops. */
function joinRegistry(
  given: Registry<RegistryContentType> | undefined,
  metrics: BrokerMetrics
): { readonly registry: Registry; leaveRegistry(): void } {
  if (given !== undefined) return { registry: given as Registry, leaveRegistry: registerIn(given, metrics, 'own') }
  // Without the rest of prom-client, whose entry point takes 35 ms to load, twenty times as long.
  const Type = createRequire(import.meta.url)('prom-client/lib/registry.js') as new () => Registry
  const registry = new Type()
  registerIn(registry, metrics, 'all')
  return { registry, leaveRegistry() {} }
}
