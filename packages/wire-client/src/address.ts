// Parses and formats broker addresses such as `host:port`, IPv6 included.
export interface Address {
  readonly host: string
  readonly port: number
}

export const DEFAULT_PORT = 9092
const LOOPBACK = '127.0.0.1'
/** Wildcard bind addresses, as shown by logs and `ss`. As a destination they mean this machine. */
const ANY_HOST: ReadonlyMap<string, string> = new Map([
  ['*', LOOPBACK],
  ['0.0.0.0', LOOPBACK],
  ['::', '::1']
])

/** `host:port`, with brackets around an IPv6 host. */
export function formatAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

/**
 * Parses broker addresses: `host:port`, `host`, `:port`, `port`, IPv6 with or without brackets, with an optional
 * NAME:// prefix and trailing slash; several separated by commas or spaces. The port defaults to `defaultPort`. Throws
 * a TypeError that quotes the part it cannot read.
 */
export function parseBootstrap(text: string, defaultPort: number = DEFAULT_PORT): Address[] {
  const addresses = text
    // Split on quotes too, because Docker does not strip them from the values of an env file.
    .split(/[\s,;"']+/)
    .filter(part => part !== '')
    .map(part => parseAddress(part, defaultPort))
  if (addresses.length === 0) throw new TypeError('the address is empty; expected HOST:PORT[,HOST:PORT…]')
  return addresses
}

const ADDRESS_PATTERN =
  /^(?:([a-z][\w+.-]*):\/\/)?(?:\[((?=[^\]]*:)[0-9a-f:.]+(?:%[\w.-]+)?)\]|([^\s:/[\]@?#]*))(?::(\d{1,5}))?\/?$/i
const BARE_IPV6 = /^[0-9a-f]*:[0-9a-f]*:[0-9a-f:.]*$/i
/** After an IPv6 address without brackets, this suffix is ambiguous: a port, or the address's last group. */
const MAYBE_PORT = /:\d{4,5}$/
/** An HTTPS URL is not a Kafka address; TLS for Kafka ports is set in the client settings. */
const TLS_SCHEME = /^https$/i

function parseAddress(text: string, defaultPort: number): Address {
  if (BARE_IPV6.test(text) && !MAYBE_PORT.test(text)) return { host: normalizeHost(text), port: defaultPort }
  const [, scheme = '', v6, name = '', port] = ADDRESS_PATTERN.exec(/^\d+$/.test(text) ? `:${text}` : text) ?? []
  const address = { host: normalizeHost(v6 ?? name), port: port === undefined ? defaultPort : Number(port) }
  const hasHostOrPort = v6 !== undefined || name !== '' || port !== undefined
  if (!hasHostOrPort || address.port < 1 || address.port > 65_535) {
    throw new TypeError(
      `'${text}' is not HOST:PORT with a port of 1 … 65535, such as 127.0.0.1:${defaultPort} or [::1]:${defaultPort}`
    )
  }
  if (TLS_SCHEME.test(scheme)) {
    throw new TypeError(`'${text}' is an HTTPS URL; expected the Kafka port`)
  }
  return address
}

/** Lowercases a host name, and maps an empty or wildcard host to the loopback address. */
function normalizeHost(host: string): string {
  const lowerHost = host.toLowerCase()
  return lowerHost === '' ? LOOPBACK : (ANY_HOST.get(lowerHost) ?? lowerHost)
}
