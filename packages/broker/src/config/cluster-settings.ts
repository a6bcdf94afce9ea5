// Resolves the inter-broker listener and the seeds from StreamBus or Kafka settings. Seeds are the brokers that a new
// broker contacts to find its cluster.
import { type Address, type ListenerAddress, type Protocol, parseAddress } from './listeners.ts'
import type { ConfigValues, SettingName } from './schema.ts'

export interface ClusterListener extends Address {
  /** Whether the address is a default. The broker then tolerates that the port is in use. */
  readonly isPreset: boolean
}

export interface ClusterConfig {
  /** The inter-broker listener, or null for a standalone broker. */
  readonly listener: ClusterListener | null
  /** The `host:port` that is advertised to other brokers, or null for the listener's address. */
  readonly advertised: string | null
  /**
   * The `host:port` of each seed broker, possibly including this one. Without seeds, a new broker creates a cluster.
   */
  readonly seeds: readonly string[]
  /** The Kafka setting that the seeds come from. Undefined if they come from cluster.join. */
  readonly seedSetting?: string
  /**
   * Set if Kafka's quorum setting has a single address that may be this broker's own. A new broker connects to it to
   * find out.
   */
  readonly presumedSelf?: { readonly seeds: readonly [string]; readonly seedSetting: string }
  /**
   * This broker's address in Kafka's quorum setting, if its port differs from the inter-broker listener's. Other
   * brokers can then reach it only through a port mapping.
   */
  readonly mappedAddress?: string
  /** Whether startup has found an existing cluster, which this broker must join. */
  readonly isJoining: boolean
}

export interface ClusterInput {
  readonly values: ConfigValues
  /** The configured Kafka settings that StreamBus does not have. */
  readonly kafka: ReadonlyMap<string, { readonly text: string }>
  readonly listeners: readonly ListenerAddress[]
  readonly protocols: readonly Protocol[]
  readonly advertised: readonly Address[]
  /** The listener that Kafka would open for its controller. */
  readonly controller: ListenerAddress | null
  /** Error text that names a controller listener with TLS or SASL, or null if there is no such listener. */
  readonly securedController: string | null
  /** Ports used by the other listeners. */
  readonly portsTaken: readonly number[]
  readonly willHaveClusterCa: boolean
}

const CLUSTER_PORT = 9093
const PORT_MAX = 65_535
const KAFKA_DEFAULT_NODE_ID = 1

/** Appends validation errors to `problems`. */
export function clusterConfig(input: ClusterInput, problems: string[]): ClusterConfig {
  const { values, kafka } = input
  const quorum = parseKafkaQuorum(kafka, problems)
  const joinSeeds = values['cluster.join'].map(text => seedOf('cluster.join', text, problems))
  const selfMatch = joinSeeds.length === 0 && quorum !== null ? listsOnlyThisBroker(input, quorum) : null
  const seedQuorum = selfMatch === 'no' ? quorum : null
  const seeds = seedQuorum?.members.map(({ address }) => address) ?? joinSeeds
  const ownQuorumAddress = seedQuorum?.members.find(({ id }) => id === values['node.id'])?.address
  const advertisedText = values['cluster.advertised.listener']
  const advertised =
    advertisedText === '' ? (ownQuorumAddress ?? null) : seedOf('cluster.advertised.listener', advertisedText, problems)
  const listener = listenerOf(input, seeds.length > 0, problems)
  // If the operator explicitly advertises the same address, the port mapping is intentional.
  const isMappingIntended = advertisedText !== '' && advertised === ownQuorumAddress
  const needsPortMapping =
    ownQuorumAddress !== undefined && !isMappingIntended && parseAddress(ownQuorumAddress)?.port !== listener?.port
  return {
    listener,
    advertised,
    seeds,
    ...(seedQuorum !== null && { seedSetting: seedQuorum.setting }),
    ...(selfMatch === 'perhaps' && quorum !== null && { presumedSelf: presumedSelfOf(quorum) }),
    ...(needsPortMapping && { mappedAddress: ownQuorumAddress }),
    isJoining: false
  }
}

