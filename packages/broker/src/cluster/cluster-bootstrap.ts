// Finds a cluster for a broker without data. The broker contacts its seeds (configured broker addresses), and joins
// their cluster or, if bootstrap.ts decides so, creates one.
import type { Clock, Prng } from '@streambus/base'
import { backoffMs, sleep, waitAtMost } from '@streambus/base/scheduling'
import { type HandshakeResponse, identifyPeer, type Sockets, TcpTransport } from '@streambus/raft/network'
import { type AbsentMember, type NodeIdResponse, nodeIdRequest, parseNodeIdResponse } from '../controller/node-ids.ts'
import {
  BOOTSTRAP_REQUEST,
  countVotes,
  encodeBallot,
  type HandshakeResults,
  handshakeAllSeeds
} from '../controller/quorum/bootstrap.ts'

/** The maximum retry backoff. It starts lower, because a seed that started with this broker will listen soon. */
const RETRY_MS_MAX = 250
/**
 * How long a rejected join is retried. The node id may still belong to a broker that has just exited, or a port may not
 * be open yet.
 */
const REJECTION_RETRY_MS = 5_000
/** Waiting is logged only after this long. Brokers that are started together find each other sooner. */
const LOG_DELAY_MS = 2_000
/** Once a seed has responded as a member, an unreachable seed delays the join no longer than this. */
const OTHER_SEEDS_MS = 250

export interface ClusterBootstrapOptions {
  readonly clock: Clock
  readonly prng: Prng
  readonly sockets: Sockets
  /** See ClusterConfig for `seeds`, `seedSetting` and `mappedAddress`. */
  readonly seeds: readonly string[]
  readonly seedSetting?: string
  readonly mappedAddress?: string
  /** This broker's inter-broker address; null if it is not known yet. */
  readonly listen: string | null
  /** The configured node id, or null to let the cluster assign one. */
  readonly nodeId: number | null
  /** Called with the reason for a long wait, and again whenever the reason changes. */
  readonly onWaiting: (reason: string) => void
  /** Called before each attempt. Aborts the bootstrap by throwing. */
  readonly checkCancelled: () => void
}

export interface ClusterIdentity {
  /** The id of the cluster to join, or null if this broker creates the cluster. */
  readonly clusterId: string | null
  readonly nodeId: number | null
}

/** An error that fails the startup if it persists. */
interface JoinError {
  readonly problem: string
}

/** A reason to keep waiting. */
interface WaitReason {
  readonly obstacle: string
}

interface Member {
  readonly address: string
  readonly cluster: string
}

/** Rejects with a message for the operator if this broker cannot join with its configuration. */
export async function findCluster(options: ClusterBootstrapOptions): Promise<ClusterIdentity> {
  const { clock, prng, sockets, listen } = options
  const id = Buffer.from(prng.bytes(8)).toString('hex')
  const bootstrap = new ClusterBootstrap(options, id)
  // Other new brokers need this broker's vote on which of them creates the cluster.
  const transport = new TcpTransport({
    cluster: '',
    id,
    incarnation: id,
    clock,
    sockets,
    isNew: () => true,
    greeting: request => (request === BOOTSTRAP_REQUEST ? bootstrap.ballot : ''),
    receive() {},
    connected() {},
    gone() {}
  })
  try {
    if (listen !== null) await transport.listen(listen)
    return await bootstrap.find()
  } finally {
    transport.close()
  }
}

class ClusterBootstrap {
  readonly #options: ClusterBootstrapOptions
  /** This process's temporary handshake id. */
  readonly #id: string
  readonly #startMs: number
  /** Since when the cluster has rejected this broker. */
  #rejectedSinceMs: number | null = null
  /** The last reason for waiting that was logged. */
  #loggedReason: string | null = null
  #vote: string | null = null

  constructor(options: ClusterBootstrapOptions, id: string) {
    this.#options = options
    this.#id = id
    this.#startMs = options.clock.monotonicMs()
  }

