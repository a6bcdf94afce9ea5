// Writes JKS and PKCS12 files for tests, without keytool.
import { createHash, createHmac, createPrivateKey, randomBytes, X509Certificate } from 'node:crypto'
import { derWriter } from '@streambus/base/certificates'
import forge from 'node-forge'

export interface StoreContent {
  readonly type: 'JKS' | 'PKCS12'
  readonly password: string
  /** A key entry, as PEM. */
  readonly key?: string
  readonly chain?: readonly string[]
  readonly keyPassword?: string
  readonly trusted?: readonly string[]
  /** With keytool: the RC2 and 3DES encryption of Java 8. */
  readonly isLegacy?: boolean
}

/** Writes the store to this path. */
export type WriteStore = (path: string, content: StoreContent) => void

const { der, integer, octets, oid, sequence, set } = derWriter
const raw = (pem: string): Buffer => new X509Certificate(pem).raw
const sha1 = (...parts: Buffer[]): Buffer => createHash('sha1').update(Buffer.concat(parts)).digest()
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16()
const int = (value: number): Buffer => Buffer.from(value.toString(16).padStart(8, '0'), 'hex')
const utf = (text: string): Buffer => Buffer.concat([int(text.length).subarray(2), Buffer.from(text)])

export function encodeStore(content: StoreContent): Buffer {
  return content.type === 'JKS' ? encodeJks(content) : encodePkcs12(content)
}

function encodeJks({ password, key, chain = [], keyPassword = password, trusted = [] }: StoreContent): Buffer {
  const certificate = (pem: string): Buffer[] => [utf('X.509'), int(raw(pem).length), raw(pem)]
  const entries = trusted.map((pem, at) => [int(2), utf(`ca-${at}`), Buffer.alloc(8), ...certificate(pem)])
  if (key !== undefined) {
    const plain = createPrivateKey(key).export({ type: 'pkcs8', format: 'der' })
    const blocks: Buffer[] = [randomBytes(20)]
    while (blocks.length * 20 < plain.length + 20) blocks.push(sha1(utf16(keyPassword), blocks.at(-1) as Buffer))
    const stream = Buffer.concat(blocks).subarray(0, 20 + plain.length)
    const masked = stream.map((byte, at) => byte ^ (plain[at - 20] ?? 0))
    const algorithm = sequence(oid('1.3.6.1.4.1.42.2.17.1.1'), der(0x05))
    const info = sequence(algorithm, octets(Buffer.concat([masked, sha1(utf16(keyPassword), plain)])))
    entries.push([
      int(1),
      utf('key'),
      Buffer.alloc(8),
      int(info.length),
      info,
      int(chain.length),
      ...chain.flatMap(certificate)
    ])
  }
  const body = Buffer.concat([int(0xfeedfeed), int(2), int(entries.length), ...entries.flat()])
  return Buffer.concat([body, sha1(utf16(password), Buffer.from('Mighty Aphrodite'), body)])
}

function encodePkcs12({ password, key, chain = [], trusted = [] }: StoreContent): Buffer {
  const data = (content: Buffer): Buffer => sequence(oid('1.2.840.113549.1.7.1'), der(0xa0, octets(content)))
  const bag = (type: number, value: Buffer, ...attributes: Buffer[]): Buffer =>
    sequence(oid(`1.2.840.113549.1.12.10.1.${type}`), der(0xa0, value), set(...attributes))
  const certificate = (pem: string): Buffer => sequence(oid('1.2.840.113549.1.9.22.1'), der(0xa0, octets(raw(pem))))
  const keyId = sequence(oid('1.2.840.113549.1.9.21'), set(octets(Buffer.from('key'))))
  const alias = sequence(oid('1.2.840.113549.1.9.20'), set(der(0x1e, utf16('key'))))
  const isTrusted = sequence(oid('2.16.840.1.113894.746875.1.1'), set(oid('2.5.29.37.0')))
  const bags = [
    ...chain.map((pem, at) => bag(3, certificate(pem), ...(at === 0 ? [keyId, alias] : []))),
    ...trusted.map(pem => bag(3, certificate(pem), isTrusted))
  ]
  if (key !== undefined) {
    const encrypted = createPrivateKey(key).export({
      type: 'pkcs8',
      format: 'der',
      cipher: 'aes-256-cbc',
      passphrase: password
    })
    bags.unshift(bag(2, encrypted, keyId, alias))
  }
  const safes = sequence(data(sequence(...bags)))
  const salt = randomBytes(8)
  const macKey = forge.pkcs12.generateKey(password, forge.util.createBuffer(salt.toString('latin1')), 3, 100, 20)
  const mac = createHmac('sha1', Buffer.from(macKey.getBytes(), 'latin1')).update(safes).digest()
  const digest = sequence(sequence(oid('1.3.14.3.2.26'), der(0x05)), octets(mac))
  return sequence(integer(Buffer.from([3])), data(safes), sequence(digest, octets(salt), integer(Buffer.from([100]))))
}
