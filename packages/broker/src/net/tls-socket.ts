// Server-side TLS sockets, which either read into the caller's buffer or are ordinary streams.
import type net from 'node:net'
import tls from 'node:tls'
import type { ReadInto } from '@streambus/base'
import { takeHandle } from './acceptor.ts'

export interface TlsSocketOptions {
  readonly secureContext: tls.SecureContext
  /** Requests a client certificate. `certificateVerifyError` reports whether it is valid. */
  readonly requestCert: boolean
  /** Rejects a client without a certificate during the handshake, so that it gets a TLS alert. */
  readonly rejectUnauthorized: boolean
  /** Called with the server name (SNI), if the client sends one. */
  readonly onServerName: (name: string) => void
}

/** Converts to Node's options. One certificate serves all server names. */
function nodeOptions({ onServerName, ...tlsOptions }: TlsSocketOptions): tls.TLSSocketOptions {
  return {
    ...tlsOptions,
    isServer: true,
    SNICallback(name, done) {
      onServerName(name)
      done(null)
    }
  }
}

/** Undocumented members of TLSSocket. If a Node upgrade changes them, tls-acceptor.test.ts fails. */
interface TlsSocketInternals {
  _handle: { verifyError(): NodeJS.ErrnoException | null } | null
  _tlsOptions: { readonly acceptedHandle: object | null }
  connecting: boolean
  _releaseControl(): boolean
}

/** Node's private `_wrapHandle`. For a null handle it creates an unconnected one, which fails with ordinary errors. */
type WrapHandle = (wrap: null, handle: object | null, isWriting: boolean) => object

const { _wrapHandle: wrapHandle } = tls.TLSSocket.prototype as unknown as { readonly _wrapHandle: WrapHandle }

/**
 * Node supports `onread` only on sockets that it connects itself (see `adopt`). So this socket is constructed like an
 * outgoing one, but gets the accepted socket's handle instead of a new one.
 */
export class TlsSocket extends tls.TLSSocket {
  constructor(tcpSocket: net.Socket, tlsOptions: TlsSocketOptions, onread: ReadInto) {
    const options = { ...nodeOptions(tlsOptions), allowHalfOpen: true, onread }
    super(
      undefined as unknown as net.Socket,
      { ...options, acceptedHandle: takeHandle(tcpSocket) } as tls.TLSSocketOptions
    )
    const internals = this as unknown as TlsSocketInternals
    internals.connecting = false
    // After the handshake, errors are emitted as on any other socket.
    this.once('secure', () => internals._releaseControl())
  }

  /** Called by the constructor of TLSSocket. */
  _wrapHandle(): object {
    const { _tlsOptions } = this as unknown as TlsSocketInternals
    return wrapHandle.call(this, null, _tlsOptions.acceptedHandle, false)
  }
}

/** Wraps `tcpSocket` in a TLS stream. Bytes that were read from it and unshifted are part of the handshake. */
export function tlsStream(tcpSocket: net.Socket, tlsOptions: TlsSocketOptions): tls.TLSSocket {
  const socket = new tls.TLSSocket(tcpSocket, nodeOptions(tlsOptions))
  socket.once('secure', () => (socket as unknown as TlsSocketInternals)._releaseControl())
  return socket
}

/** OpenSSL's reason why the client certificate is invalid, or null if it is valid. Call it after the handshake. */
export function certificateVerifyError(socket: tls.TLSSocket): string | null {
  const { _handle } = socket as unknown as TlsSocketInternals
  return _handle === null ? 'the connection is closed' : (_handle.verifyError()?.message ?? null)
}