/** Returns warnings about cluster settings that are valid, but ineffective or risky in this combination. */
export function clusterWarnings(
  cluster: ClusterConfig,
  configuredNames: Pick<ReadonlySet<SettingName>, 'has'>
): string[] {
  const { listener, seeds, seedSetting, mappedAddress } = cluster
  const warnings: string[] = []
  const ineffectiveSettings =
    listener === null ? LISTENER_DEPENDENT_SETTINGS.filter(name => configuredNames.has(name)) : []
  if (ineffectiveSettings.length > 0)
    warnings.push(`these settings have no effect without a cluster.listener: ${ineffectiveSettings.join(', ')}`)
  if (configuredNames.has('leader.replication.throttled.rate')) {
    warnings.push(
      'leader.replication.throttled.rate has no effect: follower.replication.throttled.rate throttles reassignments'
    )
  }
  if (mappedAddress !== undefined) {
    const mismatch = `${seedSetting} has ${mappedAddress} for this broker, which listens on port ${listener?.port}`
    warnings.push(`${mismatch}: other brokers reach it only through a port mapping`)
  }
  if (seedSetting !== undefined && seeds.length === 1) {
    warnings.push(`${seedSetting} names one broker, so no other can join while that one is down: list all brokers`)
  }
  return warnings
}

const LISTENER_DEPENDENT_SETTINGS = [
  'cluster.advertised.listener',
  'cluster.voters.lost',
  'replica.lag.time.max.ms'
] as const
const LOOPBACK = /^(localhost|127(\.\d+){3}|::1)$/i

/**
 * Whether Kafka's quorum setting lists only this broker. Returns `yes` for the usual single-node configuration, and
 * `perhaps` if several brokers could share this configuration, so that only connecting to the address can tell.
 */
function listsOnlyThisBroker(input: ClusterInput, { members }: Quorum): 'yes' | 'perhaps' | 'no' {
  const { values, kafka, controller, listeners, advertised } = input
  const [{ id, address }] = members as [QuorumMember]
  if (members.length > 1 || isBrokerOnly(kafka)) return 'no'
  if (id !== null) return id === values['node.id'] ? 'yes' : 'no'
  const { host = '', port = -1 } = parseAddress(address) ?? {}
  const ownListener = parseAddress(values['cluster.listener']) ?? controller
  const bindAddress = ownListener ?? listeners[0]
  if (areDistinctLoopbacks(host, bindAddress?.host ?? '')) return 'no'
  const isOwnHost = LOOPBACK.test(host) || [ownListener, ...listeners].some(each => each?.host === host)
  // A match on the advertised host alone does not identify this broker, because several brokers may advertise the same
  // Docker host or load balancer.
  if (!isOwnHost && !advertised.some(each => each.host === host)) return 'no'
  if (port === (ownListener?.port ?? (bindAddress?.port ?? 0) + 1)) return isOwnHost ? 'yes' : 'perhaps'
  // The entry may be this broker despite its different port: a command-line flag can override `listeners` in Kafka's
  // sample server.properties while the quorum setting keeps the default port.
  if (ownListener !== null || port !== CLUSTER_PORT || !kafka.has('controller.listener.names')) return 'no'
  // If several brokers share that file, only one can keep its node.id. Treat that broker as the listed one.
  return values['node.id'] === KAFKA_DEFAULT_NODE_ID ? 'yes' : 'perhaps'
}

function presumedSelfOf({ setting, members }: Quorum): NonNullable<ClusterConfig['presumedSelf']> {
  return { seeds: [(members[0] as QuorumMember).address], seedSetting: setting }
}

/** Brokers on one machine may use the same port on 127.0.0.1, 127.0.0.2 and so on. */
function areDistinctLoopbacks(hostA: string, hostB: string): boolean {
  const ipOf = (host: string): string => (host.startsWith('127.') ? host : '127.0.0.1')
  return LOOPBACK.test(hostA) && LOOPBACK.test(hostB) && ipOf(hostA) !== ipOf(hostB)
}

function listenerOf(input: ClusterInput, hasSeeds: boolean, problems: string[]): ClusterListener | null {
  const { values, controller } = input
  const text = values['cluster.listener']
  if (text === 'none') {
    if (hasSeeds)
      problems.push(
        'cluster.listener is none, but a broker needs an inter-broker listener to join a cluster: remove the setting'
      )
    return null
  }
  const ca = 'cluster.ssl.ca.location'
  const caKey = 'cluster.ssl.ca.key.location'
  if ((values[ca] === '') !== (values[caKey] === '') && !input.willHaveClusterCa) {
    problems.push(`${ca} and ${caKey} must be set together: set both or neither`)
  }
  const securityReason = hasClusterCa(input) ? null : securityRequirement(input)
  if (securityReason !== null) {
    // A single broker needs no inter-broker listener.
    if (text === 'auto' && !hasSeeds) return null
    problems.push(`${securityReason}: ${CA_REMEDY}`)
  }
  if (text !== 'auto') {
    const address = parseAddress(text)
    if (address === null) problems.push(`cluster.listener is "${text}": must be host:port, auto or none`)
    return address && { ...address, isPreset: false }
  }
  if (controller !== null) {
    const { host, port } = controller
    if (!hasSeeds && !hasClusterCa(input) && !input.protocols.includes('PLAINTEXT')) return null
    return { host, port, isPreset: !hasSeeds }
  }
  return defaultListener(input, hasSeeds, securityReason === null ? problems : [])
}

