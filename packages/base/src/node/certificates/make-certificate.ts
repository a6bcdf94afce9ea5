// Creates X.509 certificates: a CA, and the server and client certificates that it signs.
// No dependency can do this. node:crypto and jose only read certificates. node-forge 1.4 writes only RSA keys and
// signatures (`publicKeyToAsn1`, `cert.sign`) and cannot parse a CA with another key type, but these certificates have
// P-256 keys and an EC, RSA or EdDSA issuer. Only the DER encoding is done here; node:crypto generates keys and signs.
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate
} from 'node:crypto'
import { isIP } from 'node:net'
import { bits, booleanTrue, der, integer, octets, oid, sequence, set, time, utf8 } from './der.ts'
import { keyIdentifierOf, subjectFieldOf } from './fields.ts'

/** A private key and its certificate, both PEM-encoded. */
export interface KeyAndCertificate {
  readonly key: string
  readonly certificate: string
}

export interface CertificateOptions {
  readonly commonName: string
  /** The issuing CA. Null creates a self-signed root CA. */
  readonly authority: KeyAndCertificate | null
  /** The DNS names and IP addresses for the subject alternative name extension. */
  readonly hosts?: readonly string[]
  /** Creates an intermediate CA. Applies only if `authority` is set. */
  readonly isIntermediate?: boolean
  /** The private key to certify, in PEM. Default: a new one. */
  readonly key?: string
  readonly fromMs: number
  readonly days: number
}

const DAY_MS = 86_400_000
/** Certificates are backdated to tolerate clock skew. */
const BACKDATE_MS = DAY_MS

/** The signature algorithm for each type of signing key. */
const SIGNATURES: Readonly<Record<string, { readonly algorithm: Buffer; readonly hash: string | null }>> = {
  ec: { algorithm: sequence(oid('1.2.840.10045.4.3.2')), hash: 'sha256' },
  rsa: { algorithm: sequence(oid('1.2.840.113549.1.1.11'), der(0x05)), hash: 'sha256' },
  ed25519: { algorithm: sequence(oid('1.3.101.112')), hash: null },
  ed448: { algorithm: sequence(oid('1.3.101.113')), hash: null }
}
const COMMON_NAME = '2.5.4.3'
const ORGANIZATION = '2.5.4.10'
const SERVER_AUTH = '1.3.6.1.5.5.7.3.1'
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2'

/** Creates a certificate. A new key is a P-256 key, which all clients support, including Java 7 and later. */
export function makeCertificate(options: CertificateOptions): KeyAndCertificate {
  const privateKey =
    options.key === undefined
      ? generateKeyPairSync('ec', { namedCurve: 'prime256v1' }).privateKey
      : createPrivateKey(options.key)
  const spki = createPublicKey(privateKey).export({ type: 'spki', format: 'der' })
  const { authority, commonName, fromMs, days } = options
  const subject = nameOf(commonName)
  const issuer = authority === null ? null : new X509Certificate(authority.certificate)
  const signingKey: KeyObject = authority === null ? privateKey : createPrivateKey(authority.key)
  const { algorithm, hash = null } = SIGNATURES[signingKey.asymmetricKeyType ?? ''] ?? {}
  if (algorithm === undefined) throw new Error('the key of the CA must be an RSA, EC or EdDSA key')
  const tbsCertificate = sequence(
    der(0xa0, integer(Buffer.from([2]))),
    integer(serialNumber()),
    algorithm,
    issuer === null ? subject : subjectFieldOf(issuer.raw).whole,
    sequence(time(fromMs - BACKDATE_MS), time(fromMs + days * DAY_MS)),
    subject,
    spki,
    der(
      0xa3,
      sequence(
        ...encodeExtensions(options, { own: keyId(spki), issuer: issuer === null ? null : keyIdentifierOf(issuer.raw) })
      )
    )
  )
  const certificate = sequence(tbsCertificate, algorithm, bits(sign(hash, tbsCertificate, signingKey)))
  return {
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
    certificate: new X509Certificate(certificate).toString()
  }
}

function encodeExtensions(
  { authority, hosts = [], isIntermediate = false }: CertificateOptions,
  keys: { readonly own: Buffer; readonly issuer: Buffer | null }
): readonly Buffer[] {
  const isCa = authority === null || isIntermediate
  // keyCertSign and cRLSign for a CA, otherwise digitalSignature.
  const keyUsage = isCa ? bits(Buffer.from([0x06]), 1) : bits(Buffer.from([0x80]), 7)
  const encodedExtensions = [
    extension('2.5.29.19', isCa ? sequence(booleanTrue()) : sequence(), true),
    extension('2.5.29.15', keyUsage, true),
    extension('2.5.29.14', octets(keys.own))
  ]
  if (keys.issuer !== null) encodedExtensions.push(extension('2.5.29.35', sequence(der(0x80, keys.issuer))))
  if (!isCa) encodedExtensions.push(extension('2.5.29.37', sequence(oid(SERVER_AUTH), oid(CLIENT_AUTH))))
  if (hosts.length > 0) encodedExtensions.push(extension('2.5.29.17', sequence(...hosts.map(hostName))))
  return encodedExtensions
}

function extension(id: string, value: Buffer, isCritical = false): Buffer {
  return sequence(oid(id), ...(isCritical ? [booleanTrue()] : []), octets(value))
}

function hostName(host: string): Buffer {
  return isIP(host) === 0 ? der(0x82, Buffer.from(host, 'latin1')) : der(0x87, addressBytes(host))
}

function addressBytes(address: string): Buffer {
  if (isIP(address) === 4) return Buffer.from(address.split('.').map(Number))
  // The URL parser normalizes an IPv4 address embedded in an IPv6 address to hexadecimal.
  const normalizedAddress = new URL(`http://[${address.replace(/%.*$/, '')}]/`).hostname.slice(1, -1)
  const [head = '', tail = ''] = normalizedAddress.split('::')
  const groups = (text: string): string[] => text.split(':').filter(group => group !== '')
  const zeros = Array.from({ length: 8 - groups(head).length - groups(tail).length }, () => '0')
  const hexGroups = normalizedAddress.includes('::')
    ? [...groups(head), ...zeros, ...groups(tail)]
    : groups(normalizedAddress)
  return Buffer.from(hexGroups.map(group => group.padStart(4, '0')).join(''), 'hex')
}

function nameOf(commonName: string): Buffer {
  const attribute = (id: string, text: string): Buffer => set(sequence(oid(id), utf8(text)))
  return sequence(attribute(ORGANIZATION, 'StreamBus'), attribute(COMMON_NAME, commonName))
}

function keyId(spki: Buffer): Buffer {
  return createHash('sha1').update(spki).digest()
}

/** A positive, random 127-bit serial number. */
function serialNumber(): Buffer {
  const bytes = randomBytes(16)
  bytes[0] = ((bytes[0] as number) & 0x7f) | 0x40
  return bytes
}
