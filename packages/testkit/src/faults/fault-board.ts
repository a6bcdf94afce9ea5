// Tracks injected faults in the test process, so that their hit counts are exact across brokers and restarts.
import type { AgentCommands } from '../agent/agent.ts'
import type { FaultHost, FaultRule, FaultState, RuleAction } from './fault-state.ts'
import type { LoggedRequest, RequestFaultHandle, RequestFilter, RequestLog } from './types.ts'

/** Stands for a request that names no topic. */
const NO_TOPIC = ''

/** Chooses a fault for a request. The broker does not handle the request until the promise resolves. */
type Interceptor = (request: LoggedRequest) => Promise<RuleAction | null>

export class FaultBoard {
  readonly state: FaultState = {
    version: 0,
    rules: [],
    isIntercepted: false,
    fullDisks: [],
    partitions: [],
    addresses: new Map(),
    logGeneration: 0
  }
  readonly host: FaultHost = {
    claimFaults: async (ruleIds, request) => {
      const claimedRules = this.#selectRules(ruleIds, request.topics)
      const action = await this.#interceptor?.(request)
      return action ? [...claimedRules, { ...action, id: ++this.#lastRuleId }] : claimedRules
    },
    nextFaults: async ({ nodeId, address }, version) => {
      this.state.addresses.set(nodeId, address)
      return version < this.state.version ? this.state : new Promise(resolve => this.#pendingPolls.set(nodeId, resolve))
    },
    requestLogStarted: async (nodeId, generation) => {
      if (generation === this.state.logGeneration) this.#startedLogs.push(nodeId)
    }
  }
  readonly #agents: () => readonly AgentCommands[]
  /** The hit count and limit of each active rule, by rule id. */
  readonly #hitCounters = new Map<number, { hits: number; readonly count: number }>()
  /**
   * Each broker's pending `nextFaults` long poll, by node id, so that a restarted broker's poll replaces its old one.
   */
  readonly #pendingPolls = new Map<number, (state: FaultState) => void>()
  /** The node ids of brokers that have logged a request. A restarted broker can appear once per start. */
  #startedLogs: number[] = []
  #lastRuleId = 0
  #interceptor: Interceptor | null = null

  constructor(agents: () => readonly AgentCommands[]) {
    this.#agents = agents
  }

  /** Resolves when every running broker has applied the change. */
  async change(change: Partial<FaultState>): Promise<void> {
    Object.assign(this.state, change, { version: this.state.version + 1 })
    const updates = this.#callAgents(agent => agent.setFaults(this.state))
    for (const resolve of this.#pendingPolls.values()) resolve(this.state)
    this.#pendingPolls.clear()
    await updates
  }

  async addRule(rule: RequestFilter & RuleAction, count: number): Promise<RequestFaultHandle> {
    const id = ++this.#lastRuleId
    const hitCounter = { hits: 0, count }
    this.#hitCounters.set(id, hitCounter)
    await this.change({ rules: [...this.state.rules, { ...rule, id }] })
    return {
      get hits() {
        return hitCounter.hits
      },
      clear: async () => {
        await this.#removeRule(id)
        await this.#callAgents(agent => agent.endDelays(id, false))
      }
    }
  }

  /** Passes every client request to `interceptor`, also after `clear`. */
  intercept(interceptor: Interceptor): Promise<void> {
    this.#interceptor = interceptor
    return this.change({ isIntercepted: true })
  }

  async clear(): Promise<void> {
    const lastRuleId = this.#lastRuleId
    this.#hitCounters.clear()
    await this.change({ rules: [], fullDisks: [], partitions: [] })
    await this.#callAgents(agent => agent.endDelays(lastRuleId, true))
  }

  async requests(filter: RequestFilter): Promise<RequestLog> {
    const logs = await this.#callAgents(agent => agent.requests(filter))
    const missingNodeIds = [...this.#startedLogs]
    for (const { nodeId, isStarted } of logs) {
      if (isStarted && missingNodeIds.includes(nodeId)) missingNodeIds.splice(missingNodeIds.indexOf(nodeId), 1)
    }
    const entries = logs.flatMap(log => log.entries).sort((a, b) => a.timestamp - b.timestamp)
    return Object.defineProperties(entries, {
      dropped: { value: logs.reduce((sum, { dropped }) => sum + dropped, 0) },
      missingBrokers: { value: [...new Set(missingNodeIds)].sort((a, b) => a - b) }
    }) as RequestLog
  }

  clearRequests(): Promise<void> {
    this.#startedLogs = []
    return this.change({ logGeneration: this.state.logGeneration + 1 })
  }

  /** Selects a request's faults, oldest first: at most one delay, one throttle, and one failure for each topic. */
  #selectRules(ruleIds: readonly number[], topics: readonly string[]): FaultRule[] {
    const claimedRules: FaultRule[] = []
    const unaffectedTopics = new Set(topics.length === 0 ? [NO_TOPIC] : topics)
    const isApplicable = ({ kind, topic }: FaultRule): boolean => {
      if (kind === 'delay' || kind === 'throttle') return claimedRules.every(other => other.kind !== kind)
      const isUnaffected = topic === undefined ? unaffectedTopics.size > 0 : unaffectedTopics.delete(topic)
      if (isUnaffected && (topic === undefined || kind === 'disconnect')) unaffectedTopics.clear()
      return isUnaffected
    }
    for (const rule of this.state.rules) {
      const hitCounter = this.#hitCounters.get(rule.id)
      if (hitCounter === undefined || !ruleIds.includes(rule.id) || !isApplicable(rule)) continue
      claimedRules.push(rule)
      if (++hitCounter.hits === hitCounter.count) void this.#removeRule(rule.id)
    }
    return claimedRules
  }

  #removeRule(id: number): Promise<void> {
    this.#hitCounters.delete(id)
    return this.change({ rules: this.state.rules.filter(rule => rule.id !== id) })
  }

  /** Skips a broker that exits during the call: it gets the current state when it restarts. */
  async #callAgents<T>(call: (agent: AgentCommands) => Promise<T>): Promise<T[]> {
    const results = await Promise.allSettled(this.#agents().map(call))
    return results.flatMap(result => (result.status === 'fulfilled' ? [result.value] : []))
  }
}
