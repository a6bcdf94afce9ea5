// Emulates the programs that Compose files run in a Kafka image for health checks and topic creation.
import { once } from 'node:events'
import net from 'node:net'
import { type ParseArgsConfig, parseArgs } from 'node:util'
import { readClientSettings } from './client-security.ts'
import { withCluster } from './cluster.ts'
import { reportError } from './errors.ts'
import { ExitCode } from './exit-codes.ts'
import type { Call, Io } from './io.ts'
import { runCli } from './program.ts'
import { UsageError } from './usage-error.ts'

const TIMEOUT_MS = 30_000
const POLL_MS = 500
const STRING_OPTION = { type: 'string' } as const
const FLAG = { type: 'boolean' } as const
const CONNECTION_OPTIONS = { 'bootstrap-server': STRING_OPTION, 'command-config': STRING_OPTION } as const

type Script = (args: string[], io: Io) => Promise<number>

/** The emulated programs by name, without `.sh`. */
export const KAFKA_SCRIPTS: Readonly<Record<string, Script>> = {
  'kafka-topics': topics,
  'kafka-broker-api-versions': listBrokers,
  'kafka-cluster': clusterId,
  'kafka-metadata-quorum': quorum,
  cub: kafkaReady,
  nc: portIsOpen
}

/** Never throws; resolves to the exit code. */
export async function runKafkaScript(program: string, args: readonly string[], io: Io): Promise<number> {
  try {
    const script = KAFKA_SCRIPTS[program.replace(/\.sh$/, '')] ?? throwUnsupported('other programs')
    return await script([...args], io)
  } catch (error) {
    const isOption = (error as NodeJS.ErrnoException).code?.startsWith('ERR_PARSE_ARGS') === true
    if (!isOption && !(error instanceof UsageError)) return reportError(io, error, { json: false, verbose: false })
    const [reason] = (error as Error).message.split('. ')
    io.stderr.line(`${program}: ${reason}. The StreamBus image has only a part of this program: see streambus --help`)
    return ExitCode.usage
  }
}

function throwUnsupported(feature: string): never {
  throw new UsageError(`${feature} cannot be used`)
}

/** Like `parseArgs`, which keeps only the last value of a repeated option, but rejects different values. */
function parseOptions<Config extends ParseArgsConfig>(config: Config): ReturnType<typeof parseArgs<Config>> {
  const { tokens = [], values } = parseArgs<ParseArgsConfig>({ ...config, tokens: true })
  for (const token of tokens) {
    if (token.kind === 'option' && typeof values[token.name] === 'string' && values[token.name] !== token.value)
      throw new UsageError(`${token.rawName} is given twice with different values`)
  }
  return parseArgs(config)
}

interface ConnectionFlags {
  readonly 'bootstrap-server'?: string | undefined
  readonly 'command-config'?: string | undefined
}

async function metadataOf(connection: ConnectionFlags, io: Io) {
  const { security, bootstrap } = await readClientSettings(connection['command-config'], [])
  const options = { bootstrap: bootstrapOf(connection, bootstrap), timeout: TIMEOUT_MS, security }
  const call: Call = { io, args: [], options }
  return withCluster(call, cluster => cluster.retry(() => cluster.metadata(null)))
}

