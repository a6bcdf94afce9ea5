// The bounded table of client accounts. An account has the counts of one client id and user on this broker.

import { crc32c } from '@streambus/base'
import type { ClientContact, ClientTopic, ClientUsage, TrafficRates } from '@streambus/diagnosis'
import { OVERFLOW_LABEL } from '@streambus/metrics'
import type { ApiTraits } from './api-traits.ts'
import { FailureRuns } from './failures.ts'
import type { RequestLatency } from './latency.ts'
import { NAME_LENGTH_MAX } from './names.ts'

/**
 * The table has three limits. Each interval ends with the ACCOUNTS_KEPT busiest accounts. Any new id may then fill it
 * up to NEW_ACCOUNTS_MAX. The rest is reserved for connections that keep their id, so a flood of ids cannot exclude
 * them.
 */
const ACCOUNTS_KEPT = 1_500
const NEW_ACCOUNTS_MAX = 1_750
export const ACCOUNTS_MAX = 2_000
/** The limits on the topics and groups of one account, and of all accounts together. */
const NAMES_PER_ACCOUNT_MAX = 500
const NAMES_MAX = 10_000
/** An account, topic or group is removed after five minutes without use. */
const IDLE_INTERVALS_MAX = 60
export const RATE_INTERVALS = 3
/** In the ranking of accounts, this many record bytes weigh as much as one request. */
const BYTES_PER_REQUEST = 16_384
/** A score keeps this share of its value in each interval, so it halves in about 35 s. */
const SCORE_DECAY = 0.9

export class Traffic {
  producedRecords = 0
  producedBytes = 0
  fetchedBytes = 0

  /** Overwrites `target` with these counts, and resets them. */
  moveTo(target: this): void {
    target.producedRecords = this.producedRecords
    target.producedBytes = this.producedBytes
    target.fetchedBytes = this.fetchedBytes
    this.producedRecords = this.producedBytes = this.fetchedBytes = 0
  }
}

export class Counts extends Traffic {
  requests = 0
  errors = 0
  throttleMs = 0
  newConnections = 0

  override moveTo(target: this): void {
    super.moveTo(target)
    target.requests = this.requests
    target.errors = this.errors
    target.throttleMs = this.throttleMs
    target.newConnections = this.newConnections
    this.requests = this.errors = this.throttleMs = this.newConnections = 0
  }
}

/** Moves `current` to the front of `recent`. Reuses the oldest entry, because a new one would survive a minor GC. */
function rotate<T extends Traffic>(current: T, recent: T[], Entry: new () => T): void {
  const entry = (recent.length === RATE_INTERVALS ? recent.pop() : undefined) ?? new Entry()
  current.moveTo(entry)
  recent.unshift(entry)
}

/** The traffic of one account in one topic. */
export class TopicUsage {
  readonly current = new Traffic()
  readonly recent: Traffic[] = []
  /** The bytes of all completed intervals. Once a full disk rejects writes, only this shows who filled it. */
  producedBytes = 0
  isProducer = false
  isConsumer = false
  idleIntervals = 0
  /** Keeps the entry while the consumer is connected, because responses in a fetch session omit an idle topic. */
  consumer: { readonly isOpen: boolean } | null = null
}

export class Account implements ClientContact {
  /** The counts of the current interval. Connections keep a reference, so the next interval reuses the object. */
  readonly current = new Counts()
  readonly topics = new Map<string, TopicUsage>()
  /** The number of intervals since each group was last used. */
  readonly groups = new Map<string, number>()
  readonly failures = new FailureRuns()
  readonly latencies = new Map<ApiTraits, RequestLatency>()
  readonly clientId: string
  readonly user: string
  readonly hash: number
  unservedIntervals: ClientContact['unservedIntervals'] = null
  /** A client that both produces and consumes counts as a producer. */
  role: ClientContact['role'] = null
  hosts: readonly string[] = []
  software: readonly string[] = []
  connections = 0
  lastError: string | null = null
  /** A decaying sum of requests and bytes, which ranks the accounts. */
  score = 0
  activeIntervals = 0
  idleIntervals = 0
  isRemoved = false
  /** When the client last closed a short connection, in monotonic time. */
  shortCloseMs = -Infinity
  /** When its last lasting connection closed. −Infinity while one is open, or if it was already making short ones. */
  lastingCloseMs = -Infinity
  readonly #recent: Counts[] = []

  constructor(clientId: string, user: string) {
    this.clientId = clientId
    this.user = user
    this.hash = crc32c(Buffer.from(keyOf(this)))
  }

