import { makeCertificate } from '@streambus/base/certificates'
import { readKeystore } from '@streambus/base/keystore'
import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { readMaterial, type TlsSettings } from '../../../src/security/tls/material.ts'

const { key, certificate } = makeCertificate({ commonName: 'a', authority: null, fromMs: Date.now(), days: 1 })

const EMPTY_SETTINGS: TlsSettings = {
  'ssl.keystore.location': '',
  'ssl.keystore.password': '',
  'ssl.keystore.certificate.chain': '',
  'ssl.keystore.key': '',
  'ssl.key.password': '',
  'ssl.truststore.location': '',
  'ssl.truststore.password': '',
  'ssl.truststore.certificates': ''
}

function read(files: Readonly<Record<string, string | Buffer>>, settings: Partial<TlsSettings>) {
  const disk = new MemoryDisk()
  disk.makeDirectory('/')
  for (const [path, content] of Object.entries(files)) {
    const file = disk.open(path, { create: true })
    file.write([Buffer.from(content)], 0)
    file.close()
  }
  return readMaterial({ disk, readKeystore }, { ...EMPTY_SETTINGS, ...settings })
}

test('key and chain come from one file, from two, or from the settings themselves', () => {
  const expected = { key, cert: certificate }
  expect(read({ '/k': key + certificate }, { 'ssl.keystore.location': '/k' })).toEqual(expected)
  const chain = 'ssl.keystore.certificate.chain'
  expect(read({ '/k': key, '/c': certificate }, { [chain]: '/c', 'ssl.keystore.key': '/k' })).toEqual(expected)
  const inOneLine = (pem: string): string => pem.replaceAll('\n', ' ')
  expect(read({}, { [chain]: inOneLine(certificate), 'ssl.keystore.key': inOneLine(key) })).toEqual(expected)
})

test.each([
  [{}, {}, /there is no certificate: set ssl\.keystore\.location/],
  [{}, { 'ssl.keystore.location': '/k' }, /\/k does not exist/],
  [{ '/k': certificate }, { 'ssl.keystore.location': '/k' }, /\/k has no private key/],
  [
    { '/t': certificate },
    { 'ssl.truststore.location': '/t', 'ssl.truststore.certificates': certificate },
    /ssl\.truststore\.location and ssl\.truststore\.certificates are both set/
  ],
  [{ '/k': key }, { 'ssl.keystore.location': '/k' }, /\/k has no certificate/],
  [
    { '/k': Buffer.from('feedfeed00', 'hex') },
    { 'ssl.keystore.location': '/k' },
    /ssl\.keystore\.location \/k is truncated/
  ],
  [
    { '/k': key + certificate, '/t': Buffer.from('3082', 'hex') },
    { 'ssl.keystore.location': '/k', 'ssl.truststore.location': '/t' },
    /ssl\.truststore\.location \/t is not a valid JKS, PKCS12 or PEM file/
  ]
])('errors name the problem and a remedy', (files, settings, problem) => {
  expect(() => read(files, settings)).toThrow(problem)
})
