// Parses listener addresses and recognises loopback and wildcard hosts.
/** Whether the host is a loopback name or address. */
export function isLoopback(host: string): boolean {
  const plain = host.toLowerCase().replace(/^::ffff:/, '')
  return plain === 'localhost' || plain === '::1' || /^127(\.\d{1,3}){3}$/.test(plain)
}

/** Whether the host is a wildcard bind address, which clients cannot connect to. */
export function isWildcard(host: string): boolean {
  return ['', '0.0.0.0', '::', '0:0:0:0:0:0:0:0'].includes(host)
}

/** The names and hosts in a listener list: NAME://host:port, … */
export function listenersOf(text: string): { readonly name: string; readonly host: string }[] {
  return text
    .split(',')
    .map(each => /^\s*(\w+):\/\/(?:\[([^\]]*)\]|([^:/]*)):\d+\s*$/.exec(each))
    .filter(match => match !== null)
    .map(([, name = '', v6, host = '']) => ({ name: name.toUpperCase(), host: v6 ?? host }))
}
