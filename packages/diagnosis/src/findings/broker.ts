// Findings about one broker's own resources: its disks, its event loop, its connections and its health checks.
import { byPlatform, counted, formatBytes, formatDuration, toolsFor } from '@streambus/base/format'
import type { Cause as AnyCause } from './causes.ts'
import { aboutPartitions, type CopyRates, type PartitionName, stalledReassignment } from './cluster.ts'
import { aboutBroker, CLUSTER, finding, type Observation } from './finding.ts'
import { THRESHOLDS } from './thresholds.ts'

/** A disk is slow from this mean fsync time, which every write with acks=all has to wait. */
const SLOW_FSYNC_MS = 200
/** The minimum span of free-space samples that a disk-full forecast needs. */
const FREE_SPAN_MS_MIN = 10 * 60_000

export interface DirectorySignals {
  readonly path: string
  /** `error`: why the directory is unusable. `refusal`: why it rejects writes. `warning`: any other problem. */
  readonly error: string | null
  readonly refusal: string | null
  readonly warning: string | null
  /** An fsync is overdue. The refusal or the warning is then about that, and otherwise about free space. */
  readonly isStalled: boolean
  readonly freeBytes: number | null
  readonly fullInMs: number | null
}

export interface ConnectionLimits {
  /** The limit of each listener, and whether the limit on open files has lowered it below `max.connections`. */
  readonly total: number
  readonly isFromOpenFiles: boolean
  /** `max.connections.per.ip`, if that limit has rejected most of the connections. */
  readonly perIp: number | null
}

export interface BrokerSignals {
  readonly id: number
  readonly directories: readonly DirectorySignals[]
  readonly checks: readonly { readonly name: string; readonly state: string; readonly message: string }[]
  /** Means over the last few seconds; null if nothing was measured. */
  readonly fsyncMs: number | null
  readonly loopDelayMs: number | null
  /** The connections that a limit rejected in the same period. */
  readonly rejectedConnections: number
  /** Set if it rejects connections, or has few left. */
  readonly connectionLimits?: ConnectionLimits | undefined
  /** Replicas that are corrupt or cannot be opened. */
  readonly corrupt: readonly (PartitionName & { readonly isLeader: boolean })[]
  readonly hasSoleCorruptReplica?: boolean
  /** The replicas that a reassignment adds to this broker, if they have not gained on their leaders lately. */
  readonly stalledCopies: readonly PartitionName[]
  /** Set if the writes to those partitions outpace the copying. */
  readonly copyRates?: CopyRates | undefined
}

const FREE_SPACE =
  'Enlarge the disk, or stop a producer that writes too much. A shorter retention frees space too, but deletes the oldest records of that topic, even unread ones.'
const HELD_FILE_STEP = byPlatform('', 'If its log has file_in_use, close the program that holds the file. ')
const SOLE_REPLICA_STEP =
  "No other replica has the corrupt batch, and consumers cannot get past it. The broker's log names its segment: restore that from a copy. Deleting the records up to its end also works, but loses the intact earlier ones."
const FEWER_CONNECTIONS = 'Fix the client that holds the connections if it needs fewer. Otherwise raise'

/** The title and the next step of each cause. `#` is the broker id; a title without it is about the cluster. */
const TEXTS = {
  'disk-failed': [
    'A disk of broker # has failed',
    `Mount or repair the disk (see ${toolsFor('diskErrors')}), and restart the broker.`
  ],
  'disk-full': ['A disk of broker # is full', FREE_SPACE],
  'disk-filling': ['A disk of broker # is filling up', FREE_SPACE],
  'disk-slow': [
    'A disk of broker # is slow',
    `Check the device, its IOPS limit and its other users (${toolsFor('diskLoad')}).`
  ],
  'broker-overloaded': [
    'Broker # is overloaded',
    'Check its CPU limit and its host. If a client causes the load, let it send fewer and larger requests, or give it a quota.'
  ],
  'memory-low': ['Broker # is low on memory', 'Raise its heap limit (--max-old-space-size), or spread the load.'],
  'connections-exhausted': ['Broker # is running out of connections', `${FEWER_CONNECTIONS} the limit.`],
  'replica-corrupt': [
    'Broker # has corrupt or unreadable replicas',
    `${HELD_FILE_STEP}Check its disk and its log. It copies the records again if another replica has them.`
  ],
  'compaction-failing': ['Compaction is failing on broker #', 'Look for compaction_failed in its log.'],
  'coordinator-unavailable': ['Broker # cannot serve some of its groups', 'Look for groups_not_loaded in its log.'],
  'access-not-enforced': ['Broker # does not enforce access control', 'Configure it like the other brokers.'],
  'remote-store-unavailable': ['The object store is unavailable', 'Run `streambus doctor` to see the store’s error.'],
  'tiered-records-unreadable': [
    'Tiered records cannot be read',
    'Run `streambus doctor` to see the segment and its repair.'
  ],
  'backup-overdue': ['The continuous backup is overdue', 'Look for backup_cut_failed in the active controller’s log.'],
  'metadata-version-unsafe': ['metadata.version is too low', 'Raise it with `streambus feature set`.']
} as const satisfies Partial<Record<AnyCause, unknown>>

type Cause = keyof typeof TEXTS
type Problem = readonly [cause: Cause, evidence: string, isCritical?: boolean]

