// Rules that find unsafe values in a broker's settings.
import { isLoopback } from '../monitoring/admin-http.ts'
import type { Settings } from './facts.ts'

export interface UnsafeSetting {
  readonly state: 'warning' | 'failed'
  readonly found: string
  readonly wayOut: string
}

/** Security protocols that can authenticate clients. */
const AUTHENTICATING_PROTOCOLS = /^(SSL|SASL_.*)$/

type Rule = (settings: Settings) => UnsafeSetting | null

const MINUTE_MS = 60_000
/** The Java client closes idle connections after 9 minutes; the broker's timeout should be longer. */
const IDLE_MS_MIN = 9 * MINUTE_MS
/** The default session.timeout.ms of Java and librdkafka. */
const SESSION_TIMEOUT_MS = 45_000
const DAY_MINUTES = 24 * 60
const UNLIMITED = '-1'

/** Rules that apply to both a file and a running broker. Missing settings are not checked. */
const RULES: readonly Rule[] = [
  checkListenerAuth,
  checkAdminAuth,
  checkFlushPolicy,
  checkAutoCreate,
  checkRetention,
  checkMinIsr,
  checkRequestSize,
  warnIfEquals(
    'unclean.leader.election.enable',
    'true',
    'a replica that lacks acknowledged writes may become leader',
    'false'
  ),
  warnIfEquals(
    'log.cleaner.enable',
    'false',
    'compacted topics, including __consumer_offsets, grow without limit',
    'true'
  ),
  warnIfEquals('log.cleanup.policy', '', 'no records are ever deleted', 'delete or compact'),
  warnIfEquals(
    'log.dir.free.refuse.bytes',
    '0',
    'writes are rejected only once the disk is completely full',
    '1073741824 (1 GiB)'
  ),
  warnIfEquals(
    'log.dir.stall.exit.ms',
    '0',
    'a broker with a stalled disk keeps running, so its partitions do not fail over',
    '60000'
  ),
  checkTemporaryDirectory,
  checkIdleTimeout,
  checkSessionTimeouts,
  checkOffsetsRetention,
  checkLostDirectories
]

export function findUnsafeSettings(settings: Settings): UnsafeSetting[] {
  return RULES.map(rule => rule(settings)).filter(finding => finding !== null)
}

function warnIfEquals(name: string, value: string, consequence: string, recommendedValue: string): Rule {
  return settings =>
    settings.get(name) === value ? warn(`${name}=${value}: ${consequence}`, `set it to ${recommendedValue}`) : null
}

function checkListenerAuth(settings: Settings): UnsafeSetting | null {
  const listeners = settings.get('listeners') ?? ''
  const protocols = new Map(
    (settings.get('listener.security.protocol.map') ?? '').split(',').map(entry => {
      const [name = '', protocol = ''] = entry.split(':').map(part => part.trim().toUpperCase())
      return [name, protocol]
    })
  )
  const isOpen = listenersOf(listeners).some(({ name, host }) => {
    return !isLoopback(host) && !AUTHENTICATING_PROTOCOLS.test(protocols.get(name) ?? name)
  })
  if (!isOpen) return null
  const message = `listeners=${listeners}: unauthenticated clients can read and write all data`
  return warn(message, 'require authentication, or restrict network access (firewall, loopback)')
}

function checkAdminAuth(settings: Settings): UnsafeSetting | null {
  const listener = settings.get('admin.listener') ?? 'none'
  const host = /^(?:https?:\/\/)?\[?(.*?)\]?:\d+\/?$/i.exec(listener)?.[1]
  const hasUsers = (settings.get('admin.users') ?? '') !== ''
  if (host === undefined || isLoopback(host) || hasUsers) return null
  const message = `admin.listener=${listener}: unauthenticated clients can read metrics and use the admin API`
  return warn(message, 'set admin.users, or restrict access to the monitoring network')
}

function checkFlushPolicy(settings: Settings): UnsafeSetting | null {
  if (settings.get('log.flush.policy') !== 'os') return null
  const flushIntervalMs = Number(settings.get('log.flush.interval.ms') ?? Number.POSITIVE_INFINITY)
  const lossText =
    flushIntervalMs < MINUTE_MS ? `up to ${flushIntervalMs} ms of writes` : 'up to 30 s of writes in the page cache'
  const message = `log.flush.policy=os: acks=all is acknowledged before fsync, so a power loss can lose ${lossText}`
  return warn(message, 'set it to synced, unless you accept that loss')
}

/** Warns if topic auto-creation is enabled. Because that is the default, `environment=development` is exempt. */
function checkAutoCreate(settings: Settings): UnsafeSetting | null {
  const environment = settings.get('environment') ?? 'development'
  if (settings.get('auto.create.topics.enable') !== 'true' || environment === 'development') return null
  const message = `auto.create.topics.enable=true in environment ${environment}: a misspelled name creates a topic`
  return warn(message, 'set it to false and create topics explicitly')
}

