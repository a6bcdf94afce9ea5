// Creates the inter-broker sockets: mutual TLS if the cluster has a CA, otherwise plain TCP.
import type { Clock, Disk } from '@streambus/base'
import type { KeyAndCertificate } from '@streambus/base/certificates'
import type { Sockets, TlsErrorListener } from '@streambus/raft/network'
import type { Config } from '../config/load.ts'

export interface PeerSocketsOptions {
  readonly disk: Disk
  readonly clock: Clock
  /** Called when a peer does not use TLS, or its certificate is from another CA. */
  readonly onTlsError?: TlsErrorListener
}

/** With TLS, each broker issues and renews its own certificate. Rejects with an error message for the operator. */
export async function peerSockets(
  { values }: Pick<Config, 'values'>,
  { disk, clock, onTlsError: onRefused }: PeerSocketsOptions
): Promise<Sockets> {
  const { plainSockets, tlsSockets } = await import('@streambus/raft/network')
  if (values['cluster.ssl.ca.location'] === '') return plainSockets()
  const { peerCertificate, peerIdOf } = await import('@streambus/base/certificates')
  const { readClusterCa } = await import('../security/tls/cluster-ca.ts')
  const { certificate, key, chain: initialChain } = readClusterCa(disk, values, clock.wallMs())
  let chain = initialChain
  /** A renewed CA has the same key. Any other change needs a restart. */
  const reloadChain = (): void => {
    try {
      const current = readClusterCa(disk, values, clock.wallMs())
      if (current.key === key) chain = current.chain
    } catch {
      // The chain in memory is still the best one.
    }
  }
  let credentials: KeyAndCertificate | null = null
  const now = (): number => clock.wallMs()
  const isMember = (remoteCertificate: Parameters<typeof peerIdOf>[0]): boolean =>
    peerIdOf(remoteCertificate, { authority: certificate, nowMs: now() }) !== null
  return tlsSockets(() => {
    const previous = credentials
    credentials = peerCertificate(credentials, {
      authority: { certificate, key },
      brokerId: values['node.id'],
      hosts: [],
      nowMs: now()
    })
    if (previous !== null && previous !== credentials) reloadChain()
    return { key: credentials.key, cert: credentials.certificate, ca: chain, isMember }
  }, onRefused)
}
