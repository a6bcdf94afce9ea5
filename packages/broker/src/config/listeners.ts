// Parses listener addresses and the addresses that are advertised to clients.
export interface Address {
  readonly host: string
  readonly port: number
}

/** A listener's address. An empty host means every interface, of IPv6 and IPv4; port 0 a free port. */
export interface ListenerAddress extends Address {
  readonly name: string
}

/** What follows the last colon is the port: Kafka takes IPv6 addresses without brackets, too. */
const HOST_PORT = /^(.*):(\d{1,5})\/?$/s
const IPV6 = /^[0-9A-Fa-f.]*(?::[0-9A-Fa-f.]*){2,}(?:%[\w.-]+)?$/
const HOST_NAME = /^[^:/[\]\s]*$/
const NAMED = /^([A-Za-z][\w.-]*):\/\/(.*)$/s
const PORT_MAX = 65_535
/** The wildcard bind addresses. */
const ANY_HOST: ReadonlySet<string> = new Set(['', '0.0.0.0', '::', '0:0:0:0:0:0:0:0'])

/** True for addresses that only this machine reaches. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(\.\d{1,3}){3}$/.test(host)
}

/** Reads `host:port`, `[v6]:port`, `:port`, `*:port` and a port alone; the last three are every interface. */
export function parseAddress(text: string): Address | null {
  const [, written = '', port = ''] = HOST_PORT.exec(/^\d{1,5}$/.test(text) ? `:${text}` : text) ?? []
  const host = written.replace(/^\[(.+:.+|::)\]$/, '$1')
  if (port === '' || Number(port) > PORT_MAX || !(IPV6.test(host) || HOST_NAME.test(host))) return null
  return { host: host === '*' ? '' : host, port: Number(port) }
}

export interface ListenerSettings {
  readonly listeners: readonly string[]
  readonly 'advertised.listeners': readonly string[]
  readonly 'listener.security.protocol.map': readonly string[]
}

export interface ParsedListeners {
  readonly listeners: readonly ListenerAddress[]
  /** The advertised address of each listener, by index. Port 0 means the bound port. */
  readonly advertised: readonly Address[]
  /** The security protocol of each listener, by index. */
  readonly protocols: readonly Protocol[]
  /** The first controller listener, which is excluded from `listeners`. */
  readonly controller: ListenerAddress | null
  /** Names a controller listener with TLS or SASL, and its protocol; null: there is none. */
  readonly securedController: string | null
}

/** The names in a value of `listeners`, which need not be valid. */
export function listenerNamesIn(text: string): readonly string[] {
  return text.match(/[\w.-]+(?=:\/\/)/g) ?? []
}

/** The names in `controller.listener.names`. These are not opened as client listeners. */
export function controllerListeners(kafka: ReadonlyMap<string, { readonly text: string }>): ReadonlySet<string> {
  const text = kafka.get('controller.listener.names')?.text ?? ''
  return new Set(text.split(',').map(name => name.trim().toUpperCase()))
}

export interface ListenerRules {
  /** The names of the listeners to exclude. */
  readonly without: ReadonlySet<string>
  /** Whether `advertised.listeners` is a default. It then applies only to listeners with the same name and port. */
  readonly isPreset: boolean
}

/** Reads and checks the three settings together; every problem goes to `problems`. */
export function parseListeners(
  settings: ListenerSettings,
  { without, isPreset }: ListenerRules,
  problems: string[]
): ParsedListeners {
  const isServed = ({ name }: ListenerAddress): boolean => !without.has(name)
  const opened = parseAll('listeners', settings.listeners, problems)
  const listeners = opened.filter(isServed)
  const all = parseAll('advertised.listeners', settings['advertised.listeners'], problems).filter(isServed)
  const fits = ({ name, port }: ListenerAddress): boolean =>
    listeners.some(listener => listener.name === name && listener.port === port)
  const advertised = isPreset ? all.filter(fits) : all
  if (settings.listeners.length === 0) problems.push('listeners is empty: set at least one, NAME://host:port')
  const protocols = protocolsOf(settings['listener.security.protocol.map'], listeners, problems)
  checkPorts(listeners, problems)
  for (const { name } of advertised) {
    if (listeners.some(listener => listener.name === name)) continue
    problems.push(`advertised.listeners has ${name}, which is not in listeners: add it there, or remove it here`)
  }
  const controllerListener = opened.find(({ name }) => without.has(name))
  // A node with the broker role alone names the controller listener without opening it. One that the map does not
  // have is PLAINTEXT, as in Kafka.
  const named = [...without].map(name => ({ name, host: '', port: 0 }))
  const controllerProtocols = protocolsOf(settings['listener.security.protocol.map'], named, [])
  const at = controllerProtocols.findIndex(protocol => protocol !== 'PLAINTEXT')
  return {
    listeners,
    protocols,
    advertised: listeners.map(listener => advertisedFor(listener, advertised, problems)),
    controller: controllerListener ?? null,
    securedController: at < 0 ? null : `listener ${named[at]?.name} requires ${controllerProtocols[at]}`
  }
}

