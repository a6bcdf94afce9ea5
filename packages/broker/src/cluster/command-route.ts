// Routes commands to the active controller, which may be this broker.
import { type Clock, delayMsAt, isFaultAt, mark } from '@streambus/base'
import { backoffMs, Sleeper } from '@streambus/base/scheduling'
import { ProposalRefused } from '../controller/quorum/metadata-stream.ts'
import { PeerCallFailed, type PeerId } from '../rpc/peer-calls.ts'
import type { RpcEnvelope } from '../rpc/rpc.ts'
import { RPCS, type RpcHandlers, type RpcName, type RpcRequest } from '../rpc/table.ts'

/** The longest retry backoff. A controller election usually takes a fraction of a second. */
const RETRY_MS_MAX = 50
/** The timeout of an idempotent command's first attempt, whose request or response may be lost. It then doubles. */
const FIRST_ATTEMPT_MS = 3_000
/** How often a pending command checks that its controller is still the active one. */
const FAILOVER_POLL_MS = 250

export interface CommandRouteOptions {
  readonly clock: Clock
  /** This broker is the active controller. */
  readonly isLocalController: () => boolean
  /** Returns the remote active controller, or null if none is known. */
  readonly leader: () => PeerId | null
  readonly call: (
    controllerId: PeerId,
    name: RpcName,
    args: Readonly<RpcRequest<RpcName>>,
    timeoutMs: number
  ) => Promise<RpcEnvelope>
  /** Resolves when this broker has applied the metadata log up to `index`. */
  readonly reached: (index: number) => Promise<void>
  readonly timeoutMs: () => number
}

type Command = (...args: never[]) => Promise<unknown>

export class CommandRoute {
  readonly #options: CommandRouteOptions
  readonly #sleeper: Sleeper

  constructor(options: CommandRouteOptions) {
    this.#options = options
    this.#sleeper = new Sleeper(options.clock)
  }

  /** Rejects the commands that are waiting for a controller. */
  stop(): void {
    this.#sleeper.stop()
  }

  /** Wraps the named commands of `target`. They run locally on the active controller, and are RPCs on other brokers. */
  wrap<Name extends RpcName, T extends RpcHandlers<Name>>(target: T, names: readonly Name[]): Pick<T, Name> {
    const entries = names.map(name => {
      const command: Command = target[name]
      const run = (...args: RpcRequest<RpcName>): Promise<unknown> =>
        this.#execute(name, args, () => command.apply(target, args as never[]))
      return [name, run]
    })
    return Object.fromEntries(entries) as Pick<T, Name>
  }

  /**
   * Rejects with ProposalRefused if no controller responds in time. A command whose response was lost may have been
   * executed, so only idempotent commands are retried.
   */
  async #execute(name: RpcName, args: RpcRequest<RpcName>, runLocally: () => Promise<unknown>): Promise<unknown> {
    const { clock, isLocalController, leader, reached, timeoutMs } = this.#options
    const deadlineMs = clock.monotonicMs() + timeoutMs()
    let attemptMs = RPCS[name].isIdempotent ? FIRST_ATTEMPT_MS : Number.POSITIVE_INFINITY
    for (let attempt = 0; ; attempt++) {
      if (isLocalController()) return runLocally()
      const controllerId = leader()
      const remainingMs = deadlineMs - clock.monotonicMs()
      if (remainingMs <= 0) throw new ProposalRefused('NOT_CONTROLLER', 'there is no active controller')
      if (controllerId !== null) {
        try {
          const delayMs = delayMsAt('a command to the controller is delayed')
          if (delayMs > 0) await this.#sleeper.sleep(delayMs)
          const { answer, index } = await this.#call(controllerId, name, args, Math.min(remainingMs, attemptMs))
          if (isFaultAt('the response of the controller is lost')) throw new PeerCallFailed('unknown', 'no response')
          await reached(index)
          return answer
        } catch (error) {
          if (!(error instanceof PeerCallFailed)) throw error
          const { reason, message } = error
          if (reason === 'unknown' && leader() === controllerId) attemptMs *= 2
          const isFinal = !RPCS[name].isIdempotent || clock.monotonicMs() >= deadlineMs
          if (reason === 'unknown' && isFinal) throw new ProposalRefused('NOT_CONTROLLER', message)
          if (reason === 'KAFKA_STORAGE_ERROR' || reason === 'UNSUPPORTED_VERSION')
            throw new ProposalRefused(reason, message)
          if (!['unknown', 'unreachable', 'NOT_CONTROLLER'].includes(reason)) throw error
        }
      }
      await this.#sleeper.sleep(backoffMs(attempt, RETRY_MS_MAX))
      if (this.#sleeper.isStopped) throw new ProposalRefused('NOT_CONTROLLER', 'this broker is stopping')
    }
  }

  /** Sends the RPC, and fails early on a controller failover, so that a hung controller does not block the command. */
  async #call(controllerId: PeerId, name: RpcName, args: RpcRequest<RpcName>, timeoutMs: number): Promise<RpcEnvelope> {
    const { clock, isLocalController, leader, call } = this.#options
    const failover = Promise.withResolvers<never>()
    const check = (): void => {
      if (!isLocalController() && (leader() ?? controllerId) === controllerId)
        return void (timer = clock.after(FAILOVER_POLL_MS, check))
      mark('a command outlives its controller')
      failover.reject(new PeerCallFailed('unknown', `broker ${controllerId} is no longer the active controller`))
    }
    let timer = clock.after(FAILOVER_POLL_MS, check)
    try {
      return await Promise.race([call(controllerId, name, args, timeoutMs), failover.promise])
    } finally {
      timer.cancel()
    }
  }
}
