// Handles the raw SASL tokens of clients older than Kafka 1.0, which have no request header.
import type { Authentication } from '../../security/sasl/authentication.ts'
import type { Exchange } from './exchange.ts'

/** The answer is a token, too: a refused client gets none, and its connection ends. */
export function answerRawToken(token: Buffer, authentication: Authentication, exchange: Exchange): void {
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
