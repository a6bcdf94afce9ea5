// Tests whether a port speaks TLS.
import tls from 'node:tls'
import type { Clock } from '@streambus/base'
import type { Address } from '@streambus/wire-client'

/**
 * Whether a TLS server responds, regardless of its certificate. A TLS port just closes the connection on a Kafka
 * request, so only a handshake identifies it. Never rejects.
 */
export function speaksTls(
  { host, port }: Address,
  { clock, limitMs }: { readonly clock: Clock; readonly limitMs: number }
): Promise<boolean> {
  return new Promise(resolve => {
    // No data is exchanged, so the certificate need not be trusted.
    const socket = tls.connect({ host, port, rejectUnauthorized: false })
    const end = (answer: boolean): void => {
      timer.cancel()
      socket.destroy()
      resolve(answer)
    }
    const timer = clock.after(limitMs, () => end(false))
    socket.once('secureConnect', () => end(true))
    socket.on('error', (error: NodeJS.ErrnoException) => {
      // A TLS server that requires a client certificate or rejects the ciphers sends an alert.
      end(error.code?.startsWith('ERR_SSL_') === true && error.code.includes('ALERT'))
    })
  })
}
