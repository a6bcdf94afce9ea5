// Generates the faults of one run from a seed. They are limited to what a healthy Kafka cluster may do to a client.
import { inspect } from 'node:util'
import { SeededPrng } from '../seeded-prng.ts'

const LEADER_ERRORS = ['NOT_LEADER_OR_FOLLOWER'] as const
const PRODUCE_ERRORS = [...LEADER_ERRORS, 'NOT_ENOUGH_REPLICAS', 'REQUEST_TIMED_OUT'] as const
const COORDINATOR_ERRORS = ['NOT_COORDINATOR', 'COORDINATOR_NOT_AVAILABLE'] as const
const LOADING_ERRORS = [...COORDINATOR_ERRORS, 'COORDINATOR_LOAD_IN_PROGRESS'] as const
const TRANSACTION_ERRORS = [...LOADING_ERRORS, 'CONCURRENT_TRANSACTIONS'] as const

const NETWORK_FAULTS = ['delay', 'disconnect', 'dropResponse'] as const
const LEADER_FAULTS = ['throttle', 'moveLeader', 'crash'] as const
const MEMBER_FAULTS = ['rebalance', 'moveCoordinator', 'crash'] as const
const TRANSACTION_FAULTS = ['moveCoordinator', 'crash'] as const

/**
 * The possible faults of each API. Admin APIs get none, because tests use them for setup and assertions. Add new APIs
 * at the end, so that each seed keeps its faults.
 */
const FAULTS_BY_API = {
  Produce: { isFrequent: true, errors: PRODUCE_ERRORS, faults: LEADER_FAULTS },
  Fetch: { isFrequent: true, errors: LEADER_ERRORS, faults: LEADER_FAULTS },
  ListOffsets: { isFrequent: false, errors: LEADER_ERRORS, faults: [] },
  Metadata: { isFrequent: false, errors: [], faults: [] },
  FindCoordinator: { isFrequent: false, errors: ['COORDINATOR_NOT_AVAILABLE'], faults: [] },
  JoinGroup: { isFrequent: false, errors: LOADING_ERRORS, faults: [] },
  SyncGroup: { isFrequent: false, errors: COORDINATOR_ERRORS, faults: [] },
  Heartbeat: { isFrequent: true, errors: COORDINATOR_ERRORS, faults: MEMBER_FAULTS },
  ConsumerGroupHeartbeat: { isFrequent: true, errors: LOADING_ERRORS, faults: MEMBER_FAULTS },
  OffsetFetch: { isFrequent: false, errors: LOADING_ERRORS, faults: [] },
  OffsetCommit: { isFrequent: true, errors: LOADING_ERRORS, faults: MEMBER_FAULTS },
  InitProducerId: { isFrequent: false, errors: ['COORDINATOR_LOAD_IN_PROGRESS'], faults: [] },
  AddPartitionsToTxn: { isFrequent: true, errors: TRANSACTION_ERRORS, faults: TRANSACTION_FAULTS },
  AddOffsetsToTxn: { isFrequent: true, errors: TRANSACTION_ERRORS, faults: TRANSACTION_FAULTS },
  TxnOffsetCommit: { isFrequent: true, errors: LOADING_ERRORS, faults: MEMBER_FAULTS },
  EndTxn: { isFrequent: true, errors: TRANSACTION_ERRORS, faults: TRANSACTION_FAULTS },
  ShareGroupHeartbeat: { isFrequent: false, errors: LOADING_ERRORS, faults: ['moveCoordinator'] },
  ShareFetch: { isFrequent: true, errors: ['SHARE_SESSION_NOT_FOUND'], faults: [...LEADER_FAULTS, 'moveCoordinator'] },
  ShareAcknowledge: { isFrequent: true, errors: ['SHARE_SESSION_NOT_FOUND'], faults: LEADER_FAULTS }
} as const

type ChaosApi = keyof typeof FAULTS_BY_API

/** One fault, injected at the `nth` request of an API, counted from 1 over all clients and brokers. */
export type ChaosFault = { readonly api: ChaosApi; readonly nth: number } & (
  | { readonly fault: 'error'; readonly error: (typeof FAULTS_BY_API)[ChaosApi]['errors'][number] }
  | { readonly fault: 'delay' | 'throttle'; readonly ms: number }
  | { readonly fault: 'disconnect' | 'dropResponse' | 'rebalance' | 'moveLeader' | 'moveCoordinator' | 'crash' }
)

