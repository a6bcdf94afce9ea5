// Parses listener addresses and the addresses that are advertised to clients.
export interface Address {
  readonly host: string
  readonly port: number
}

/** A listener's address. An empty host binds all IPv4 and IPv6 interfaces, and port 0 picks a free port. */
export interface ListenerAddress extends Address {
  readonly name: string
}

/** The port follows the last colon, because Kafka also accepts IPv6 addresses without brackets. */
const HOST_PORT = /^(.*):(\d{1,5})\/?$/s
const IPV6 = /^[0-9A-Fa-f.]*(?::[0-9A-Fa-f.]*){2,}(?:%[\w.-]+)?$/
const HOST_NAME = /^[^:/[\]\s]*$/
const NAMED_ADDRESS = /^([A-Za-z][\w.-]*):\/\/(.*)$/s
const PORT_MAX = 65_535
/** The wildcard bind addresses. */
const WILDCARD_HOSTS: ReadonlySet<string> = new Set(['', '0.0.0.0', '::', '0:0:0:0:0:0:0:0'])

/** True for addresses that only this machine reaches. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(\.\d{1,3}){3}$/.test(host)
}

/** Parses `host:port`, `[v6]:port`, `:port`, `*:port` or a port alone. The last three mean all interfaces. */
export function parseAddress(text: string): Address | null {
  const [, hostText = '', port = ''] = HOST_PORT.exec(/^\d{1,5}$/.test(text) ? `:${text}` : text) ?? []
  const host = hostText.replace(/^\[(.+:.+|::)\]$/, '$1')
  if (port === '' || Number(port) > PORT_MAX || !(IPV6.test(host) || HOST_NAME.test(host))) return null
  return { host: host === '*' ? '' : host, port: Number(port) }
}

/** Parses `NAME://address`, or an address alone. The scheme of an HTTP listener is returned as its name. */
export function parseListener(text: string): ListenerAddress | null {
  const [, name = 'PLAINTEXT', hostAndPort = text] = NAMED_ADDRESS.exec(text) ?? []
  const address = parseAddress(hostAndPort)
  return address && { name: name.toUpperCase(), ...address }
}

/** Replaces the port in a text that `parseListener` accepts. */
export function withListenerPort(text: string, port: number): string {
  return text.replace(/\d+\/?$/, String(port))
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
  /** Error text that names a controller listener with TLS or SASL, or null if there is no such listener. */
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
  readonly excludedNames: ReadonlySet<string>
  /** Whether `advertised.listeners` is a default. It then applies only to listeners with the same name and port. */
  readonly isPreset: boolean
}

/** Parses and validates the three listener settings together. Appends errors to `problems`. */
export function parseListeners(
  settings: ListenerSettings,
  { excludedNames, isPreset }: ListenerRules,
  problems: string[]
): ParsedListeners {
  const isClientListener = ({ name }: ListenerAddress): boolean => !excludedNames.has(name)
  const allListeners = parseAll('listeners', settings.listeners, problems)
  const listeners = allListeners.filter(isClientListener)
  const allAdvertised = parseAll('advertised.listeners', settings['advertised.listeners'], problems).filter(
    isClientListener
  )
  const matchesListener = ({ name, port }: ListenerAddress): boolean =>
    listeners.some(listener => listener.name === name && listener.port === port)
  const advertised = isPreset ? allAdvertised.filter(matchesListener) : allAdvertised
  if (settings.listeners.length === 0) problems.push('listeners is empty: set at least one, NAME://host:port')
  const protocols = protocolsOf(settings['listener.security.protocol.map'], listeners, problems)
  checkPorts(listeners, problems)
  for (const { name } of advertised) {
    if (listeners.some(listener => listener.name === name)) continue
    problems.push(`advertised.listeners has ${name}, which is not in listeners: add it there, or remove it here`)
  }
  const controllerListener = allListeners.find(({ name }) => excludedNames.has(name))
  // A broker-only node names the controller listener without opening it. As in Kafka, a controller listener that is
  // missing from the protocol map uses PLAINTEXT.
  const controllers = [...excludedNames].map(name => ({ name, host: '', port: 0 }))
  const controllerProtocols = protocolsOf(settings['listener.security.protocol.map'], controllers, [])
  const securedIndex = controllerProtocols.findIndex(protocol => protocol !== 'PLAINTEXT')
  return {
    listeners,
    protocols,
    advertised: listeners.map(listener => advertisedFor(listener, advertised, problems)),
    controller: controllerListener ?? null,
    securedController:
      securedIndex < 0
        ? null
        : `listener ${controllers[securedIndex]?.name} requires ${controllerProtocols[securedIndex]}`
  }
}

function advertisedFor(listener: ListenerAddress, advertised: readonly ListenerAddress[], problems: string[]): Address {
  const advertisedEntry = advertised.find(({ name }) => name === listener.name)
  const { name, host, port } = advertisedEntry ?? listener
  if (!WILDCARD_HOSTS.has(host)) return { host, port }
  if (advertisedEntry !== undefined && host !== '') {
    problems.push(
      `advertised.listeners has ${name}://${host}:${port}, an address that clients cannot connect to: use a host ` +
        'name or address that they can reach, or remove the entry'
    )
  }
  // An empty host advertises the address that the client connected to.
  return { host: '', port }
}

function parseAll(setting: string, texts: readonly string[], problems: string[]): ListenerAddress[] {
  const listeners: ListenerAddress[] = []
  for (const text of texts) {
    const address = parseListener(text)
    if (address === null) {
      problems.push(
        `${setting} has "${text}": must be NAME://host:port, such as PLAINTEXT://127.0.0.1:9092; port 0 … 65535`
      )
    } else if (listeners.some(listener => listener.name === address.name)) {
      problems.push(`${setting} has ${address.name} twice: give each listener a unique name`)
    } else listeners.push(address)
  }
  return listeners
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
  const protocolByName = new Map<string, Protocol>(PROTOCOLS.map(name => [name, name]))
  for (const entry of map) {
    const [name = '', protocol = ''] = entry.split(':').map(part => part.trim().toUpperCase())
    if (isProtocol(protocol)) protocolByName.set(name, protocol)
    else
      problems.push(`listener.security.protocol.map has "${entry}": must be NAME:PROTOCOL with ${PROTOCOLS.join(', ')}`)
  }
  return listeners.map(({ name }) => {
    const protocol = protocolByName.get(name)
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
  const seenAddresses = new Set<string>()
  for (const { name, host, port } of listeners) {
    const address = `${host}:${port}`
    if (port !== 0 && seenAddresses.has(address))
      problems.push(`listeners has ${address} twice, again for ${name}: give it another port`)
    seenAddresses.add(address)
  }
}

/** `host:port`, with an IPv6 host in brackets. */
export function addressText(address: { readonly host: string; readonly port: number } | undefined): string {
  if (address === undefined) return 'no listener'
  return address.host.includes(':') ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`
}

/** The URL of an HTTP port, for a client on the broker's machine. */
export function localUrlOf({ host, port, isTls }: Address & { readonly isTls?: boolean }): string {
  const name = ['', '0.0.0.0', '::'].includes(host) ? 'localhost' : host
  return `${isTls ? 'https' : 'http'}://${name.includes(':') ? `[${name}]` : name}:${port}`
}