/** The bootstrap addresses, without the listener prefix (such as PLAINTEXT://) that Kafka's tools accept. */
function bootstrapOf(connection: ConnectionFlags, fallback: string | null = null): string {
  return (connection['bootstrap-server'] ?? fallback ?? 'localhost:9092').replaceAll(/\w+:\/\//g, '')
}

function cliOptions(connection: ConnectionFlags): readonly string[] {
  return ['--bootstrap', bootstrapOf(connection), ...option('command-config', connection['command-config'])]
}

function option(name: string, value: string | undefined): readonly string[] {
  return value === undefined ? [] : [`--${name}=${value}`]
}

async function topics(args: string[], io: Io): Promise<number> {
  const isDefault = (i: number): boolean =>
    /^--(partitions|replication-factor)$/.test(args[i] ?? '') && args[i + 1] === '-1'
  const { values } = parseOptions({
    // Drop options set to -1, which selects the broker's default, because parseArgs would parse -1 as an option.
    args: args.filter((_, i) => !isDefault(i) && !isDefault(i - 1)),
    options: {
      ...CONNECTION_OPTIONS,
      list: FLAG,
      describe: FLAG,
      create: FLAG,
      topic: STRING_OPTION,
      partitions: STRING_OPTION,
      'replication-factor': STRING_OPTION,
      config: { ...STRING_OPTION, multiple: true },
      'if-not-exists': FLAG,
      'exclude-internal': FLAG
    }
  })
  if (values.create === true) {
    const options = [
      ...option('partitions', values.partitions),
      ...option('replication-factor', values['replication-factor']),
      ...(values.config ?? []).flatMap(pair => option('config', pair)),
      ...(values['if-not-exists'] === true ? ['--if-not-exists'] : [])
    ]
    const name = values.topic ?? throwUnsupported('--create without --topic')
    return runCli([...cliOptions(values), 'topic', 'create', ...options, '--', name], io)
  }
  if (values.list !== true && values.describe !== true)
    throwUnsupported('actions other than --list, --describe and --create')
  const pattern = new RegExp(`^(?:${values.topic?.replaceAll(',', '|') ?? '.*'})$`)
  const matchingTopics = (await metadataOf(values, io)).topics
    .filter(({ name, isInternal }) => pattern.test(name ?? '') && !(isInternal && values['exclude-internal']))
    .sort((a, b) => ((a.name ?? '') < (b.name ?? '') ? -1 : 1))
  for (const { name, partitions } of matchingTopics) {
    const counts = `PartitionCount: ${partitions.length}\tReplicationFactor: ${partitions[0]?.replicaNodes.length ?? 0}`
    io.stdout.line(values.list === true ? `${name}` : `Topic: ${name}\t${counts}`)
  }
  if (values.list === true || values.topic === undefined || matchingTopics.length > 0) return ExitCode.ok
  io.stderr.line(`topic ${values.topic} does not exist`)
  return ExitCode.failure
}

/** Lists the brokers, without their API versions. */
async function listBrokers(args: string[], io: Io): Promise<number> {
  const { values } = parseOptions({ args, options: CONNECTION_OPTIONS })
  for (const { host, port, nodeId, rack } of (await metadataOf(values, io)).brokers) {
    io.stdout.line(`${host}:${port} (id: ${nodeId} rack: ${rack})`)
  }
  return ExitCode.ok
}

async function clusterId(args: string[], io: Io): Promise<number> {
  const options = { 'bootstrap-server': { ...STRING_OPTION, short: 'b' }, config: { ...STRING_OPTION, short: 'c' } }
  const { values, positionals } = parseOptions({
    args,
    options: { ...CONNECTION_OPTIONS, ...options },
    allowPositionals: true
  })
  if (positionals.join() !== 'cluster-id') throwUnsupported('commands other than cluster-id')
  const metadata = await metadataOf({ 'command-config': values.config, ...values }, io)
  io.stdout.line(`Cluster ID: ${metadata.clusterId}`)
  return ExitCode.ok
}

function quorum(args: string[], io: Io): Promise<number> {
  const options = { ...CONNECTION_OPTIONS, status: FLAG, replication: FLAG }
  const { values, positionals } = parseOptions({ args, options, allowPositionals: true })
  if (positionals.join() !== 'describe') throwUnsupported('commands other than describe')
  return runCli([...cliOptions(values), 'quorum', 'describe'], io)
}

/** `cub kafka-ready BROKERS SECONDS`: waits until the cluster has that many brokers. */
async function kafkaReady(args: string[], io: Io): Promise<number> {
  const options = { bootstrap_broker_list: { ...STRING_OPTION, short: 'b' }, config: { ...STRING_OPTION, short: 'c' } }
  const { values, positionals } = parseOptions({ args, options, allowPositionals: true })
  const [command, count, seconds] = positionals
  if (command !== 'kafka-ready' || !/^\d+,\d+$/.test(`${count},${seconds}`)) {
    throwUnsupported('commands other than kafka-ready BROKERS SECONDS')
  }
  const connection = { 'bootstrap-server': values.bootstrap_broker_list, 'command-config': values.config }
  const deadlineMs = io.clock.monotonicMs() + Number(seconds) * 1_000
  for (;;) {
    const brokerCount = await metadataOf(connection, io).then(
      metadata => metadata.brokers.length,
      (error: unknown) => {
        if (error instanceof UsageError || io.clock.monotonicMs() >= deadlineMs) throw error
        return 0
      }
    )
    if (brokerCount >= Number(count)) return ExitCode.ok
    if (io.clock.monotonicMs() >= deadlineMs) {
      io.stderr.line(`the cluster has ${brokerCount} of ${count} brokers`)
      return ExitCode.failure
    }
    await new Promise<void>(resolve => void io.clock.after(POLL_MS, resolve))
  }
}

/** Emulates `nc -z HOST PORT`, which checks that a TCP port is open. */
async function portIsOpen(args: string[]): Promise<number> {
  const options = { z: FLAG, v: FLAG, n: FLAG, w: STRING_OPTION }
  const { values, positionals } = parseOptions({ args, options, allowPositionals: true })
  const [host = '', port = ''] = positionals
  if (values.z !== true || !/^\d+$/.test(port)) throwUnsupported('forms other than -z HOST PORT')
  const signal = AbortSignal.timeout(Number(values.w) * 1_000 || TIMEOUT_MS)
  const socket = net.connect({ host, port: Number(port), noDelay: true })
  try {
    await once(socket, 'connect', { signal })
    return ExitCode.ok
  } catch {
    return ExitCode.failure
  } finally {
    socket.destroy()
  }
}
