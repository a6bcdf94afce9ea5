// Entry point for an application that runs the Raft driver itself: exports the TCP transport.

export { greet, type OnRefused, type Welcome, whoIsAt } from './deprecated.ts'
export type { HandshakeResponse } from './transport/handshake.ts'
export { connectToPeer, identifyPeer } from './transport/handshake.ts'
export {
  plainSockets,
  type Socket,
  type Sockets,
  type TlsErrorListener,
  type TlsFiles,
  tlsSockets
} from './transport/sockets.ts'
export { type Caller, TcpTransport } from './transport/tcp-transport.ts'
