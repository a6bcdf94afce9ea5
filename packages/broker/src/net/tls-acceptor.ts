// The TLS acceptor of a listener: holds its reloadable certificate and authenticates client certificates.
import { constants, type X509Certificate } from 'node:crypto'
import type net from 'node:net'
import tls from 'node:tls'
import type { Clock, ReadInto } from '@streambus/base'
import { TlsProblem } from '../security/tls/material.ts'
import type { Acceptor, HandshakeListener } from './acceptor.ts'
import type { HandshakeReporter } from './connection-reporter.ts'
import { explainSilentClose, type HandshakeDetails, handshakeProblem } from './tls-problems.ts'
import { certificateVerifyError, TlsSocket, type TlsSocketOptions, tlsStream } from './tls-socket.ts'

export interface TlsAcceptorOptions {
  readonly cert?: string
  readonly key?: string
  readonly passphrase?: string
  readonly ca?: readonly string[]
  readonly clientAuth: 'none' | 'requested' | 'required'
  readonly protocols: readonly string[]
  /** OpenSSL or IANA names. An empty list selects the secure defaults. */
  readonly cipherSuites: readonly string[]
  /** Maps a client certificate to its principal. Returns null if no mapping rule matches, which rejects the client. */
  readonly principalOf: (certificate: X509Certificate) => string | null
}

type AcceptorClock = Pick<Clock, 'monotonicMs' | 'wallMs'>

/** The state of one connection's TLS handshake. */
interface Handshake {
  readonly isComplete: () => boolean
  readonly details: () => HandshakeDetails
  readonly reject: (reason: string) => void
}

export class TlsAcceptor implements Acceptor {
  readonly #reporter: HandshakeReporter
  readonly #clock: AcceptorClock
  #options: TlsAcceptorOptions
  #context: tls.SecureContext

  /** Throws OpenSSL's error if the key or a certificate is unusable. */
  constructor(options: TlsAcceptorOptions, reporter: HandshakeReporter, clock: AcceptorClock) {
    this.#reporter = reporter
    this.#clock = clock
    this.#options = options
    this.#context = contextOf(options)
  }

  /** Applies `options` to new connections. If it throws, as the constructor may, nothing changes. */
  replace(options: TlsAcceptorOptions): void {
    this.#context = contextOf(options)
    this.#options = options
  }

  open(tcpSocket: net.Socket, read: ReadInto, listener: HandshakeListener): net.Socket {
    return this.#handshake(tcpSocket, options => new TlsSocket(tcpSocket, options, read), listener)
  }

  /** Like `open`, for callers that read the socket as a stream, such as an HTTP server. */
  openStream(tcpSocket: net.Socket, listener: HandshakeListener): net.Socket {
    return this.#handshake(tcpSocket, options => tlsStream(tcpSocket, options), listener)
  }

