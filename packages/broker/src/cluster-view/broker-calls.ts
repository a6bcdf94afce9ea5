// Calls the view services of any broker: this broker's directly, and the others' by RPC.
import type { Clock } from '@streambus/base'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import type { OtherBrokers } from '../rpc/other-brokers.ts'
import type { RpcName } from '../rpc/table.ts'

/** The rows per RPC. RPCs share a connection with Raft heartbeats, so a message stays below about 1 MB. */
export const PAGE_ROWS = 4_000
const ROW_TEXT_LENGTH = 256

/** The weight, in rows, of an entry with this much text. Ids can have 32 KiB, and commit metadata 4 KiB. */
export function rowsOf(textLength: number): number {
  return 1 + Math.floor(textLength / ROW_TEXT_LENGTH)
}

type Handlers<Services> = { readonly [Name in keyof Services]: (...request: never[]) => Promise<unknown> }

export interface BrokerCallsOptions<Services> {
  readonly nodeId: number
  readonly clock: Clock
  /** This broker's implementation. */
  readonly local: Services
  readonly others: Pick<OtherBrokers, 'ask'>
  /** A broker that takes longer counts as missing. */
  readonly timeoutMs: number
}

export class BrokerCalls<Services extends Handlers<Services>> {
  readonly #options: BrokerCallsOptions<Services>

  constructor(options: BrokerCallsOptions<Services>) {
    this.#options = options
  }

  /** Null: the broker is down, starting or too slow, or runs a release without this RPC. */
  async call<Name extends keyof Services & RpcName>(
    brokerId: number,
    name: Name,
    ...request: Parameters<Services[Name]>
  ): Promise<Awaited<ReturnType<Services[Name]>> | null> {
    type Response = Awaited<ReturnType<Services[Name]>>
    const { nodeId, local, others, clock, timeoutMs } = this.#options
    if (brokerId === nodeId) return (await local[name](...request)) as Response
    const timeout = Promise.withResolvers<null>()
    const timer = clock.after(timeoutMs, () => timeout.resolve(null))
    try {
      return (await Promise.race([others.ask(brokerId, name, request), timeout.promise])) as Response | null
    } catch (error) {
      if (error instanceof CoordinatorError) return null
      throw error
    } finally {
      timer.cancel()
    }
  }
}
