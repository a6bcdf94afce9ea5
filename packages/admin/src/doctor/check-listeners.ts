// `doctor` check: whether clients can reach each broker at its advertised address.

import { type Address, formatAddress } from '@streambus/wire-client'
import { isLoopback } from '../monitoring/admin-http.ts'
import { troubleOf } from './check-ports.ts'
import { listenersOf } from './config-rules.ts'
import { type Finding, failed, ok, skipped, warning } from './finding.ts'
import type { BrokerFacts, Gathered, Settings } from './gathered.ts'

const CHECK = 'advertised'
const SET = 'set advertised.listeners to a host that clients can reach'

/** Checks from this machine whether the advertised listeners are usable. */
export function judgeAdvertised({ brokers, bootstrap, metadata }: Gathered): Finding[] {
  if (metadata === null) return [skipped(CHECK, 'no broker responds')]
  if (metadata.error !== null) {
    return [failed(CHECK, `the Metadata request failed: ${metadata.error.message}`, 'check the broker log')]
  }
  if (brokers.length === 0) return [failed(CHECK, 'the metadata lists no brokers', 'check the broker log')]
  const isRemote = bootstrap.some(({ address, answered }) => answered.error === null && !isLoopback(address.host))
  return brokers.map(broker => judgeBroker(broker, { brokers, isRemote, clusterId: metadata.value.clusterId }))
}

interface Cluster {
  readonly brokers: readonly BrokerFacts[]
  readonly clusterId: string | null
  /** Whether the bootstrap address is one that other machines could use. */
  readonly isRemote: boolean
}

function judgeBroker(broker: BrokerFacts, cluster: Cluster): Finding {
  const { id, address, answered } = broker
  const says = `broker ${id} advertises ${formatAddress(address)}`
  if (isWildcard(address.host)) return failed(CHECK, `${says}, which is a wildcard address`, SET)
  const twin = cluster.brokers.find(other => other.id !== id && isSame(other.address, address))
  if (twin !== undefined) return failed(CHECK, `${says}, and so does broker ${twin.id}`, `${SET}, unique per broker`)
  if (isLoopback(address.host) && cluster.isRemote) {
    return failed(CHECK, `${says}: clients on other machines would connect to themselves`, SET)
  }
  if (answered.error !== null && broker.isAway === true) {
    const wayOut = `restart it; if it will not return, \`streambus cluster leave ${id}\` replaces its replicas`
    return failed(CHECK, `broker ${id} is down`, wayOut)
  }
  if (answered.error !== null) {
    const { found } = troubleOf(answered.error, broker)
    return failed(CHECK, `${says}, which ${found}`, `${SET}; clients can bootstrap, but cannot produce or consume`)
  }
  return stranger(broker, cluster, says) ?? loopback(broker, says) ?? ok(CHECK, `${says}, reachable from here`)
}

/** Null if the expected broker appears to respond at the address. */
function stranger({ id, identity, settings }: BrokerFacts, { clusterId }: Cluster, says: string): Finding | null {
  const found = identity?.value
  if (found && clusterId !== null && found.clusterId !== null && found.clusterId !== clusterId) {
    return failed(CHECK, `${says}, but a broker of another cluster (${found.clusterId}) responds there`, SET)
  }
  if (found && !found.ids.includes(id))
    return failed(CHECK, `${says}, but the broker that responds there does not list it`, SET)
  // Only a broker itself describes its settings.
  const refusal = settings?.error?.message ?? ''
  if (!refusal.includes('INVALID_REQUEST')) return null
  return failed(CHECK, `${says}, but a different broker responds there: ${refusal}`, SET)
}

/** Warns about a broker that accepts remote connections but advertises loopback. */
function loopback({ address, settings }: BrokerFacts, says: string): Finding | null {
  if (!isLoopback(address.host)) return null
  const hosts = tellingLoopback(settings?.value ?? new Map())
  if (hosts.every(host => isLoopback(host))) return null
  const found = `${says} although it listens on ${hosts.map(host => host || 'all interfaces').join(', ')}`
  return warning(CHECK, `${found}: clients on other machines would connect to themselves`, SET)
}

/**
 * Hosts of the listeners that may advertise loopback. StreamBus does so only if advertised.listeners says so; otherwise
 * it advertises the address that the client connected to.
 */
function tellingLoopback(settings: Settings): string[] {
  const listeners = listenersOf(settings.get('listeners') ?? '')
  const advertised = listenersOf(settings.get('advertised.listeners') ?? '')
  const isStreamBus = settings.has('admin.listener')
  return listeners
    .filter(({ name }) => !isStreamBus || advertised.some(own => own.name === name && isLoopback(own.host)))
    .map(({ host }) => host)
}

function isSame(a: Address, b: Address): boolean {
  return a.host === b.host && a.port === b.port
}

/** Whether the host is a wildcard bind address, which clients cannot connect to. */
export function isWildcard(host: string): boolean {
  return ['', '0.0.0.0', '::', '0:0:0:0:0:0:0:0'].includes(host)
}