/** Warns of zero or unlimited retention. As in Kafka, `log.retention.ms` overrides minutes, then hours. */
function checkRetention(settings: Settings): UnsafeSetting | null {
  const names = ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours']
  const name = names.find(each => (settings.get(each) ?? '') !== '')
  const time = name === undefined ? null : settings.get(name)
  const bytes = settings.get('log.retention.bytes')
  const hasDeletePolicy = (settings.get('log.cleanup.policy') ?? 'delete').includes('delete')
  if (!hasDeletePolicy) return null
  if (time === '0')
    return warn(`${name}=0: records are deleted as soon as their segment rolls`, 'set it to the retention you need')
  if (bytes === '0') {
    return warn(
      'log.retention.bytes=0: records are deleted as soon as their segment rolls',
      'set it to -1 for no limit'
    )
  }
  if (time !== UNLIMITED || bytes !== UNLIMITED) return null
  return warn(`${name}=-1 and log.retention.bytes=-1: topics grow until the disk is full`, 'set one of them')
}

function checkMinIsr(settings: Settings): UnsafeSetting | null {
  const minIsr = numberSetting(settings, 'min.insync.replicas')
  const replicas = numberSetting(settings, 'default.replication.factor')
  if (minIsr === null || replicas === null || minIsr <= replicas) return null
  const message = `min.insync.replicas=${minIsr} exceeds default.replication.factor=${replicas}: for new topics it is capped at ${replicas}`
  return warn(message, `set default.replication.factor to ${minIsr} or more`)
}

function checkRequestSize(settings: Settings): UnsafeSetting | null {
  const maxBatchBytes = numberSetting(settings, 'message.max.bytes')
  const maxRequestBytes = numberSetting(settings, 'socket.request.max.bytes')
  if (maxBatchBytes === null || maxRequestBytes === null || maxBatchBytes < maxRequestBytes) return null
  const found = `message.max.bytes=${maxBatchBytes} is not below socket.request.max.bytes=${maxRequestBytes}: the broker closes connections that send such a batch`
  return { state: 'failed', found, wayOut: 'set socket.request.max.bytes above message.max.bytes' }
}

function checkTemporaryDirectory(settings: Settings): UnsafeSetting | null {
  const directories = (settings.get('log.dirs') ?? '').split(',').map(each => each.trim())
  const temporaryPath = directories.find(each => /^\/(tmp|var\/tmp|dev\/shm|run)(\/|$)/.test(each))
  if (temporaryPath === undefined) return null
  return warn(`log.dirs contains ${temporaryPath}: its data may not survive a reboot`, 'use persistent storage')
}

function checkIdleTimeout(settings: Settings): UnsafeSetting | null {
  const idleMs = numberSetting(settings, 'connections.max.idle.ms')
  if (idleMs === null || idleMs > IDLE_MS_MIN) return null
  const message = `connections.max.idle.ms=${idleMs}: the broker closes idle connections before clients do (${IDLE_MS_MIN} ms)`
  return warn(message, 'set it to 600000 or more')
}

function checkSessionTimeouts(settings: Settings): UnsafeSetting | null {
  const minTimeoutMs = numberSetting(settings, 'group.min.session.timeout.ms') ?? 0
  const maxTimeoutMs = numberSetting(settings, 'group.max.session.timeout.ms') ?? Number.POSITIVE_INFINITY
  if (minTimeoutMs <= SESSION_TIMEOUT_MS && maxTimeoutMs >= SESSION_TIMEOUT_MS) return null
  const found = `group.min.session.timeout.ms=${minTimeoutMs} and group.max.session.timeout.ms=${maxTimeoutMs} reject the clients' default session timeout of ${SESSION_TIMEOUT_MS} ms`
  return { state: 'failed', found, wayOut: `widen the range to include ${SESSION_TIMEOUT_MS}` }
}

function checkOffsetsRetention(settings: Settings): UnsafeSetting | null {
  const minutes = numberSetting(settings, 'offsets.retention.minutes')
  if (minutes === null || minutes >= DAY_MINUTES) return null
  const message = `offsets.retention.minutes=${minutes}: a group that is inactive for longer loses its committed offsets`
  return warn(message, `set it to ${DAY_MINUTES} or more (default ${7 * DAY_MINUTES})`)
}

function checkLostDirectories(settings: Settings): UnsafeSetting | null {
  const lostPaths = settings.get('log.dirs.lost') ?? ''
  if (lostPaths === '') return null
  return warn(
    `log.dirs.lost=${lostPaths}: the partitions of these directories are recreated empty`,
    'remove it once the broker has started with it'
  )
}

function numberSetting(settings: Settings, name: string): number | null {
  const text = settings.get(name)
  return text === undefined || text === '' ? null : Number(text)
}

function warn(found: string, wayOut: string): UnsafeSetting {
  return { state: 'warning', found, wayOut }
}

/** The names and hosts in a listener list: NAME://host:port, … */
export function listenersOf(text: string): { readonly name: string; readonly host: string }[] {
  return text
    .split(',')
    .map(each => /^\s*(\w+):\/\/(?:\[([^\]]*)\]|([^:/]*)):\d+\s*$/.exec(each))
    .filter(match => match !== null)
    .map(([, name = '', v6, host = '']) => ({ name: name.toUpperCase(), host: v6 ?? host }))
}
