// Warns of advertised addresses that cannot be reached: clients would bootstrap and then fail.
import type { Clock } from '@streambus/base'
import { type Address, addressText, isLoopback } from '../../config/listeners.ts'
import { unreachableBecause } from '../../net/reachability.ts'
import type { Log } from '../../observability/log.ts'

export interface AdvertisedListener {
  readonly name: string
  readonly listener: { readonly advertised: Address }
  /** The listener advertises a fixed host, not the address that each client connected to. */
  readonly hasAdvertisedHost: boolean
}

export interface ReachOptions {
  readonly clock: Clock
  readonly log: Log
  /** Nothing is logged once the broker is shutting down. */
  readonly isRunning: () => boolean
  /** In a container, `localhost` is not the machine that publishes the port. */
  readonly isContainer: boolean
}

export async function warnOfUnreachable(
  listeners: readonly AdvertisedListener[],
  { clock, log, isRunning, isContainer }: ReachOptions
): Promise<void> {
  for (const { name, listener, hasAdvertisedHost } of listeners) {
    if (!hasAdvertisedHost || (isContainer && isLoopback(listener.advertised.host))) continue
    const why = await unreachableBecause(listener.advertised, clock)
    if (why === null || !isRunning()) continue
    const address = addressText(listener.advertised)
    const message = `advertised address ${address} of listener ${name} cannot be reached from this machine (${why}): clients will connect and then fail; set advertised.listeners to an address they can reach`
    log.warn(message, { event: 'advertised_unreachable', listener: name, address, reason: why })
  }
}
