import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { nodeClock } from '@streambus/base/node'
import { afterAll, expect, test } from 'vitest'
import { tempDir } from '../../../testkit/src/temp-dir.ts'
import { plainSockets, type Sockets, tlsSockets } from '../../src/transport/sockets.ts'
import { TcpTransport } from '../../src/transport/tcp-transport.ts'

const hasOpenssl = spawnSync('openssl', ['version']).status === 0
const { path: directory, remove } = tempDir('raft-tls')
afterAll(remove)

/** A self-signed certificate for 127.0.0.1, which is its own CA. */
function certificate(name: string): Sockets {
  const [key, cert] = [`${directory}/${name}.key`, `${directory}/${name}.pem`]
  const request = ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-days', '2']
  const subject = ['-subj', `/CN=${name}`, '-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', key, '-out', cert]
  expect(spawnSync('openssl', [...request, ...subject]).status).toBe(0)
  return tlsSockets({ key: readFileSync(key), cert: readFileSync(cert), ca: readFileSync(cert) })
}

function start(id: string, sockets: Sockets, events: string[]): TcpTransport {
  return new TcpTransport({
    cluster: 'test',
    id,
    sockets,
    incarnation: id,
    clock: nodeClock,
    isNew: () => true,
    receive: ({ body }) => void events.push(body.kind),
    connected: peer => void events.push(`${peer} connected`),
    gone: () => {}
  })
}

test.skipIf(!hasOpenssl)('only members with a certificate from the same CA can connect', async () => {
  const ours = certificate('ours')
  const events: string[] = []
  const a = start('a', ours, events)
  const b = start('b', ours, [])
  const strangers = [start('c', certificate('other'), []), start('d', plainSockets(), [])]
  try {
    const address = await a.listen('127.0.0.1:0')
    await b.listen('127.0.0.1:0')
    b.setMembers([{ id: 'a', address }])
    await expect.poll(() => events).toEqual(['b connected'])
    b.send({ from: 'b', to: 'a', term: 1, body: { kind: 'timeout-now' } })
    await expect.poll(() => events).toEqual(['b connected', 'timeout-now'])
    for (const stranger of strangers) await expect(stranger.handshake(address)).rejects.toThrow(address)
  } finally {
    for (const each of [a, b, ...strangers]) each.close()
  }
})
