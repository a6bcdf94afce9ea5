// Gets back a port for clients that another broker on this machine has opened for a cluster which it does not have.
import type { Clock } from '@streambus/base'
import { PORT_GIVEN, PORT_WANTED } from '../inter-broker/port-release.ts'

const ANSWER_MS_MAX = 500

interface ListenError extends NodeJS.ErrnoException {
  readonly address?: string
  readonly port?: number
}

/** Like `listen`, which is tried once more when the port was given up. */
export async function listenInstead<T>(listen: () => Promise<T>, clock: Clock): Promise<T> {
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
  const asked = whoIsAt(`${host}:${port}`, plainSockets(), PORT_WANTED).then(
    ({ greeting }) => greeting === PORT_GIVEN,
    () => false
  )
  return Promise.race([asked, new Promise<false>(resolve => void clock.after(ANSWER_MS_MAX, () => resolve(false)))])
}