/** The cause for each health check and state. */
const CHECK_CAUSES: Readonly<Record<string, readonly [cause: Cause, isCritical?: boolean]>> = {
  'network warning': ['connections-exhausted'],
  'network degraded': ['connections-exhausted', true],
  'coordinator degraded': ['coordinator-unavailable', true],
  'compaction warning': ['compaction-failing'],
  'memory warning': ['memory-low'],
  'access warning': ['access-not-enforced'],
  'cluster warning': ['metadata-version-unsafe'],
  'remote degraded': ['remote-store-unavailable'],
  'tiered degraded': ['tiered-records-unreadable', true],
  'remote warning': ['backup-overdue']
}

export function brokerFindings(signals: BrokerSignals): Observation[] {
  const { id, directories, checks, fsyncMs, loopDelayMs, rejectedConnections, corrupt } = signals
  const problems = directories.flatMap(directoryProblems)
  if (rejectedConnections > 0) {
    problems.push(['connections-exhausted', `It has just rejected ${counted(rejectedConnections, 'connection')}`])
  }
  for (const { name, state, message } of checks) {
    const [cause, isCritical = false] = CHECK_CAUSES[`${name} ${state}`] ?? []
    if (cause !== undefined) problems.push([cause, `Broker ${id}: ${message}`, isCritical])
  }
  // The event loop measures the fsync, so a delayed loop makes a fast disk look slow. Subtract twice the mean delay:
  // 250 ms with a delay of 50 ms count as 150 ms.
  if (fsyncMs !== null && fsyncMs - 2 * (loopDelayMs ?? 0) >= SLOW_FSYNC_MS) {
    problems.push(['disk-slow', `An fsync takes ${Math.round(fsyncMs)} ms on average, which delays acks=all`])
  }
  if (loopDelayMs !== null && loopDelayMs >= THRESHOLDS.eventLoopDelayMs.warning) {
    problems.push(['broker-overloaded', `Its event loop delay is ${Math.round(loopDelayMs)} ms on average`])
  }
  const findings = problems.map(problem => withConnectionLimit(findingOf(id, problem), signals.connectionLimits))
  if (corrupt.length > 0) {
    const problem: Problem = ['replica-corrupt', '', corrupt.some(({ isLeader }) => isLeader)]
    const step = signals.hasSoleCorruptReplica === true && { next: SOLE_REPLICA_STEP }
    findings.push({ ...findingOf(id, problem), ...aboutPartitions('It cannot read all records of', corrupt), ...step })
  }
  return [...findings, ...stalledReassignment(id, signals.stalledCopies, signals.copyRates)]
}

function findingOf(id: number, [cause, evidence, isCritical = false]: Problem): Observation {
  const [title, next] = TEXTS[cause]
  return finding({
    ...aboutBroker(id),
    ...(!title.includes('#') && { subject: CLUSTER }),
    cause,
    severity: isCritical ? 'critical' : 'warning',
    title: title.replace('#', String(id)),
    // Remove the advice from a log directory's message. Unlike `next`, it does not warn that it deletes records.
    evidence: [evidence.replace(/([:;] free space or shorten retention|\.?)$/, '.')],
    next
  })
}

function withConnectionLimit(found: Observation, limits: ConnectionLimits | undefined): Observation {
  if (found.cause !== 'connections-exhausted' || limits === undefined) return found
  const { total, isFromOpenFiles, perIp } = limits
  const [limit, setting] =
    perIp !== null
      ? [`max.connections.per.ip is ${perIp}`, 'max.connections.per.ip']
      : isFromOpenFiles
        ? [`its limit on open files leaves room for ${total}`, 'the limit on open files (ulimit -n, LimitNOFILE)']
        : [`max.connections is ${total}`, 'max.connections']
  const evidence = [...found.evidence, `The limit that applies: ${limit}.`]
  return { ...found, evidence, next: `${FEWER_CONNECTIONS} ${setting}.` }
}

function directoryProblems(directory: DirectorySignals): Problem[] {
  const { path, error, refusal, warning, isStalled, freeBytes, fullInMs: remainingMs } = directory
  if (error !== null) return [['disk-failed', error.includes(path) ? error : `${path}: ${error}`, true]]
  if (refusal !== null) return [[isStalled ? 'disk-slow' : 'disk-full', refusal, true]]
  const problems: Problem[] = warning === null ? [] : [[isStalled ? 'disk-slow' : 'disk-filling', warning]]
  if (freeBytes === null || remainingMs === null || remainingMs > THRESHOLDS.diskFullInMs.warning) return problems
  const forecast = `${path} has ${formatBytes(freeBytes)} free, and will be full in about ${formatDuration(remainingMs)}`
  return [...problems, ['disk-filling', forecast, remainingMs < THRESHOLDS.diskFullInMs.critical]]
}

/** Extrapolates free bytes to the time when a disk is full. Null if they are not shrinking, or samples are too few. */
export function fullInMs(freeBytes: {
  readonly times: readonly number[]
  readonly values: readonly (number | null)[]
}): number | null {
  const samples = freeBytes.times.flatMap((timeMs, index) => {
    const free = freeBytes.values[index] ?? null
    return free === null ? [] : [{ timeMs, free }]
  })
  const first = samples[0]
  const last = samples.at(-1)
  if (first === undefined || last === undefined || last.timeMs - first.timeMs < FREE_SPAN_MS_MIN) return null
  const bytesPerMs = (first.free - last.free) / (last.timeMs - first.timeMs)
  return bytesPerMs <= 0 ? null : last.free / bytesPerMs
}
