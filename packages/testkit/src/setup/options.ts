// The options of `startBroker`, `SpawnedBroker.start` and `startCluster`, and their validation.
import type { Registry, RegistryContentType } from 'prom-client'
import { checkOptions, type OptionKind } from '../check-options.ts'
import { type Topics, topicEntries } from '../create-topics.ts'
import type { SettingValues } from '../setting-values.ts'
import { checkLogger, type Logger } from './logger.ts'

export interface SetupOptions {
  /** Topics to create: `['orders']`, or `{ orders: { partitions: 3 } }`. */
  readonly topics?: Topics
  /** Settings by their Kafka names. Test defaults: free loopback ports, and `group.initial.rebalance.delay.ms` 0. */
  readonly config?: SettingValues
  /** A resource file, as for `streambus apply -f`. Its replication factors are capped at the number of brokers. */
  readonly apply?: string
  /** Keeps all data in memory. */
  readonly memory?: boolean
  /** The data directory, which `stop` keeps. Default: a temporary directory, removed on `stop` or process exit. */
  readonly dataDir?: string
  /**
   * Your service's prom-client registry, which receives the `streambus_*` metrics until `stop` or `kill`. Process
   * metrics remain the service's own (`collectDefaultMetrics`).
   */
  readonly registry?: Registry<RegistryContentType>
  /** Requires TLS and SASL, as `streambus start --secure` does. Connect with the settings in `clients`. */
  readonly secure?: boolean
  /** A pino logger, which receives the broker's log. */
  readonly logger?: Logger
  /** Called when a fatal error, such as a failed fsync, stops a broker. If unset, `stop` rejects with that error. */
  readonly onFatal?: (error: Error) => void
}

const OPTION_KINDS: Readonly<Record<keyof SetupOptions, OptionKind>> = {
  topics: 'any',
  config: 'object',
  apply: 'string',
  memory: 'boolean',
  dataDir: 'string',
  registry: 'object',
  secure: 'boolean',
  logger: 'object',
  onFatal: 'function'
}

/** @internal Validates the common options, and the caller-specific options in `extraKinds`. */
export function checkSetupOptions(
  starter: string,
  options: SetupOptions,
  extraKinds: Record<string, OptionKind>
): void {
  checkOptions(starter, options, { ...OPTION_KINDS, ...extraKinds })
  const { topics = [], config = {}, dataDir, logger } = options
  topicEntries(topics)
  if (logger !== undefined) checkLogger(logger)
  if (dataDir === undefined) return
  if (dataDir === '') throw new TypeError('dataDir is empty: pass a path, or omit it for a temporary directory')
  if (!String(config['log.dirs'] ?? dataDir).includes(dataDir)) {
    process.emitWarning(`the setting log.dirs overrides dataDir in ${starter}: remove one of them`)
  }
}

/** @internal Throws if both `memory` and `dataDir` are set. `startBroker` only warns instead, for compatibility. */
export function rejectMemoryWithDataDir({ memory, dataDir }: SetupOptions): void {
  if (memory !== true || dataDir === undefined) return
  throw new TypeError('memory and dataDir are mutually exclusive: data in memory cannot be kept')
}

/** The options that only a broker in a child process has. */
export interface ProcessOptions {
  /** Soft and hard limit of file descriptors, as `ulimit -n`. Default: inherited. Not available on Windows. */
  readonly descriptorsMax?: number
  /** Node options, such as --max-old-space-size=200. */
  readonly nodeArguments?: readonly string[]
  /** Additional environment variables, such as LD_PRELOAD. */
  readonly environment?: Readonly<Record<string, string>>
  /** The address that the broker listens on. Default: 127.0.0.1. */
  readonly host?: string
  /** A wrapper command that executes the broker, such as `nsenter`, with its arguments. */
  readonly launcher?: readonly string[]
  /** Receives all output as it arrives; `output` keeps only the tail. */
  readonly onOutput?: (text: string) => void
}

/** @internal */
export const PROCESS_OPTIONS: Readonly<Record<keyof ProcessOptions, OptionKind>> = {
  descriptorsMax: 'number',
  nodeArguments: 'array',
  environment: 'object',
  host: 'string',
  launcher: 'array',
  onOutput: 'function'
}