  get ballot(): string {
    return encodeBallot({ seeds: this.#options.seeds, vote: this.#vote })
  }

  async find(): Promise<ClusterIdentity> {
    const { clock, checkCancelled } = this.#options
    for (let attempt = 0; ; attempt++) {
      checkCancelled()
      const result = await this.#attempt()
      if ('clusterId' in result) return result
      if ('problem' in result) this.#throwIfPersistent(result.problem)
      else {
        this.#rejectedSinceMs = null
        this.#logWaitReason(result.obstacle)
      }
      await sleep(clock, backoffMs(attempt, RETRY_MS_MAX))
    }
  }

  async #attempt(): Promise<ClusterIdentity | JoinError | WaitReason> {
    const { seeds, seedSetting = 'cluster.join', nodeId } = this.#options
    const mappingError = await this.#checkOwnAddress()
    if (mappingError !== null) return mappingError
    const seedResponses = await this.#handshakeSeeds()
    const [member, ...otherMembers] = membersIn(seedResponses)
    if (member !== undefined) {
      const foreignMember = otherMembers.find(({ cluster }) => cluster !== member.cluster)
      if (foreignMember === undefined) return this.#requestAdmission(member)
      const detail = `${member.address} belongs to ${member.cluster}, and ${foreignMember.address} to ${foreignMember.cluster}`
      throw new Error(`${seedSetting} names brokers of two clusters: ${detail}; name those of one`)
    }
    const responses = [...seedResponses.values()]
    if (responses.every(isOtherProtocol)) {
      const portHint = 'use the inter-broker port (cluster.listener, 9093 by default), not the client port'
      return { problem: `no broker responds to the inter-broker handshake at ${responses[0]?.message}: ${portHint}` }
    }
    const survey = await handshakeAllSeeds(seedResponses, address => this.#request(address))
    const { vote, obstacle } = countVotes(survey, { id: this.#id, seeds })
    this.#vote = vote
    if (obstacle !== null) return { obstacle }
    // Listing only this broker is an error in `cluster.join`, but is normal for the first node in Kafka's quorum
    // settings.
    if (seeds.length === 1 && survey.size === 1 && seedSetting === 'cluster.join') {
      const remedy = 'remove it to create a cluster, or list the other brokers'
      throw new Error(`cluster.join names ${seeds[0]}, which is this broker itself: ${remedy}`)
    }
    return { clusterId: null, nodeId }
  }

  #request(address: string): Promise<HandshakeResponse> {
    return identifyPeer(address, this.#options.sockets, BOOTSTRAP_REQUEST)
  }

  /** Waits for all seeds, unless one is a member of a cluster. */
  async #handshakeSeeds(): Promise<HandshakeResults> {
    const { seeds, clock } = this.#options
    const responses = new Map<string, HandshakeResponse | Error>()
    const memberFound = Promise.withResolvers<void>()
    const requests = seeds.map(async seed => {
      const response = await this.#request(seed).catch((error: Error) => error)
      responses.set(seed, response)
      if (isMember(response)) memberFound.resolve()
    })
    const allResponded = Promise.all(requests)
    await Promise.race([allResponded, memberFound.promise])
    await waitAtMost(clock, OTHER_SEEDS_MS, allResponded)
    return new Map([...responses].toSorted(([a], [b]) => seeds.indexOf(a) - seeds.indexOf(b)))
  }

  /** Checks that this broker's own entry in the seed list leads to it. Otherwise the other brokers cannot reach it. */
  async #checkOwnAddress(): Promise<JoinError | null> {
    const { mappedAddress, seedSetting, listen } = this.#options
    if (mappedAddress === undefined) return null
    const response = await this.#request(mappedAddress).catch(() => null)
    if (response?.id === this.#id) return null
    const mismatch = `${seedSetting} has ${mappedAddress} for this broker, which listens on ${listen ?? 'a random port'}`
    const remedy = 'use the same port in both, or confirm a port mapping with cluster.advertised.listener'
    return { problem: `${mismatch}: ${remedy}` }
  }

  /** Requests a node id from the active controller. Any other member redirects the request. */
  async #requestAdmission({ address, cluster: clusterId }: Member): Promise<ClusterIdentity | JoinError | WaitReason> {
    const { sockets, nodeId } = this.#options
    const requestNodeId = async (memberAddress: string): Promise<NodeIdResponse> => {
      const response = await identifyPeer(memberAddress, sockets, nodeIdRequest(nodeId)).catch(() => null)
      return (response?.cluster === clusterId ? parseNodeIdResponse(response.greeting) : null) ?? { leader: null }
    }
    const firstResponse = await requestNodeId(address)
    const admission =
      'leader' in firstResponse && firstResponse.leader !== null
        ? await requestNodeId(firstResponse.leader)
        : firstResponse
    if ('leader' in admission) return { obstacle: 'the cluster has no active controller' }
    if ('problem' in admission) return admission
    await this.#throwIfFormerMember(admission.absent ?? [])
    return { clusterId, nodeId: admission.nodeId }
  }

  /**
   * Throws if this broker, which has no data, runs at the address of a member that is down. Joining under a new node id
   * would leave that member's replicas and quorum vote offline.
   */
  async #throwIfFormerMember(absentMembers: readonly AbsentMember[]): Promise<void> {
    if (absentMembers.length === 0) return
    const checks = absentMembers.map(async ({ nodeId, address }) => {
      const response = await this.#request(address).catch(() => null)
      if (response?.id !== this.#id) return
      const remedy = `to replace that broker, start with node.id=${nodeId}; to add a broker, set an unused node.id`
      throw new Error(`the cluster expects broker ${nodeId} at ${address}, but log.dirs is empty: ${remedy}`)
    })
    await waitAtMost(this.#options.clock, OTHER_SEEDS_MS, Promise.all(checks))
  }

  #throwIfPersistent(problem: string): void {
    const nowMs = this.#options.clock.monotonicMs()
    this.#rejectedSinceMs ??= nowMs
    if (nowMs - this.#rejectedSinceMs > REJECTION_RETRY_MS) throw new Error(problem)
  }

  #logWaitReason(reason: string): void {
    const { clock, onWaiting } = this.#options
    if (reason === this.#loggedReason || clock.monotonicMs() - this.#startMs < LOG_DELAY_MS) return
    this.#loggedReason = reason
    onWaiting(reason)
  }
}

function isMember(response: HandshakeResponse | Error): response is HandshakeResponse {
  return !(response instanceof Error) && response.cluster !== ''
}

function membersIn(survey: HandshakeResults): readonly Member[] {
  return [...survey].flatMap(([address, response]) =>
    isMember(response) ? { address, cluster: response.cluster } : []
  )
}

/** Whether the address belongs to a program that does not speak the inter-broker protocol. */
function isOtherProtocol(response: HandshakeResponse | Error): response is Error {
  if (!(response instanceof Error)) return false
  const { code, message } = (response.cause ?? response) as NodeJS.ErrnoException
  return code === 'ECONNRESET' || (code === undefined && message !== 'no response')
}
