// Parses admin port addresses as given with --admin. The default port is 8080.
import { type Address, type ClientSecurity, formatAddress, parseBootstrap } from '@streambus/wire-client'
import { UsageError } from './usage-error.ts'

export const ADMIN_PORT = 8080

/** An admin port's address and the credentials for it. */
export interface AdminAddress extends Address {
  /** True for HTTPS. If unset, an HTTPS port redirects the first request. */
  readonly isTls?: boolean
  /** Truststore and credentials, the same as for the broker's Kafka listeners. */
  readonly security?: ClientSecurity | null
}

/** For messages: `https://127.0.0.1:8080`. */
export function adminUrl(address: AdminAddress): string {
  return `${address.isTls === true ? 'https' : 'http'}://${formatAddress(address)}`
}

/** The path of a URL copied from a browser, such as http://127.0.0.1:8080/metrics. */
const PAGE = /(?<=^https?:\/\/[^/?#]+)\/.*$/i

/** Parses the value of --admin. Throws UsageError. */
export function adminAddress(text: string, allowed = 'HOST:PORT'): AdminAddress {
  const plain = text.trim().replace(PAGE, '')
  try {
    const [address] = parseBootstrap(plain.replace(/^https:\/\//i, ''), ADMIN_PORT)
    if (address !== undefined) return /^https:/i.test(plain) ? { ...address, isTls: true } : address
  } catch (error) {
    throw new UsageError(`--admin: ${(error as Error).message}; expected ${allowed}`)
  }
  throw new UsageError(`--admin is '${text}'; expected ${allowed}, such as 127.0.0.1:${ADMIN_PORT}`)
}
