// How brokers reach each other: with TLS when their cluster has an authority.
import type { Clock, Disk } from '@streambus/base'
import type { KeyAndCertificate } from '@streambus/base/certificates'
import type { OnRefused, Sockets } from '@streambus/raft/network'
import type { Config } from '../config/load.ts'

export interface PeerSocketsOptions {
  readonly disk: Disk
  readonly clock: Clock
  /** Another broker speaks no TLS, or belongs to another authority. */
  readonly onRefused?: OnRefused
}

/** Each broker makes its certificate, and a new one before it runs out. Rejects with a sentence for the operator. */
export async function peerSockets(
  { values }: Pick<Config, 'values'>,
  { disk, clock, onRefused }: PeerSocketsOptions
): Promise<Sockets> {
  const { plainSockets, tlsSockets } = await import('@streambus/raft/network')
  if (values['cluster.ssl.ca.location'] === '') return plainSockets()
  const { peerCertificate, peerIdOf } = await import('@streambus/base/certificates')
  const { readClusterCa } = await import('../security/tls/cluster-ca.ts')
  const { certificate, key, chain } = readClusterCa(disk, values, clock.wallMs())
  let own: KeyAndCertificate | null = null
  const now = (): number => clock.wallMs()
  const isMember = (shown: Parameters<typeof peerIdOf>[0]): boolean =>
    peerIdOf(shown, { authority: certificate, nowMs: now() }) !== null
  return tlsSockets(() => {
    own = peerCertificate(own, {
      authority: { certificate, key },
      brokerId: values['node.id'],
      hosts: [],
      nowMs: now()
    })
    return { key: own.key, cert: own.certificate, ca: chain, isMember }
  }, onRefused)
}