  endInterval(): void {
    const { requests, producedBytes, fetchedBytes } = this.current
    const activity = requests + (producedBytes + fetchedBytes) / BYTES_PER_REQUEST + Math.min(1, this.connections)
    this.score = this.score * SCORE_DECAY + activity
    this.idleIntervals = activity > 0 ? 0 : this.idleIntervals + 1
    if (activity > 0) this.activeIntervals++
    if (this.unservedIntervals !== null) this.unservedIntervals++
    rotate(this.current, this.#recent, Counts)
    for (const [name, topic] of this.topics) {
      topic.producedBytes += topic.current.producedBytes
      rotate(topic.current, topic.recent, Traffic)
      if (topic.consumer?.isOpen === true) continue
      topic.consumer = null
      if (++topic.idleIntervals > IDLE_INTERVALS_MAX) this.topics.delete(name)
    }
    for (const [id, idleIntervals] of this.groups) {
      if (idleIntervals < IDLE_INTERVALS_MAX) this.groups.set(id, idleIntervals + 1)
      else this.groups.delete(id)
    }
  }

  /** The requests and the record bytes of the last RATE_INTERVALS intervals. */
  get recentLoad(): { readonly requests: number; readonly bytes: number } {
    const total = (name: Exclude<keyof Counts, 'moveTo'>): number => rateOf(this.#recent, name, 1)
    return { requests: total('requests'), bytes: total('producedBytes') + total('fetchedBytes') }
  }

  /** `seconds` is the length of the last RATE_INTERVALS intervals. */
  usage(broker: number, seconds: number): ClientUsage {
    const { clientId, user, hosts, software, connections } = this
    const errorsPerSecond = rateOf(this.#recent, 'errors', seconds)
    const topics = Array.from(this.topics, ([topic, { isProducer, isConsumer, recent }]): ClientTopic => {
      return { topic, isProducer, isConsumer, ...trafficRates(recent, seconds) }
    })
    return {
      clientId,
      user,
      hosts,
      software,
      brokers: [broker],
      connections,
      newConnectionsPerSecond: rateOf(this.#recent, 'newConnections', seconds),
      requestsPerSecond: rateOf(this.#recent, 'requests', seconds),
      errorsPerSecond,
      recentError: errorsPerSecond > 0 ? this.lastError : null,
      throttleMsPerSecond: rateOf(this.#recent, 'throttleMs', seconds),
      topics,
      groups: [...this.groups.keys()],
      ...trafficRates(this.#recent, seconds)
    }
  }
}

function rateOf<Name extends string>(recent: readonly Record<NoInfer<Name>, number>[], name: Name, seconds: number) {
  return recent.reduce((rate, counts) => rate + counts[name] / seconds, 0)
}

function trafficRates(recent: readonly Traffic[], seconds: number): TrafficRates {
  return {
    producedRecordsPerSecond: rateOf(recent, 'producedRecords', seconds),
    producedBytesPerSecond: rateOf(recent, 'producedBytes', seconds),
    fetchedBytesPerSecond: rateOf(recent, 'fetchedBytes', seconds)
  }
}

export class Accounts {
  /** Counts the clients that do not fit in the table. */
  readonly other = new Account(OVERFLOW_LABEL, OVERFLOW_LABEL)
  readonly #byKey = new Map([[keyOf(this.other), this.other]])
  #nameCount = 0

  all(): Account[] {
    return [...this.#byKey.values()]
  }

  find(client: Pick<Account, 'clientId' | 'user'>): Account | undefined {
    return this.#byKey.get(keyOf(client))
  }

  /** Finds or creates an account. `isEstablished` means that the connection has sent many requests with this id. */
  accountOf(client: Pick<Account, 'clientId' | 'user'>, isEstablished: boolean): Account {
    const key = keyOf(client)
    let account = this.#byKey.get(key)
    if (account === undefined && this.#byKey.size < (isEstablished ? ACCOUNTS_MAX : NEW_ACCOUNTS_MAX)) {
      account = new Account(client.clientId, client.user)
      this.#byKey.set(key, account)
    }
    return account ?? this.other
  }

  /** Marks a topic as in use. Beyond the limits, the result belongs to no account. */
  useTopic(account: Account, name: string): TopicUsage {
    let topic = account.topics.get(name)
    if (topic === undefined) {
      topic = new TopicUsage()
      if (this.#admitName(account)) account.topics.set(name, topic)
    }
    topic.idleIntervals = 0
    return topic
  }

  useGroup(account: Account, id: string): void {
    // A long id is omitted, because the ACLs could not be applied to a truncated one.
    if (account.groups.has(id) || (id.length <= NAME_LENGTH_MAX && this.#admitName(account))) account.groups.set(id, 0)
  }

  /** Removes and returns the idle and the least busy accounts. Call after each account's interval has ended. */
  evict(): Account[] {
    const accounts = this.all()
    if (accounts.length > ACCOUNTS_KEPT) accounts.sort((a, b) => b.score - a.score)
    this.#nameCount = 0
    for (const [rank, account] of accounts.entries()) {
      account.isRemoved =
        account !== this.other && (rank >= ACCOUNTS_KEPT || account.idleIntervals > IDLE_INTERVALS_MAX)
      if (account.isRemoved) this.#byKey.delete(keyOf(account))
      else this.#nameCount += account.topics.size + account.groups.size
    }
    return accounts.filter(({ isRemoved }) => isRemoved)
  }

  #admitName({ topics, groups }: Account): boolean {
    return topics.size + groups.size < NAMES_PER_ACCOUNT_MAX && this.#nameCount++ < NAMES_MAX
  }
}

/** Stored names contain no control characters. */
function keyOf({ clientId, user }: Pick<Account, 'clientId' | 'user'>): string {
  return `${user}\n${clientId}`
}
