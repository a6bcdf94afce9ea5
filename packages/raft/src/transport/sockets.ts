// Sockets, plain or with TLS: the only place that opens any.
import type { X509Certificate } from 'node:crypto'
import net from 'node:net'
import type { TLSSocket } from 'node:tls'

export type Socket = net.Socket

export interface Listening {
  /** As it was given, with the port that was chosen when that was 0. */
  readonly address: string
  close(): void
}

/** How connections are made; addresses are `host:port`. */
export interface Sockets {
  dial(address: string): Socket
  /** Without a host on every interface. */
  listen(address: string, accept: (socket: Socket) => void): Promise<Listening>
}

/** Both ends show a certificate that `ca` has signed: nobody else can be a member. */
export interface TlsFiles {
  readonly key: string | Buffer
  readonly cert: string | Buffer
  readonly ca: string | Buffer
  /** Whether it is that of a member. Default: it has the name by which a node is reached. */
  readonly isMember?: (certificate: X509Certificate) => boolean
}

export function plainSockets(): Sockets {
  return {
    dial: address => net.connect(remotePlaceOf(address)),
    listen: (address, accept) => listen(net.createServer(accept), address)
  }
}

/** `address`: of the other end. `error`: of OpenSSL, with its code, or that the certificate is that of no member. */
export type OnRefused = (address: string, error: NodeJS.ErrnoException) => void

/**
 * A function is asked before each connection, so that certificates can be replaced. `onRefused`: there is no
 * connection, because one end speaks no TLS, or has a certificate that the other does not trust.
 */
export function tlsSockets(given: TlsFiles | (() => TlsFiles), onRefused: OnRefused = () => {}): Sockets {
  // Loaded where it is used: most programs do without.
  const tls = process.getBuiltinModule('node:tls')
  const files = typeof given === 'function' ? given : (): TlsFiles => given
  const refuseStranger = (socket: TLSSocket, address: string): boolean => {
    const certificate = socket.getPeerX509Certificate()
    const isMember = certificate !== undefined && (files().isMember?.(certificate) ?? true)
    if (isMember) return false
    const error = new Error('the certificate does not belong to a cluster member')
    onRefused(address, error)
    socket.destroy(error)
    return true
  }
  return {
    dial(address) {
      const own = files()
      // Whoever says who is a member does not ask for names.
      const byMember = own.isMember !== undefined && { checkServerIdentity: () => undefined }
      const socket = tls.connect({ ...own, ...byMember, ...remotePlaceOf(address) })
      socket.on('error', (error: NodeJS.ErrnoException) => {
        if (OF_TLS.test(error.code ?? '')) onRefused(address, error)
      })
      return socket.on('secureConnect', () => void refuseStranger(socket, address))
    },
    listen(address, accept) {
      let used = files()
      const server = tls.createServer({ ...used, requestCert: true, rejectUnauthorized: true }, socket => {
        if (!refuseStranger(socket, socket.remoteAddress ?? '')) accept(socket)
      })
      // With the end of a handshake its address is forgotten.
      let latest = ''
      server.prependListener('connection', (socket: Socket) => {
        latest = socket.remoteAddress ?? ''
        const next = files()
        if (next.cert !== used.cert) server.setSecureContext(next)
        used = next
      })
      server.on('tlsClientError', (error: NodeJS.ErrnoException, { remoteAddress = latest }) => {
        if (OF_TLS.test(error.code ?? '')) onRefused(remoteAddress, error)
      })
      return listen(server, address)
    }
  }
}

/** Matches the codes of TLS errors, as opposed to network errors. */
const OF_TLS = /^ERR_SSL_|CERT|SELF_SIGNED|UNABLE_TO/

function listen(server: net.Server, address: string): Promise<Listening> {
  const { host, port } = placeOf(address)
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen({ port, ...(host !== '' && { host }) }, () => {
      const bound = server.address() as net.AddressInfo
      server.off('error', reject)
      // Accepting may fail for want of descriptors; the next attempt may not.
      server.on('error', () => {})
      resolve({ address: `${host}:${bound.port}`, close: () => void server.close() })
    })
  })
}

interface Place {
  /** '' where somebody only listens: every interface. */
  readonly host: string
  readonly port: number
}

/** Whether it is an address at which somebody may be reached. */
export function isRemote(address: string): boolean {
  return (parse(address)?.host ?? '') !== ''
}

function remotePlaceOf(address: string): Place {
  const place = placeOf(address)
  if (place.host === '') throw new Error(`'${address}' is not an address to connect to; expected 'host:port'`)
  return place
}

/** Throws on anything but `host:port`. */
function placeOf(address: string): Place {
  const place = parse(address)
  if (place === null) throw new Error(`'${address}' is not a valid address; expected 'host:port'`)
  return place
}

/** Null for anything but `host:port`; an IPv6 host is in brackets or not. */
function parse(address: string): Place | null {
  const at = address.lastIndexOf(':')
  const port = Number(address.slice(at + 1))
  const host = address.slice(0, Math.max(at, 0)).replace(/^\[(.*)\]$/, '$1')
  return at < 0 || !Number.isInteger(port) || port < 0 || port > 65_535 ? null : { host, port }
}
