// The TLS acceptor of a listener: holds its reloadable certificate and authenticates client certificates.
import type { X509Certificate } from 'node:crypto'
import { constants } from 'node:crypto'
import type net from 'node:net'
import tls from 'node:tls'
import type { Clock, ReadInto } from '@streambus/base'
import type { Door, HandshakeProbe, Visitor } from './acceptor.ts'
import { cipherOptions } from './cipher-suites.ts'
import { handshakeProblem, type Shown, silentRefusal } from './tls-problems.ts'
import { TlsSocket, type TlsSocketOptions, tlsStream, verifyProblem } from './tls-socket.ts'

export interface TlsAcceptorOptions {
  readonly cert?: string
  readonly key?: string
  readonly passphrase?: string
  readonly ca?: readonly string[]
  readonly clientAuth: 'none' | 'requested' | 'required'
  readonly protocols: readonly string[]
  /** In OpenSSL's or in IANA's names; empty: all that are sound. */
  readonly cipherSuites: readonly string[]
  /** The principal of a client with this certificate. Null: no mapping rule matches, and the client is rejected. */
  readonly principalOf: (certificate: X509Certificate) => string | null
}

type DoorClock = Pick<Clock, 'monotonicMs' | 'wallMs'>

/** One connection, until somebody is in. */
interface Handshake {
  readonly isOver: () => boolean
  readonly shown: () => Shown
  readonly refuse: (reason: string) => void
}

export class TlsAcceptor implements Door {
  readonly #probe: HandshakeProbe
  readonly #clock: DoorClock
  #options: TlsAcceptorOptions
  #context: tls.SecureContext

  /** Throws what OpenSSL says about key and certificates. */
  constructor(options: TlsAcceptorOptions, probe: HandshakeProbe, clock: DoorClock) {
    this.#probe = probe
    this.#clock = clock
    this.#options = options
    this.#context = contextOf(options)
  }

  /** For connections from now on. Throws like the constructor, and changes nothing then. */
  replace(options: TlsAcceptorOptions): void {
    this.#context = contextOf(options)
    this.#options = options
  }

  open(accepted: net.Socket, read: ReadInto, visitor: Visitor): net.Socket {
    return this.#receive(accepted, options => new TlsSocket(accepted, options, read), visitor)
  }

  /** The same for who reads streams, such as an HTTP server. */
  openStream(accepted: net.Socket, visitor: Visitor): net.Socket {
    return this.#receive(accepted, options => tlsStream(accepted, options), visitor)
  }

  #receive<Socket extends tls.TLSSocket>(
    { localAddress: address = '' }: net.Socket,
    make: (options: TlsSocketOptions) => Socket,
    visitor: Visitor
  ): Socket {
    const { clientAuth, principalOf, cert: certificate } = this.#options
    const beganMs = this.#clock.monotonicMs()
    let name: string | null = null
    const shown = (): Shown => ({ certificate, name, address, nowMs: this.#clock.wallMs() })
    const requestCert = clientAuth !== 'none'
    const rejectUnauthorized = clientAuth === 'required'
    const onName = (given: string): void => {
      name = given
    }
    const socket = make({ secureContext: this.#context, requestCert, rejectUnauthorized, onName })
    let isOver = false
    const end = (reason: string | null): void => {
      if (isOver) return
      isOver = true
      this.#probe.ended(reason === null ? 'success' : 'failure', this.#clock.monotonicMs() - beganMs)
      if (reason !== null) visitor.refused(reason)
    }
    socket.once('secure', () => {
      const own = requestCert ? socket.getPeerX509Certificate() : undefined
      const problem = own === undefined ? null : verifyProblem(socket)
      if (problem !== null) return end(`the client's certificate is rejected: ${problem}`)
      if (own === undefined && rejectUnauthorized) return end('the client has no certificate, but one is required')
      const principal = own === undefined ? null : principalOf(own)
      if (own !== undefined && principal === null) {
        return end("the client's certificate is rejected: its subject matches no rule of ssl.principal.mapping.rules")
      }
      end(null)
      this.#count(socket)
      visitor.entered(principal)
    })
    this.#explain(socket, {
      isOver: () => isOver,
      shown,
      refuse: reason => (isOver ? visitor.refused(reason) : end(reason))
    })
    return socket
  }

  /** The end of the connection is reported by whoever uses it; here it is explained. */
  #explain(socket: tls.TLSSocket, { isOver, shown, refuse }: Handshake): void {
    // Clients in Node.js look at the certificate on their own, and leave without a word if they do not like it.
    const hasLeftSilently = (): boolean =>
      socket.bytesRead === 0 && (isOver() || socket.getCipher()?.name !== undefined)
    socket.on('error', (error: NodeJS.ErrnoException) => {
      const isOfTls = error.code?.startsWith('ERR_SSL_') === true
      if (!isOfTls && hasLeftSilently()) refuse(silentRefusal(shown()))
      else if (isOfTls || !isOver()) refuse(handshakeProblem(error, shown()))
    })
    socket.once('end', () => {
      if (hasLeftSilently()) refuse(silentRefusal(shown()))
    })
  }

  #count(socket: tls.TLSSocket): void {
    const protocol = socket.getProtocol() ?? ''
    const { name } = socket.getCipher()
    this.#probe.connections(protocol, name, 1)
    socket.once('close', () => this.#probe.connections(protocol, name, -1))
  }
}

function contextOf({ cert, key, passphrase, ca, clientAuth, protocols, cipherSuites }: TlsAcceptorOptions) {
  return tls.createSecureContext({
    cert,
    key,
    ...(passphrase === undefined ? {} : { passphrase }),
    // As in Java, every certificate of the truststore is a trust anchor: also an intermediate CA or a leaf.
    ...(ca === undefined ? {} : { ca: [...ca], allowPartialTrustChain: true }),
    ...cipherOptions(cipherSuites, protocols),
    ...(cipherSuites.some(suite => /(^|_)DHE/.test(suite)) && { dhparam: 'auto' }),
    honorCipherOrder: true,
    // A resumed session has the certificate of its first connection, which may have been revoked or replaced since.
    secureOptions: clientAuth === 'none' ? 0 : constants.SSL_OP_NO_TICKET
  })
}
