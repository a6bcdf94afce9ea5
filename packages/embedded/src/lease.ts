// A lease is a loopback connection from an application to its broker. The broker runs while it has a lease, and the
// kernel closes the connection when either process exits, so each side detects the other's crash.
import { randomBytes, timingSafeEqual } from 'node:crypto'
import { once } from 'node:events'
import net from 'node:net'
import { type LeaseAddress, LOOPBACK } from './protocol.ts'

const SECRET_BYTES = 16
const HANDSHAKE_TIMEOUT_MS = 5_000

export interface Lease {
  /** Resolves when the broker has exited, or has confirmed `release`. */
  readonly ended: Promise<void>
  /** If this is the last lease, `ended` resolves only after the broker's shutdown. */
  release(): void
}

/** Resolves to null if no broker grants a lease at this address. */
export async function takeLease({ port, applicationSecret, brokerSecret }: LeaseAddress): Promise<Lease | null> {
  const socket = net.connect({ host: LOOPBACK, port, noDelay: true })
  const ended = new Promise<void>(resolve => socket.once('close', () => resolve()))
  socket.write(applicationSecret)
  return (await receivesSecret(socket, brokerSecret)) ? { ended, release: () => void socket.end() } : null
}

/** Counts the leases of a broker, and aborts `unused` when the last one ends. */
export class Leases {
  readonly #unused = new AbortController()
  #count = 0

  get unused(): AbortSignal {
    return this.#unused.signal
  }

  /** Adds a lease, and returns the function that ends it. */
  add(): () => void {
    let isHeld = true
    this.#count++
    return () => {
      if (isHeld && --this.#count === 0) this.#unused.abort()
      isHeld = false
    }
  }

  /** Grants leases on a free loopback port, until the broker shuts down. */
  async listen(): Promise<LeaseAddress> {
    const [applicationSecret, brokerSecret] = [newSecret(), newSecret()]
    const grant = async (socket: net.Socket): Promise<void> => {
      if (!(await receivesSecret(socket, applicationSecret)) || this.unused.aborted) return void socket.destroy()
      const end = this.add()
      socket.write(brokerSecret)
      socket.once('close', end).once('end', () => {
        end()
        // The last lease stays open until the process exits, so that the application can wait for the shutdown.
        if (!this.unused.aborted) socket.end()
      })
    }
    const server = net.createServer({ allowHalfOpen: true, noDelay: true }, socket => void grant(socket))
    await once(server.listen(0, LOOPBACK), 'listening')
    // A failed accept, as without file descriptors, must not crash the broker. The application retries.
    server.on('error', () => {})
    return { port: (server.address() as net.AddressInfo).port, applicationSecret, brokerSecret }
  }
}

function newSecret(): string {
  return randomBytes(SECRET_BYTES).toString('hex')
}

/** Closes the socket unless the peer sends exactly this secret in time. */
function receivesSecret(socket: net.Socket, secret: string): Promise<boolean> {
  const expected = Buffer.from(secret)
  let received = Buffer.alloc(0)
  return new Promise(resolve => {
    const reject = (): void => {
      socket.destroy()
      resolve(false)
    }
    const onData = (bytes: Buffer): void => {
      received = Buffer.concat([received, bytes])
      if (received.length < expected.length) return
      if (received.length > expected.length || !timingSafeEqual(received, expected)) return reject()
      socket.setTimeout(0).off('data', onData).off('end', reject)
      resolve(true)
    }
    socket.setTimeout(HANDSHAKE_TIMEOUT_MS, reject).on('error', reject).on('end', reject).on('data', onData)
  })
}
