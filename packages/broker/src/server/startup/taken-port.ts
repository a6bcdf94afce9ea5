// Reclaims a client port that another broker on this machine has opened as its unused default inter-broker port.
import type { Clock } from '@streambus/base'
import { PORT_GIVEN, PORT_WANTED } from '../../rpc/port-release.ts'

const RESPONSE_TIMEOUT_MS = 500

interface ListenError extends NodeJS.ErrnoException {
  readonly address?: string
  readonly port?: number
}

/** Calls `listen`, and retries once if the port was in use and its holder has released it. */
export async function listenOrReclaim<T>(listen: () => Promise<T>, clock: Clock): Promise<T> {
  try {
    return await listen()
  } catch (error) {
    if (!(await isGiven(error as ListenError, clock))) throw error
    return listen()
  }
}

async function isGiven({ code, address = '', port }: ListenError, clock: Clock): Promise<boolean> {
  if (code !== 'EADDRINUSE' || port === undefined) return false
  const { plainSockets, whoIsAt } = await import('@streambus/raft/network')
  const host = ['', '0.0.0.0', '::'].includes(address) ? '127.0.0.1' : address
  const request = whoIsAt(`${host}:${port}`, plainSockets(), PORT_WANTED).then(
    ({ greeting }) => greeting === PORT_GIVEN,
    () => false
  )
  return Promise.race([
    request,
    new Promise<false>(resolve => void clock.after(RESPONSE_TIMEOUT_MS, () => resolve(false)))
  ])
}
