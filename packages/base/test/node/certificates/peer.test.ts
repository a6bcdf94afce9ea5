import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import tls from 'node:tls'
import { makeCertificate, type PeerCertificateOptions, peerCertificate, peerIdOf } from '@streambus/base/certificates'
import { expect, test } from 'vitest'

const DAY_MS = 86_400_000
const nowMs = Date.now()
const authority = makeCertificate({ commonName: 'StreamBus CA', authority: null, fromMs: nowMs, days: 3_650 })
const others = makeCertificate({ commonName: 'StreamBus CA', authority: null, fromMs: nowMs, days: 3_650 })
const options: PeerCertificateOptions = { authority, brokerId: 3, hosts: ['b3.example', '127.0.0.1', '::1'], nowMs }
const own = peerCertificate(null, options)
const idOf = ({ certificate }: typeof own, more: { authority?: string; nowMs?: number } = {}) =>
  peerIdOf(new X509Certificate(certificate), { authority: authority.certificate, nowMs, ...more })

test.each([
  ['has ten days left', { nowMs: nowMs + 19 * DAY_MS }, false],
  ['runs out soon', { nowMs: nowMs + 21 * DAY_MS }, true],
  ['is older than the clock says', { nowMs: nowMs - 2 * DAY_MS }, true],
  ['lacks a host', { hosts: ['b4.example'] }, true],
  ['lacks an address', { hosts: ['10.0.0.3'] }, true],
  ['is that of another broker', { brokerId: 4 }, true],
  ['is of another authority', { authority: others }, true]
])('a certificate that %s is renewed: %j, %s', (_, changed, isRenewed) => {
  const next = peerCertificate(own, { ...options, ...changed })
  expect(next !== own).toBe(isRenewed)
  // The renewed certificate needs no further renewal.
  expect(peerCertificate(next, { ...options, ...changed })).toBe(next)
})

test('only a valid peer certificate yields a broker id', () => {
  expect(idOf(own)).toBe(3)
  expect(idOf(own, { nowMs: nowMs + 31 * DAY_MS })).toBeNull()
  expect(idOf(own, { authority: others.certificate })).toBeNull()
  const listener = makeCertificate({
    commonName: 'b3.example',
    authority,
    hosts: ['b3.example'],
    fromMs: nowMs,
    days: 30
  })
  expect(idOf(listener)).toBeNull()
  expect(idOf(peerCertificate(null, { ...options, authority: others }))).toBeNull()
})

test('two brokers authenticate each other with peer certificates', async () => {
  const other = peerCertificate(null, { ...options, brokerId: 4 })
  const ca = authority.certificate
  const trust = { ca, requestCert: true, rejectUnauthorized: true }
  const server = tls.createServer({ ...trust, key: own.key, cert: own.certificate })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const accepted = once(server, 'secureConnection') as Promise<[tls.TLSSocket]>
  const { port } = server.address() as AddressInfo
  const socket = tls.connect({ port, host: '127.0.0.1', ca, key: other.key, cert: other.certificate })
  await once(socket, 'secureConnect')
  const [atServer] = await accepted
  const seen = [socket, atServer].map(end => end.getPeerX509Certificate() as X509Certificate)
  expect(seen.map(certificate => peerIdOf(certificate, { authority: ca, nowMs }))).toEqual([3, 4])
  socket.destroy()
  server.close()
})