/**
 * The default inter-broker listener, on the first client port plus one. It grants full access, so it must be as secure
 * as the client listeners.
 */
function defaultListener(input: ClusterInput, hasSeeds: boolean, problems: string[]): ClusterListener | null {
  const { values, listeners, protocols, portsTaken } = input
  const areClientsSecured =
    protocols.some(protocol => protocol !== 'PLAINTEXT') || values['authorizer.class.name'] !== ''
  if (areClientsSecured && !hasClusterCa(input)) {
    if (!hasSeeds) return null
    const remedy = `${CA_REMEDY}, or set cluster.listener to an address that only the other brokers can reach`
    problems.push(`client listeners require authentication, but the inter-broker listener does not: ${remedy}`)
  }
  const { host = '', port = 0 } = listeners[0] ?? {}
  const isNextPortFree = port > 0 && port < PORT_MAX && !portsTaken.includes(port + 1)
  if (isNextPortFree) return { host, port: port + 1, isPreset: true }
  return hasSeeds ? { host, port: 0, isPreset: true } : null
}

const CA_REMEDY = 'set cluster.ssl.ca.location and cluster.ssl.ca.key.location, so that brokers use TLS with each other'

/** Names the Kafka setting that requires TLS or SASL between brokers, for metadata or for records. Null if none. */
function securityRequirement({ kafka, listeners, protocols, securedController }: ClusterInput): string | null {
  if (securedController !== null) return securedController
  const kafkaValue = (name: string): string => kafka.get(name)?.text.trim().toUpperCase() ?? ''
  const listenerProtocol =
    protocols[listeners.findIndex(({ name }) => name === kafkaValue('inter.broker.listener.name'))]
  if (listenerProtocol !== undefined && listenerProtocol !== 'PLAINTEXT')
    return `inter.broker.listener.name requires ${listenerProtocol}`
  const protocol = kafkaValue('security.inter.broker.protocol')
  return protocol === '' || protocol === 'PLAINTEXT' ? null : `security.inter.broker.protocol requires ${protocol}`
}

function hasClusterCa({ values, willHaveClusterCa }: ClusterInput): boolean {
  return willHaveClusterCa || values['cluster.ssl.ca.location'] !== ''
}

interface QuorumMember {
  readonly id: number | null
  readonly address: string
}

interface Quorum {
  readonly setting: string
  /** Never empty. */
  readonly members: readonly QuorumMember[]
}

/** Parses Kafka's quorum settings: `1@host:port,2@host:port`, or the same without ids. */
function parseKafkaQuorum(kafkaSettings: ClusterInput['kafka'], problems: string[]): Quorum | null {
  for (const name of ['controller.quorum.voters', 'controller.quorum.bootstrap.servers']) {
    const items = (kafkaSettings.get(name)?.text ?? '').split(',').map(item => item.trim())
    const members = items
      .filter(item => item !== '')
      .map(item => {
        const [, id = '', address = item] = /^(\d+)@(.*)$/.exec(item) ?? []
        return { id: id === '' ? null : Number(id), address: seedOf(name, address, problems) }
      })
    if (members.length > 0) return { setting: name, members }
  }
  return null
}

/** Whether `process.roles` lacks the controller role, so that the quorum consists of other nodes. */
function isBrokerOnly(kafkaSettings: ClusterInput['kafka']): boolean {
  const roles = kafkaSettings.get('process.roles')?.text ?? ''
  return /broker/i.test(roles) && !/controller/i.test(roles)
}

/** Normalizes a seed address. The port defaults to `CLUSTER_PORT`. */
function seedOf(setting: string, text: string, problems: string[]): string {
  const address = parseAddress(/:\d+$|^\d+$/.test(text) ? text : `${text}:${CLUSTER_PORT}`)
  if (address === null || address.host === '' || address.port === 0) {
    problems.push(`${setting} has "${text}": must be host:port, such as broker-1:${CLUSTER_PORT}`)
    return text
  }
  const { host, port } = address
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}
