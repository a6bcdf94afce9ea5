// The hooks and commands through which one broker applies the faults that a test has requested.
import type { Clock } from '@streambus/base'
import { type Broker, type Config, NoResponse, type TestHooks } from '@streambus/broker'
import { canReach, type FaultHost, type FaultState } from '../../faults/fault-state.ts'
import type { LoggedRequest, RequestFilter } from '../../faults/types.ts'
import type { Struct } from './api-shapes.ts'
import { DiskFiller } from './fillable-disk.ts'
import { PeerLinks } from './peer-links.ts'
import { BrokerRequestLog, RequestFaults } from './request-faults.ts'

export interface FaultAgentOptions {
  readonly config: Config
  readonly clock: Clock
  readonly host: FaultHost
  readonly state: FaultState
  readonly parts: () => Broker['parts']
}

export class FaultAgent {
  readonly hooks: TestHooks = {
    handler: handler => (request, context) => {
      const { brokerId = null } = context.session
      if (brokerId === null) return this.#requests.handle(handler, request as Struct, context)
      const isReachable = this.#links.admitFollower(brokerId, context.exchange)
      return isReachable ? handler.handle(request, context) : new NoResponse({ responses: [] }, false)
    },
    disk: disk => this.#disk.wrap(disk),
    sockets: sockets => this.#links.wrap(sockets),
    stopping: () => {
      this.#isStopping = true
      this.#requests.endDelaysUpTo(Number.POSITIVE_INFINITY)
    }
  }
  readonly commands = {
    setFaults: async (state: FaultState) => this.#apply(state),
    /** Sends the responses that this fault rule is delaying; with `andOlder`, also those of all older rules. */
    endDelays: async (ruleId: number, andOlder: boolean) =>
      andOlder ? this.#requests.endDelaysUpTo(ruleId) : this.#requests.endDelay(ruleId),
    requests: async (filter: RequestFilter) => ({ ...this.#log.read(filter), nodeId: this.#options.nodeId })
  }
  readonly #options: FaultAgentOptions & { readonly nodeId: number }
  readonly #requests: RequestFaults
  readonly #disk = new DiskFiller()
  readonly #links = new PeerLinks()
  #log = new BrokerRequestLog()
  #logGeneration = 0
  #version = -1
  #isStopping = false

  constructor(options: FaultAgentOptions) {
    this.#options = { ...options, nodeId: options.config.values['node.id'] }
    this.#requests = new RequestFaults({
      ...this.#options,
      names: topicId => options.parts()?.controller.image.topicById(topicId)?.name,
      sessionTopics: (request, context) => options.parts()?.fetchSessions.topicsOf(request, context) ?? null,
      log: entry => this.#record(entry)
    })
    this.#apply(options.state)
    void this.#pollFaults()
  }

  async #pollFaults(): Promise<void> {
    const { host, nodeId, config } = this.#options
    const address = config.cluster.advertised ?? config.values['cluster.listener']
    for (;;) {
      // The call rejects only if the test process has exited.
      const state = await host.nextFaults({ nodeId, address }, this.#version).catch(() => null)
      if (state === null || this.#isStopping) return
      this.#apply(state)
    }
  }

  #apply(state: FaultState): void {
    if (state.version <= this.#version) return
    const { nodeId, parts } = this.#options
    const isFirst = this.#version < 0
    this.#version = state.version
    this.#requests.rules = state.rules
    this.#requests.isIntercepted = state.isIntercepted
    if (state.logGeneration !== this.#logGeneration) this.#log = new BrokerRequestLog()
    this.#logGeneration = state.logGeneration
    this.#links.setUnreachable(new Map([...state.addresses].filter(([peerId]) => !canReach(state, nodeId, peerId))))
    const isFilled = state.fullDisks.some(nodeIds => nodeIds?.includes(nodeId) ?? true)
    if (isFilled === this.#disk.isFilled) return
    this.#disk.isFilled = isFilled
    if (!isFirst) parts()?.diskWatch.checkSpaceNow()
  }

  #record(entry: LoggedRequest): void {
    const { host, nodeId } = this.#options
    if (!this.#log.isStarted) host.requestLogStarted(nodeId, this.#logGeneration).catch(() => {})
    this.#log.add(entry)
  }
}
