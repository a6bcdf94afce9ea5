// Sends the requests of simulated clients to the simulated broker, with the network faults of the run's swarm.
import { type ApiSchema, encodeRequestFrame, type Input } from '@streambus/protocol'
import { type NetworkFaults, SimNetwork } from './kit/network.ts'
import type { Random } from './kit/random.ts'
import type { Timeline } from './kit/timeline.ts'
import type { SimBroker } from './sim-broker.ts'
import type { Swarm } from './swarm.ts'
import type { Trace } from './trace.ts'

export interface Sending<Req, Res> {
  readonly from: string
  readonly api: ApiSchema<Req, Res>
  readonly version: number
  readonly body: Input<Req>
  readonly timeoutMs: number
  /** See SimRequest. */
  readonly done: (response: Res | null) => void
  /** Duplicates are the client's retries on a new connection: see SimRequest's `retry`. Default: `race`. */
  readonly isOnOneConnection?: boolean
}

export interface BrokerClientOptions {
  readonly timeline: Timeline
  readonly broker: SimBroker
  readonly random: Random
  readonly swarm: Swarm
  readonly trace: Trace
}

export class BrokerClient {
  readonly #options: BrokerClientOptions
  readonly #network: SimNetwork
  #sendings = 0

  constructor(options: BrokerClientOptions) {
    const { rates } = options.swarm
    this.#options = options
    const faults = {
      latencyMs: latencyAt(rates.delay),
      loss: 0.05 * rates.loss,
      duplication: 0.1 * rates.duplicate,
      lateDuplication: 0.05 * rates['late-duplicate']
    }
    this.#network = new SimNetwork({ ...options, faults })
  }

  /** Ends all network faults. */
  heal(): void {
    this.#network.heal({ latencyMs: latencyAt(0) })
  }

  send<Req, Res>({ from, api, version, body, timeoutMs, done, isOnOneConnection }: Sending<Req, Res>): void {
    const { broker, trace } = this.#options
    const frame = Buffer.concat(encodeRequestFrame({ api, version, correlationId: 1, clientId: from, body })).subarray(
      4
    )
    const sending = ++this.#sendings
    const request = { from, sending, api: api as unknown as ApiSchema<never, unknown>, version, body }
    this.#network.request<Res>({
      timeoutMs,
      done,
      duplicates: isOnOneConnection === true ? 'retry' : 'race',
      serve(respond, isDuplicate) {
        if (isDuplicate) trace.add(`${from} repeats ${api.name}`)
        broker.execute(frame, request, response => respond(response as Res | null))
      },
      onLost: what => trace.add(what === 'request' ? `${from} loses ${api.name}` : `${from} never gets the answer`)
    })
  }
}

function latencyAt(rate: number): NetworkFaults['latencyMs'] {
  return random => {
    const quick = random.between(1, 3)
    const slow = random.chance(0.1 * rate) ? random.between(10, 4_000) : random.between(0, 20)
    return rate === 0 ? quick : quick + slow
  }
}
