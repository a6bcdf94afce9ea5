// Entry point for a host that drives its own node: exports the TCP transport.
export type { Welcome } from './transport/handshake.ts'
export { greet, whoIsAt } from './transport/handshake.ts'
export {
  type OnRefused,
  plainSockets,
  type Socket,
  type Sockets,
  type TlsFiles,
  tlsSockets
} from './transport/sockets.ts'
export { type Caller, TcpTransport } from './transport/tcp-transport.ts'