function advertisedFor(listener: ListenerAddress, advertised: readonly ListenerAddress[], problems: string[]): Address {
  const explicit = advertised.find(({ name }) => name === listener.name)
  const { name, host, port } = explicit ?? listener
  if (!ANY_HOST.has(host)) return { host, port }
  if (explicit !== undefined && host !== '') {
    problems.push(
      `advertised.listeners has ${name}://${host}:${port}, an address that clients cannot connect to: use a host ` +
        'name or address that they can reach, or remove the entry'
    )
  }
  // An empty host advertises the address that the client connected to.
  return { host: '', port }
}

function parseAll(setting: string, texts: readonly string[], problems: string[]): ListenerAddress[] {
  const found: ListenerAddress[] = []
  for (const text of texts) {
    const [, name = 'PLAINTEXT', rest = text] = NAMED.exec(text) ?? []
    const address = parseAddress(rest)
    const upper = name.toUpperCase()
    if (address === null) {
      problems.push(
        `${setting} has "${text}": must be NAME://host:port, such as PLAINTEXT://127.0.0.1:9092; port 0 … 65535`
      )
    } else if (found.some(listener => listener.name === upper)) {
      problems.push(`${setting} has ${upper} twice: give each listener a unique name`)
    } else found.push({ name: upper, ...address })
  }
  return found
}

/** As in Kafka, a listener with one of these names needs no entry in the protocol map. */
const PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const

/** A Kafka security protocol. SSL means TLS. */
export type Protocol = (typeof PROTOCOLS)[number]

function isProtocol(name: string): name is Protocol {
  return PROTOCOLS.some(protocol => protocol === name)
}

/** Resolves each listener's protocol. Unused entries are allowed, because Kafka's files map every protocol. */
function protocolsOf(
  map: readonly string[],
  listeners: readonly ListenerAddress[],
  problems: string[]
): readonly Protocol[] {
  const known = new Map<string, Protocol>(PROTOCOLS.map(name => [name, name]))
  for (const entry of map) {
    const [name = '', protocol = ''] = entry.split(':').map(part => part.trim().toUpperCase())
    if (isProtocol(protocol)) known.set(name, protocol)
    else
      problems.push(`listener.security.protocol.map has "${entry}": must be NAME:PROTOCOL with ${PROTOCOLS.join(', ')}`)
  }
  return listeners.map(({ name }) => {
    const protocol = known.get(name)
    if (protocol === undefined) {
      problems.push(
        `listeners has ${name}, whose protocol is unknown: name it PLAINTEXT or add ${name}:PLAINTEXT to ` +
          'listener.security.protocol.map'
      )
    }
    return protocol ?? 'PLAINTEXT'
  })
}

function checkPorts(listeners: readonly ListenerAddress[], problems: string[]): void {
  const seen = new Set<string>()
  for (const { name, host, port } of listeners) {
    const address = `${host}:${port}`
    if (port !== 0 && seen.has(address))
      problems.push(`listeners has ${address} twice, again for ${name}: give it another port`)
    seen.add(address)
  }
}

/** `host:port`, with an IPv6 host in brackets. */
export function addressText(address: { readonly host: string; readonly port: number } | undefined): string {
  if (address === undefined) return 'no listener'
  return address.host.includes(':') ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`
}