/** Faults must not exhaust a client's retries. KafkaJS has the lowest default among the clients, five retries. */
export const FAULTS_PER_API_MAX = 3
const DELAY_MS_MAX = 300
/**
 * A frequently called API gets faults only in its first N requests. Each run picks N from this list; a small N suits
 * short tests.
 */
const REQUEST_LIMITS = [8, 32, 32, 256]
const RARE_API_LIMIT = 6

/** Generates a schedule from the seed alone. A run skips faults that it does not reach, or that do not apply. */
export function scheduleOf(seed: number): ChaosFault[] {
  const prng = new SeededPrng(seed)
  const limit = prng.pick(REQUEST_LIMITS)
  return (Object.keys(FAULTS_BY_API) as ChaosApi[]).flatMap(api => {
    const { isFrequent } = FAULTS_BY_API[api]
    const count = isFrequent ? 1 + prng.below(FAULTS_PER_API_MAX) : Number(prng.chance(1 / 3))
    // Pick request numbers log-uniformly, because every test has early requests, and few have late ones.
    const position = (): number => Math.floor(((isFrequent ? limit : RARE_API_LIMIT) + 1) ** (prng.u32() / 2 ** 32))
    const positions = [...new Set(Array.from({ length: count }, position))].sort((a, b) => a - b)
    return positions.map(nth => faultAt(api, nth, prng))
  })
}

function kindsOf(api: ChaosApi): ChaosFault['fault'][] {
  const { errors, faults } = FAULTS_BY_API[api]
  return [...NETWORK_FAULTS, ...faults, ...(errors.length > 0 ? (['error'] as const) : [])]
}

function faultAt(api: ChaosApi, nth: number, prng: SeededPrng): ChaosFault {
  // Double the weight of `dropResponse`, the only fault that hides a request's outcome from the client.
  const fault = prng.pick([...kindsOf(api), 'dropResponse'] as const)
  if (fault === 'error') return { api, nth, fault, error: prng.pick(FAULTS_BY_API[api].errors) }
  if (fault === 'delay' || fault === 'throttle') return { api, nth, fault, ms: 1 + prng.below(DELAY_MS_MAX) }
  return { api, nth, fault }
}

/** Throws for an invalid fault, so that a typo in an edited schedule cannot make the test pass. */
export function checkSchedule(schedule: readonly ChaosFault[]): void {
  const usedRequests = new Set<string>()
  for (const entry of schedule) {
    const request = `${entry.api} ${entry.nth}`
    const problem = usedRequests.has(request) ? 'another fault has the same api and nth' : problemOf(entry)
    if (problem !== null) throw new TypeError(`invalid fault ${printFault(entry)}: ${problem}`)
    usedRequests.add(request)
  }
}

function problemOf(entry: ChaosFault): string | null {
  const { api, nth } = entry
  if (!Object.hasOwn(FAULTS_BY_API, api)) return `api must be one of ${Object.keys(FAULTS_BY_API).join(', ')}`
  if (!Number.isSafeInteger(nth) || nth < 1) return 'nth must be a positive integer'
  if (!kindsOf(api).includes(entry.fault)) return `fault must be one of ${kindsOf(api).join(', ')}`
  const knownFields = ['api', 'nth', 'fault']
  if (entry.fault === 'error') {
    const errors: readonly string[] = FAULTS_BY_API[api].errors
    if (!errors.includes(entry.error)) return `error must be one of ${errors.join(', ')}`
    knownFields.push('error')
  }
  if (entry.fault === 'delay' || entry.fault === 'throttle') {
    if (!Number.isSafeInteger(entry.ms) || entry.ms < 1) return 'ms must be a positive integer'
    knownFields.push('ms')
  }
  const unknownField = Object.keys(entry).find(key => !knownFields.includes(key))
  return unknownField === undefined ? null : `unknown field ${unknownField}`
}

/** Formats a fault as a JavaScript literal. */
export function printFault(fault: ChaosFault): string {
  return inspect(fault, { breakLength: Number.POSITIVE_INFINITY })
}
