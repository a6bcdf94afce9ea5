// Handles the raw SASL tokens of clients older than Kafka 1.0, which have no request header.
import type { Authentication } from '../../security/sasl/authentication.ts'
import type { Exchange } from './exchange.ts'

/**
 * Handles a SASL token without a request header, as clients before Kafka 1.0 send it. The response is a raw token too,
 * so a failure can only close the connection.
 */
export function handleRawSaslToken(token: Buffer, authentication: Authentication, exchange: Exchange): void {
  exchange.holdsBack = true
  const close = (): void => exchange.close('policy', 'authentication failed')
  authentication.authenticate(Buffer.from(token)).then(outcome => {
    const reply = outcome?.reply ?? null
    if (reply === null) return close()
    const length = Buffer.alloc(4)
    length.writeInt32BE(reply.length)
    exchange.respond([length, reply])
  }, close)
}