  #handshake<Socket extends tls.TLSSocket>(
    { localAddress: address = '' }: net.Socket,
    createSocket: (options: TlsSocketOptions) => Socket,
    listener: HandshakeListener
  ): Socket {
    const { clientAuth, principalOf, cert: certificate } = this.#options
    const beganMs = this.#clock.monotonicMs()
    let name: string | null = null
    const details = (): HandshakeDetails => ({ certificate, name, address, nowMs: this.#clock.wallMs() })
    const requestCert = clientAuth !== 'none'
    const rejectUnauthorized = clientAuth === 'required'
    const onServerName = (serverName: string): void => {
      name = serverName
    }
    const socket = createSocket({ secureContext: this.#context, requestCert, rejectUnauthorized, onServerName })
    let isComplete = false
    const end = (reason: string | null): void => {
      if (isComplete) return
      isComplete = true
      this.#reporter.ended(reason === null ? 'success' : 'failure', this.#clock.monotonicMs() - beganMs)
      if (reason !== null) listener.rejected(reason)
    }
    socket.once('secure', () => {
      const peerCertificate = requestCert ? socket.getPeerX509Certificate() : undefined
      const problem = peerCertificate === undefined ? null : certificateVerifyError(socket)
      if (problem !== null) return end(`the client's certificate is rejected: ${problem}`)
      if (peerCertificate === undefined && rejectUnauthorized)
        return end('the client has no certificate, but one is required')
      const principal = peerCertificate === undefined ? null : principalOf(peerCertificate)
      if (peerCertificate !== undefined && principal === null) {
        return end("the client's certificate is rejected: its subject matches no rule of ssl.principal.mapping.rules")
      }
      end(null)
      this.#trackConnection(socket)
      listener.accepted(principal)
    })
    this.#reportFailures(socket, {
      isComplete: () => isComplete,
      details,
      reject: reason => (isComplete ? listener.rejected(reason) : end(reason))
    })
    return socket
  }

  /** Passes the reason for a failed handshake to `reject`. The socket's owner reports the closed connection. */
  #reportFailures(socket: tls.TLSSocket, { isComplete, details, reject }: Handshake): void {
    // Node.js clients verify the certificate after the handshake, and disconnect without an alert if they reject it.
    const hasClosedSilently = (): boolean =>
      socket.bytesRead === 0 && (isComplete() || socket.getCipher()?.name !== undefined)
    socket.on('error', (error: NodeJS.ErrnoException) => {
      const isTlsError = error.code?.startsWith('ERR_SSL_') === true
      if (!isTlsError && hasClosedSilently()) reject(explainSilentClose(details()))
      else if (isTlsError || !isComplete()) reject(handshakeProblem(error, details()))
    })
    socket.once('end', () => {
      if (hasClosedSilently()) reject(explainSilentClose(details()))
    })
  }

  #trackConnection(socket: tls.TLSSocket): void {
    const protocol = socket.getProtocol() ?? ''
    const { name } = socket.getCipher()
    this.#reporter.connections(protocol, name, 1)
    socket.once('close', () => this.#reporter.connections(protocol, name, -1))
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
    // With mTLS, disable session tickets: a resumed session could reuse a revoked or replaced certificate.
    secureOptions: clientAuth === 'none' ? 0 : constants.SSL_OP_NO_TICKET
  })
}

/** The default TLS 1.3 suites, fastest first on CPUs with AES instructions, which nearly all brokers have. */
const PREFERRED_SUITES = 'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256'
/** A pseudo cipher suite in Java's lists, which only signals secure renegotiation. */
const RENEGOTIATION_SIGNAL = 'TLS_EMPTY_RENEGOTIATION_INFO_SCSV'

/** As in Java, a protocol version is served only if the list has a suite for it. Throws TlsProblem. */
function cipherOptions(
  suites: readonly string[],
  protocols: readonly string[]
): Pick<tls.SecureContextOptions, 'ciphers' | 'minVersion' | 'maxVersion'> {
  const names = suites.filter(suite => suite !== RENEGOTIATION_SIGNAL).map(openSslName)
  const versions = (['TLSv1.2', 'TLSv1.3'] as const)
    .filter(version => protocols.length === 0 || protocols.includes(version))
    .filter(version => suites.length === 0 || names.some(name => name.startsWith('TLS_') === (version === 'TLSv1.3')))
  const [minVersion, maxVersion = minVersion] = versions
  if (minVersion === undefined) throw new TlsProblem('ssl.cipher.suites matches no version in ssl.enabled.protocols')
  const ciphers = suites.length === 0 ? `${PREFERRED_SUITES}:${tls.DEFAULT_CIPHERS}` : names.join(':')
  return { ciphers, minVersion, maxVersion }
}

/** Converts an IANA cipher suite name to OpenSSL's, such as ECDHE-RSA-AES256-GCM-SHA384. TLS 1.3 names are the same. */
function openSslName(suite: string): string {
  const [, keyExchange, cipher = ''] = /^(?:TLS|SSL)_(\w+)_WITH_(\w+)$/.exec(suite) ?? []
  const bulkCipher = cipher
    .replace(/^(AES|ARIA|CAMELLIA)_/, '$1')
    .replace('_CBC', '')
    .replace('CCM_8', 'CCM8')
    .replace('POLY1305_SHA256', 'POLY1305')
  const name =
    keyExchange === undefined
      ? suite
      : (keyExchange === 'RSA' ? bulkCipher : `${keyExchange}_${bulkCipher}`).replaceAll('_', '-')
  try {
    tls.createSecureContext({ ciphers: name })
  } catch {
    throw new TlsProblem(`ssl.cipher.suites has ${suite}, which is unknown or not supported: remove it`)
  }
  return name
}
