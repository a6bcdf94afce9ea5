// Creates random ids in the format that Kafka uses.
import type { Prng } from '@streambus/base'
import { ZERO_UUID } from '@streambus/protocol'

/** A random id in Kafka's format. It is never zero and never starts with "-", which a CLI would parse as an option. */
export function randomUuid(prng: Prng): string {
  for (;;) {
    const id = Buffer.from(prng.bytes(16)).toString('base64url')
    if (id !== ZERO_UUID && !id.startsWith('-')) return id
  }
}
