// Takes the correlation id from an admin request, or creates one if it has none.
import type { Prng } from '@streambus/base'

/** Letters, digits and common separators, which are safe in headers, log lines and queries. */
const ACCEPTED = /^[A-Za-z0-9._:-]{1,64}$/

/** The caller's correlation id if it is valid, otherwise a new one of 8 hexadecimal digits. */
export function correlationId(header: string | readonly string[] | undefined, prng: Prng): string {
  if (typeof header === 'string' && ACCEPTED.test(header)) return header
  return prng.u32().toString(16).padStart(8, '0')
}
